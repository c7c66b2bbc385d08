import type { AccessDecision, AccessRequest, Authorize } from '../../../api/cel/library/authorization.ts';
import { fieldRequirementsOf } from '../../../api/meta/selector.ts';
import { DeferredLookups } from '../../deferred-lookups.ts';
import type { User } from '../../authentication/user.ts';
import { serviceAccountGroups, serviceAccountUser } from '../../authentication/well-known-users.ts';
import type { Attributes, Authorizer } from '../../authorization/authorizer.ts';

/** Resolves the authorizer checks of CEL expressions. Each check has a high CEL cost, so there are few. */
export class AccessChecks {
  readonly #user: User;
  readonly #lookups: DeferredLookups<AccessRequest, AccessDecision>;

  /** `user` is the user who made the request. */
  constructor(authorizer: Authorizer, user: User) {
    this.#user = user;
    this.#lookups = new DeferredLookups(async (check) => {
      const { decision, reason } = await authorizer.authorize(this.#attributesOf(check));
      return { isAllowed: decision === 'allow', reason };
    });
  }

  get authorize(): Authorize {
    return this.#lookups.lookUp;
  }

  /** Returns the result of `evaluate` once all of its checks are resolved. */
  settled<T>(evaluate: () => T | Promise<T>): Promise<T> {
    return this.#lookups.settled(evaluate);
  }

  #attributesOf({ serviceAccount, verb, of }: AccessRequest): Attributes {
    const user =
      serviceAccount === undefined
        ? this.#user
        : {
            name: serviceAccountUser(serviceAccount),
            uid: '',
            groups: serviceAccountGroups(serviceAccount.namespace),
            extra: {},
          };
    if ('path' in of) return { type: 'path', user, verb, path: of.path };
    const { fieldSelector, labelSelector: _, ...place } = of;
    const narrowed = fieldSelector === '' ? {} : { fieldSelector: fieldRequirementsOf(fieldSelector) };
    return { type: 'resource', user, verb, version: '*', ...place, ...narrowed };
  }
}
