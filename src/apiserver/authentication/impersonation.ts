import { badRequest } from '../../api/meta/errors.ts';
import { ApiError } from '../../api/meta/status.ts';
import { must } from '../../base/assert.ts';
import { compareStrings } from '../../base/order.ts';
import { headerValues } from '../../platform/http.ts';
import type { HttpServerRequest } from '../../platform/http.ts';
import { extraOf } from './extra-headers.ts';
import { anonymous } from './user.ts';
import type { User } from './user.ts';
import { nodeOf, serviceAccountGroups, serviceAccountOf } from './well-known-users.ts';
import { forbiddenError } from '../authorization/authorization.ts';
import type { Authorization } from '../authorization/authorization.ts';
import type { Attributes, ResourceAttributes } from '../authorization/authorizer.ts';

/** The maximum number of users whose last mode is cached. */
const knownUsersMax = 10_000;
/** With at least this many names, the wildcard permission is checked first. */
const manyNames = 4;

const extraPrefix = 'impersonate-extra-';

/** An impersonation mode, which determines the permissions that the caller needs. */
interface Mode {
  /**
   * Part of the required verbs: `impersonate:NAME` on the impersonated identity, and
   * `impersonate-on:NAME:VERB` on the request.
   */
  readonly name: string;
  appliesTo(wanted: User, asker: User): boolean;
  /**
   * Checks the permission for the node name `*`. `appliesTo` has already verified that it is the caller's own
   * node.
   */
  readonly anyName?: boolean;
  /** Returns the caller as authorizers should see it. */
  asker?(asker: User): User;
}

/** Returns the node that a service account token is bound to through its pod. */
function nodeOfPod({ extra }: User): string | undefined {
  const names = extra['authentication.kubernetes.io/node-name'] ?? [];
  return names.length === 1 ? names[0] : undefined;
}

const isNameOnly = ({ uid, groups, extra }: User): boolean =>
  uid === '' && groups.length === 0 && Object.keys(extra).length === 0;

/**
 * Ordered from the narrowest to the widest. The last is the legacy mode, which requires only the verb
 * `impersonate`.
 */
const modes: readonly Mode[] = [
  {
    name: 'associated-node',
    appliesTo: (wanted, asker) =>
      isNameOnly(wanted) &&
      serviceAccountOf(asker.name) !== undefined &&
      nodeOf(wanted.name) !== undefined &&
      nodeOf(wanted.name) === nodeOfPod(asker),
    anyName: true,
    // Use the same attributes for all pods of the account, whichever node they run on.
    asker: (asker) => ({
      ...asker,
      extra: {
        'authentication.kubernetes.io/associated-node-keys': Object.keys(asker.extra).toSorted(
          compareStrings,
        ),
      },
    }),
  },
  { name: 'arbitrary-node', appliesTo: (wanted) => isNameOnly(wanted) && nodeOf(wanted.name) !== undefined },
  {
    name: 'serviceaccount',
    appliesTo: (wanted) => isNameOnly(wanted) && serviceAccountOf(wanted.name) !== undefined,
  },
  {
    name: 'user-info',
    appliesTo: ({ name }) => nodeOf(name) === undefined && serviceAccountOf(name) === undefined,
  },
  { name: '', appliesTo: () => true },
];

/**
 * Lets authorized callers act as another user, with the headers Impersonate-User, -Group, -Uid and
 * -Extra-KEY.
 */
export class Impersonation {
  readonly #authorization: Authorization;
  /** A caller usually uses the same mode each time, so that one is tried first. */
  readonly #lastMode = new Map<string, Mode>();

  constructor(authorization: Authorization) {
    this.#authorization = authorization;
  }

  /**
   * Returns the impersonated user, or the caller if the request has no impersonation headers. Rejects with
   * ApiError.
   */
  async userOf(request: HttpServerRequest, attributes: Attributes): Promise<User> {
    const asker = attributes.user;
    const wanted = wantedUser(request);
    if (wanted === undefined) return asker;
    const last = this.#lastMode.get(asker.name);
    const ordered = last === undefined ? modes : [last, ...modes.filter((mode) => mode !== last)];
    let refusal: ApiError | undefined;
    for (const mode of ordered) {
      if (!mode.appliesTo(wanted, asker)) continue;
      try {
        await this.#check(mode, wanted, attributes);
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        refusal ??= error;
        continue;
      }
      if (this.#lastMode.size >= knownUsersMax) this.#lastMode.clear();
      this.#lastMode.set(asker.name, mode);
      return completed(wanted, mode);
    }
    throw must(refusal, 'the legacy impersonation mode must apply to every user');
  }

  async #check(mode: Mode, wanted: User, attributes: Attributes): Promise<void> {
    const asker = mode.asker?.(attributes.user) ?? attributes.user;
    const isOld = mode.name === '';
    const verb = isOld ? 'impersonate' : `impersonate:${mode.name}`;
    const ask = (resource: string, name: string, more: Partial<ResourceAttributes> = {}) => {
      const group = isOld && resource !== 'uids' && resource !== 'userextras' ? '' : 'authentication.k8s.io';
      const what = { group, version: 'v1', resource, subresource: '', namespace: '', name };
      return { type: 'resource', user: asker, verb, ...what, ...more } as const;
    };
    if (!isOld) {
      const on = `impersonate-on:${mode.name}:${attributes.verb}`;
      await this.#require({ ...attributes, user: asker, verb: on });
    }
    const account = serviceAccountOf(wanted.name);
    const node = isOld ? undefined : nodeOf(wanted.name);
    if (account !== undefined) {
      await this.#require(ask('serviceaccounts', account.name, { namespace: account.namespace }));
    } else if (node === undefined) {
      await this.#require(ask('users', wanted.name));
    } else {
      await this.#require(ask('nodes', mode.anyName === true ? '*' : node));
    }
    if (wanted.uid !== '') await this.#require(ask('uids', wanted.uid));
    if (!isOld) refuseUnfit(wanted, ask);
    const groups = wanted.groups.map((name) => ask('groups', name));
    await this.#requireAll(groups, isOld ? undefined : ask('groups', '*'));
    const extra = Object.entries(wanted.extra).flatMap(([subresource, values]) =>
      values.map((value) => ask('userextras', value, { subresource })),
    );
    await this.#requireAll(extra, isOld ? undefined : ask('userextras', '*', { subresource: '*' }));
  }

