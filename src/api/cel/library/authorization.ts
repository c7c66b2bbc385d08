import { dnsLabelProblems, dnsSubdomainProblems } from '../../validation/names.ts';
import { fixedCost } from '../cost.ts';
import { EvaluationError } from '../failure.ts';
import { member } from '../functions.ts';
import type { Library } from '../functions.ts';
import { bool, opaque, string } from '../types.ts';
import type { ObjectType, Type, TypeOf } from '../types.ts';
import { Foreign, Mapping } from '../values.ts';
import type { Value } from '../values.ts';

/** What an expression asks of the authorizer: whether somebody may do `verb` there. */
export interface AccessQuestion {
  /** undefined: who makes the request. */
  readonly serviceAccount: { readonly namespace: string; readonly name: string } | undefined;
  readonly verb: string;
  readonly of: PathPlace | ResourcePlace;
}

export interface PathPlace {
  readonly path: string;
}

export interface ResourcePlace {
  readonly group: string;
  readonly resource: string;
  readonly subresource: string;
  readonly namespace: string;
  readonly name: string;
  readonly fieldSelector: string;
  readonly labelSelector: string;
}

export interface AccessAnswer {
  readonly isAllowed: boolean;
  readonly reason: string;
}

/** Whoever knows the answers. May throw what is no EvaluationError: that ends the run. */
export type AskAccess = (question: AccessQuestion) => AccessAnswer;

const typeName = (name: string): string => `kubernetes.authorization.${name}`;

/** The variable `authorizer` of admission's expressions. */
export class AccessAuthorizer extends Mapping {
  readonly #ask: AskAccess;
  readonly #request: ResourcePlace;
  readonly #serviceAccount: AccessQuestion['serviceAccount'];

  /** `request`: what `requestResource` stands for. */
  constructor(ask: AskAccess, request: ResourcePlace, serviceAccount?: AccessQuestion['serviceAccount']) {
    super();
    this.#ask = ask;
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
    return new AccessAuthorizer(this.#ask, this.#request, { namespace, name });
  }

  at<Place extends PathPlace | ResourcePlace>(place: Place): AccessCheck<Place> {
    return new AccessCheck(this, place);
  }

  ask(verb: string, of: PathPlace | ResourcePlace): AccessAnswer {
    return this.#ask({ serviceAccount: this.#serviceAccount, verb, of });
  }
}

/** A place, before it is said what somebody wants to do there. */
class AccessCheck<Place extends PathPlace | ResourcePlace> extends Foreign {
  readonly authorizer: AccessAuthorizer;
  readonly place: Place;

  constructor(authorizer: AccessAuthorizer, place: Place) {
    super();
    this.authorizer = authorizer;
    this.place = place;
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
  readonly answer: AccessAnswer;

  constructor(answer: AccessAnswer) {
    super();
    this.answer = answer;
  }

  equals(other: Foreign): boolean {
    return this === other;
  }
}

const pathCheck: TypeOf<AccessCheck<PathPlace>> = opaque(typeName('PathCheck'));
const groupCheck: TypeOf<GroupCheck> = opaque(typeName('GroupCheck'));
const resourceCheck: TypeOf<AccessCheck<ResourcePlace>> = opaque(typeName('ResourceCheck'));
const decision: TypeOf<Decision> = opaque(typeName('Decision'));

export const authorizerType: TypeOf<AccessAuthorizer> & ObjectType = {
  kind: 'object',
  name: typeName('Authorizer'),
  fields: new Map<string, Type>([['requestResource', resourceCheck]]),
};

/** Asking is dear: a rule may do it now and then, not for each element of a list. */
const checkCost = fixedCost(350_000);

/** `resourceCheck.NAME('…')` says more of the place. */
const narrowed = (field: Exclude<keyof ResourcePlace, 'group' | 'resource'>) =>
  member([resourceCheck, string], resourceCheck, ({ authorizer, place }, value) =>
    authorizer.at({ ...place, [field]: value }),
  );

function decide({ authorizer, place }: AccessCheck<PathPlace | ResourcePlace>, verb: string): Decision {
  return new Decision(authorizer.ask(verb, place));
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
  subresource: [narrowed('subresource')],
  namespace: [narrowed('namespace')],
  name: [narrowed('name')],
  fieldSelector: [narrowed('fieldSelector')],
  labelSelector: [narrowed('labelSelector')],
  check: [
    member([pathCheck, string], decision, decide, checkCost),
    member([resourceCheck, string], decision, decide, checkCost),
  ],
  allowed: [member([decision], bool, ({ answer }) => answer.isAllowed)],
  reason: [member([decision], string, ({ answer }) => answer.reason)],
  // Those whom this server asks have no opinion rather than an error.
  errored: [member([decision], bool, () => false)],
  error: [member([decision], string, () => '')],
};
