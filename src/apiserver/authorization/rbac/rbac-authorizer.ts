import type { User } from '../../authentication/user.ts';
import { aggregate } from '../authorizer.ts';
import type { Attributes, Authorizer, RulesOfUser, Verdict } from '../authorizer.ts';
import { ruleAllows } from './policy-rule.ts';
import type { RuleResolver } from './rule-resolver.ts';

/** Allows a request if a role that is bound to the user, or to one of the user's groups, allows it. */
export class RbacAuthorizer implements Authorizer {
  readonly #resolver: RuleResolver;

  constructor(resolver: RuleResolver) {
    this.#resolver = resolver;
  }

  get isLoaded(): boolean {
    return this.#resolver.isLoaded;
  }

  authorize(attributes: Attributes): Verdict {
    const namespace = attributes.type === 'resource' ? attributes.namespace : '';
    const { granted, errors } = this.#resolver.grantsOf(attributes.user, namespace);
    for (const { rule, source } of granted) {
      if (ruleAllows(rule, attributes)) return { decision: 'allow', reason: `RBAC: allowed by ${source}` };
    }
    return { decision: 'no-opinion', reason: errors.length === 0 ? '' : `RBAC: ${aggregate(errors)}` };
  }

  rulesFor(user: User, namespace: string): RulesOfUser {
    const { granted, errors } = this.#resolver.grantsOf(user, namespace);
    return { rules: granted.map(({ rule }) => rule), incomplete: false, error: aggregate(errors) };
  }
}