  /** Requires all of the permissions. If there are many, the wildcard permission `any` is sufficient. */
  async #requireAll(questions: readonly Attributes[], any: Attributes | undefined): Promise<void> {
    if (any !== undefined && questions.length >= manyNames) {
      if ((await this.#authorization.refusalOf(any)) === undefined) return;
    }
    for (const question of questions) await this.#require(question);
  }

  async #require(question: Attributes): Promise<void> {
    const refusal = await this.#authorization.refusalOf(question);
    if (refusal !== undefined) throw refusal;
  }
}

/** Rejects the groups and extra attributes that only the legacy mode allows. Throws ApiError. */
function refuseUnfit(
  { groups, extra }: User,
  ask: (resource: string, name: string) => ResourceAttributes,
): void {
  const isNotAllowed = (what: string): string => `impersonating ${what} is not allowed`;
  if (groups.includes('')) throw forbiddenError(ask('groups', ''), isNotAllowed('the empty string group'));
  if (groups.includes('system:masters')) {
    throw forbiddenError(ask('groups', 'system:masters'), isNotAllowed('the system:masters group'));
  }
  for (const [key, values] of Object.entries(extra)) {
    const refuse = (what: string): ApiError => forbiddenError(ask('userextras', ''), isNotAllowed(what));
    if (key === '') throw refuse('the empty string key in extra');
    if (!/^[a-z0-9.-]+\/.+$/.test(key)) {
      const why = `extra.key: Invalid value: ${JSON.stringify(key)}: must be a domain-prefixed path (such as "acme.io/foo")`;
      throw forbiddenError(ask('userextras', ''), `${isNotAllowed('an invalid key in extra')}: ${why}`);
    }
    if (values.includes('')) throw refuse('the empty string value in extra');
  }
}

/** Adds the groups that the user's name implies. */
function completed(wanted: User, mode: Mode): User {
  const account = serviceAccountOf(wanted.name);
  const isNode = mode.name !== '' && nodeOf(wanted.name) !== undefined;
  let { groups } = wanted;
  if (isNode) groups = ['system:nodes'];
  else if (account !== undefined && groups.length === 0) groups = serviceAccountGroups(account.namespace);
  const isAnonymous = wanted.name === anonymous.name;
  const needed =
    isAnonymous || groups.includes('system:unauthenticated')
      ? 'system:unauthenticated'
      : 'system:authenticated';
  return { ...wanted, groups: groups.includes(needed) ? groups : [...groups, needed] };
}

/**
 * Returns the user in the impersonation headers, or undefined if there are none. Throws ApiError BadRequest
 * if they lack a user name.
 */
function wantedUser(request: HttpServerRequest): User | undefined {
  const one = (name: string): string => headerValues(request, name)[0] ?? '';
  const name = one('impersonate-user');
  const uid = one('impersonate-uid');
  const groups = headerValues(request, 'impersonate-group');
  const extra = extraOf(request, [extraPrefix]);
  const user = { name, uid, groups, extra };
  if (name !== '') return user;
  if (isNameOnly(user)) return undefined;
  throw badRequest(`requested ${shownUser(user)} without impersonating a user name`);
}

/** Formats a user in Go syntax, as kube-apiserver does. */
function shownUser({ name, uid, groups, extra }: User): string {
  const quoted = (text: string): string => JSON.stringify(text);
  const list = (values: readonly string[]): string => `[]string{${values.map(quoted).join(', ')}}`;
  const keys = Object.keys(extra).toSorted(compareStrings);
  const shownGroups = groups.length === 0 ? '[]string(nil)' : list(groups);
  const shownExtra =
    keys.length === 0
      ? '(nil)'
      : `{${keys.map((key) => `${quoted(key)}:${list(extra[key] ?? [])}`).join(', ')}}`;
  return `&user.DefaultInfo{Name:${quoted(name)}, UID:${quoted(uid)}, Groups:${shownGroups}, Extra:map[string][]string${shownExtra}}`;
}
