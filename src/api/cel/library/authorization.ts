import { dnsLabelProblems, dnsSubdomainProblems } from '../../validation/names.ts';
import { fixedCost } from '../cost.ts';
import { EvaluationError } from '../failure.ts';
import { member } from '../functions.ts';
import type { Library } from '../functions.ts';
import { bool, opaque, string } from '../types.ts';
import type { ObjectType, Type, TypeOf } from '../types.ts';
import { Foreign, Mapping } from '../values.ts';
import type { Value } from '../values.ts';

/** An authorization check that an expression makes: may the user perform `verb` on the target? */
export interface AccessRequest {
  /** The service account to check. Undefined means the user that made the request. */
  readonly serviceAccount: { readonly namespace: string; readonly name: string } | undefined;
  readonly verb: string;
  readonly of: PathTarget | ResourceTarget;
}

export interface PathTarget {
  readonly path: string;
}

export interface ResourceTarget {
  readonly group: string;
  readonly resource: string;
  readonly subresource: string;
  readonly namespace: string;
  readonly name: string;
  readonly fieldSelector: string;
  readonly labelSelector: string;
}

export interface AccessDecision {
  readonly isAllowed: boolean;
  readonly reason: string;
}

/** Performs an authorization check. An exception other than EvaluationError aborts the run. */
export type Authorize = (request: AccessRequest) => AccessDecision;

const typeName = (name: string): string => `kubernetes.authorization.${name}`;

/** The `authorizer` variable of admission expressions. */
export class AccessAuthorizer extends Mapping {
  readonly #authorize: Authorize;
  readonly #request: ResourceTarget;
  readonly #serviceAccount: AccessRequest['serviceAccount'];

  /** `request` is the value of `authorizer.requestResource`. */
  constructor(
    authorize: Authorize,
    request: ResourceTarget,
    serviceAccount?: AccessRequest['serviceAccount'],
  ) {
    super();
    this.#authorize = authorize;
    this.#request = request;
    this.#serviceAccount = serviceAccount;
  }

  get size(): number {
    return 1;
  }

  *keys(): Iterable<Value> {
    yield 'requestResource';
  }

  get(key: Value): Value | undefined {
    return key === 'requestResource' ? this.at(this.#request) : undefined;
  }

  override get typeName(): string {
    return typeName('Authorizer');
  }

  as(namespace: string, name: string): AccessAuthorizer {
    if (dnsSubdomainProblems(name).length > 0) throw new EvaluationError('Invalid service account name');
    if (dnsLabelProblems(namespace).length > 0)
      throw new EvaluationError('Invalid service account namespace');
    return new AccessAuthorizer(this.#authorize, this.#request, { namespace, name });
  }

  at<Place extends PathTarget | ResourceTarget>(target: Place): AccessCheck<Place> {
    return new AccessCheck(this, target);
  }

  check(verb: string, of: PathTarget | ResourceTarget): AccessDecision {
    return this.#authorize({ serviceAccount: this.#serviceAccount, verb, of });
  }
}

/** A path or resource check that has no verb yet. */
class AccessCheck<Target extends PathTarget | ResourceTarget> extends Foreign {
  readonly authorizer: AccessAuthorizer;
  readonly place: Target;

  constructor(authorizer: AccessAuthorizer, target: Target) {
    super();
    this.authorizer = authorizer;
    this.place = target;
  }

  get typeName(): string {
    return typeName('path' in this.place ? 'PathCheck' : 'ResourceCheck');
  }

  equals(other: Foreign): boolean {
    return this === other;
  }
}

class GroupCheck extends Foreign {
  readonly typeName = typeName('GroupCheck');
  readonly authorizer: AccessAuthorizer;
  readonly group: string;

  constructor(authorizer: AccessAuthorizer, group: string) {
    super();
    this.authorizer = authorizer;
    this.group = group;
  }

  equals(other: Foreign): boolean {
    return this === other;
  }
}

class Decision extends Foreign {
  readonly typeName = typeName('Decision');
  readonly result: AccessDecision;

  constructor(decision: AccessDecision) {
    super();
    this.result = decision;
  }

  equals(other: Foreign): boolean {
    return this === other;
  }
}

const pathCheck: TypeOf<AccessCheck<PathTarget>> = opaque(typeName('PathCheck'));
const groupCheck: TypeOf<GroupCheck> = opaque(typeName('GroupCheck'));
const resourceCheck: TypeOf<AccessCheck<ResourceTarget>> = opaque(typeName('ResourceCheck'));
const decision: TypeOf<Decision> = opaque(typeName('Decision'));

export const authorizerType: TypeOf<AccessAuthorizer> & ObjectType = {
  kind: 'object',
  name: typeName('Authorizer'),
  fields: new Map<string, Type>([['requestResource', resourceCheck]]),
};

/** Authorization checks are expensive, so a rule can make a few, but not one per list element. */
const checkCost = fixedCost(350_000);

/** Defines a method that sets one attribute of a resource check. */
const attributeSetter = (field: Exclude<keyof ResourceTarget, 'group' | 'resource'>) =>
  member([resourceCheck, string], resourceCheck, ({ authorizer, place: target }, value) =>
    authorizer.at({ ...target, [field]: value }),
  );

function decide(
  { authorizer, place: target }: AccessCheck<PathTarget | ResourceTarget>,
  verb: string,
): Decision {
  return new Decision(authorizer.check(verb, target));
}

export const authorizationLibrary: Library = {
  path: [
    member([authorizerType, string], pathCheck, (authorizer, path) => {
      if (path === '') throw new EvaluationError('path must not be empty');
      return authorizer.at({ path });
    }),
  ],
  group: [
    member([authorizerType, string], groupCheck, (authorizer, group) => new GroupCheck(authorizer, group)),
  ],
  serviceAccount: [
    member([authorizerType, string, string], authorizerType, (authorizer, namespace, name) =>
      authorizer.as(namespace, name),
    ),
  ],
  resource: [
    member([groupCheck, string], resourceCheck, ({ authorizer, group }, resource) => {
      if (resource === '') throw new EvaluationError('resource must not be empty');
      const rest = { subresource: '', namespace: '', name: '', fieldSelector: '', labelSelector: '' };
      return authorizer.at({ group, resource, ...rest });
    }),
  ],
  subresource: [attributeSetter('subresource')],
  namespace: [attributeSetter('namespace')],
  name: [attributeSetter('name')],
  fieldSelector: [attributeSetter('fieldSelector')],
  labelSelector: [attributeSetter('labelSelector')],
  check: [
    member([pathCheck, string], decision, decide, checkCost),
    member([resourceCheck, string], decision, decide, checkCost),
  ],
  allowed: [member([decision], bool, ({ result: decision }) => decision.isAllowed)],
  reason: [member([decision], string, ({ result: decision }) => decision.reason)],
  // The authorizers of this server return no opinion instead of an error.
  errored: [member([decision], bool, () => false)],
  error: [member([decision], string, () => '')],
};
