import { notFound } from '../../../api/meta/errors.ts';
import { listOf } from '../../../api/formats/json.ts';
import type { ApiObject } from '../../../api/types/meta.ts';
import type { PolicyRule } from '../../../api/types/rbac.ts';
import { must } from '../../../base/assert.ts';
import { defineLimit } from '../../../base/limits.ts';
import { compareStrings } from '../../../base/order.ts';
import type { User } from '../../authentication/user.ts';
import { mirrorCache } from '../../watch/cache-mirror.ts';
import type { RegistryLookup } from '../../registry/registry-lookup.ts';
import type { Registry } from '../../registry/registry.ts';
import { keyCharsMax } from '../../timed-cache.ts';

export const rbacGroup = 'rbac.authorization.k8s.io';

interface RoleRef {
  readonly kind: string;
  readonly name: string;
}

interface Subject {
  readonly kind: string;
  readonly name: string;
  readonly namespace?: string;
}

export interface Binding extends ApiObject {
  readonly roleRef: RoleRef;
  readonly subjects?: readonly Subject[];
}

/** A rule that a user has, with the binding that grants it. */
export interface Grant {
  readonly rule: PolicyRule;
  /** For example, `ClusterRoleBinding "x" of ClusterRole "y" to Group "z"`. */
  readonly source: string;
}

export interface Grants {
  readonly granted: readonly Grant[];
  /** Error messages for bindings whose role does not exist. */
  readonly errors: readonly string[];
}

/** The maximum number of cached pairs of user and namespace. */
const cachedUsersMax = defineLimit('apiserver.rbac-cached-users', 10_000, [1, 16]);

/**
 * Resolves the RBAC rules of users. Bindings are indexed by subject, and a user's rules in a namespace are
 * cached until a role or binding changes. A request then costs one lookup and a comparison with a few rules.
 */
export class RuleResolver {
  readonly #roles = new Map<string, readonly PolicyRule[]>();
  /** Keyed by namespace ('' for cluster-wide), then subject, then binding name. */
  readonly #bindings = new Map<string, Map<string, Map<string, Binding>>>();
  readonly #cache = new Map<string, Grants>();
  readonly #sources: Registry[] = [];

  get isLoaded(): boolean {
    return this.#sources.every(({ cache }) => cache.ready);
  }

  /** Starts watching roles and bindings. */
  start(registries: RegistryLookup): void {
    const registryOf = (resource: string) =>
      registries.of(must(registries.find(rbacGroup, 'v1', resource), () => `${resource} is not served`));
    this.#sources.push(...['roles', 'clusterroles', 'rolebindings', 'clusterrolebindings'].map(registryOf));
    for (const resource of ['roles', 'clusterroles']) {
      mirrorCache(registryOf(resource), {
        reset: () => this.#clear(this.#roles, resource === 'roles'),
        changed: (current, previous) => this.#setRole(current, previous),
      });
    }
    for (const resource of ['rolebindings', 'clusterrolebindings']) {
      mirrorCache(registryOf(resource), {
        reset: () => this.#clear(this.#bindings, resource === 'rolebindings'),
        changed: (current, previous) => this.#setBinding(current as Binding, previous as Binding),
      });
    }
  }

  /** Returns the user's rules in `namespace`, or only the cluster-wide rules if it is ''. */
  grantsOf(user: User, namespace: string): Grants {
    const key = JSON.stringify([namespace, user.name, user.groups]);
    const known = this.#cache.get(key);
    if (known !== undefined) return known;
    const grants = this.#resolve(user, namespace);
    if (key.length > keyCharsMax) return grants;
    if (this.#cache.size >= cachedUsersMax.value) this.#cache.clear();
    this.#cache.set(key, grants);
    return grants;
  }

  /**
   * Returns the rules of the role that a binding in `namespace` refers to, or undefined if it does not exist.
   */
  rulesOf({ kind, name }: RoleRef, namespace: string): readonly PolicyRule[] | undefined {
    return this.#roles.get(roleKey(kind === 'Role' ? namespace : '', name));
  }

  #resolve(user: User, namespace: string): Grants {
    const granted: Grant[] = [];
    const errors: string[] = [];
    for (const place of namespace === '' ? [''] : ['', namespace]) {
      for (const binding of this.#bindingsOf(user, place)) {
        const { roleRef } = binding;
        const rules = this.rulesOf(roleRef, place);
        if (rules === undefined) {
          errors.push(
            notFound({ group: rbacGroup, resource: roleRef.kind.toLowerCase() }, roleRef.name).message,
          );
          continue;
        }
        const source = sourceOf(binding, user);
        for (const rule of rules) granted.push({ rule, source });
      }
    }
    return { granted, errors };
  }

  /** Returns the user's bindings in one scope, sorted by name. */
  #bindingsOf(user: User, place: string): readonly Binding[] {
    const bySubject = this.#bindings.get(place);
    if (bySubject === undefined) return [];
    const found = new Map<string, Binding>();
    for (const subject of subjectsOf(user)) {
      for (const [name, binding] of bySubject.get(subject) ?? []) found.set(name, binding);
    }
    return [...found.values()].toSorted((a, b) => compareStrings(a.metadata.name, b.metadata.name));
  }

  #setRole(current: ApiObject | undefined, previous: ApiObject | undefined): void {
    this.#cache.clear();
    const { namespace = '', name } = must(current ?? previous).metadata;
    const key = roleKey(namespace, name);
    if (current === undefined) this.#roles.delete(key);
    else this.#roles.set(key, listOf((current as { rules?: unknown }).rules) as readonly PolicyRule[]);
  }

  #setBinding(current: Binding | undefined, previous: Binding | undefined): void {
    this.#cache.clear();
    const { namespace = '', name } = must(current ?? previous).metadata;
    const bySubject = this.#bindings.get(namespace) ?? new Map<string, Map<string, Binding>>();
    for (const subject of previous?.subjects ?? []) {
      const key = subjectKey(subject, namespace);
      const byName = bySubject.get(key);
      byName?.delete(name);
      if (byName?.size === 0) bySubject.delete(key);
    }
    for (const subject of current?.subjects ?? []) {
      const key = subjectKey(subject, namespace);
      bySubject.getOrInsertComputed(key, () => new Map<string, Binding>()).set(name, current!);
    }
    if (bySubject.size === 0) this.#bindings.delete(namespace);
    else this.#bindings.set(namespace, bySubject);
  }

  /** Removes either the namespaced or the cluster-scoped entries of `map`. */
  #clear(map: Map<string, unknown>, isNamespaced: boolean): void {
    this.#cache.clear();
    for (const key of map.keys()) {
      const namespace = key.split('/', 1)[0]!;
      if ((namespace !== '') === isNamespaced) map.delete(key);
    }
  }
}

function roleKey(namespace: string, name: string): string {
  return `${namespace}/${name}`;
}

function subjectsOf({ name, groups }: User): readonly string[] {
  return [`User ${name}`, ...groups.map((group) => `Group ${group}`)];
}

/**
 * A service account is indexed by its user name. Its namespace defaults to the binding's. If neither has one,
 * it matches no user.
 */
function subjectKey({ kind, name, namespace }: Subject, bindingNamespace: string): string {
  if (kind !== 'ServiceAccount') return `${kind} ${name}`;
  const place = namespace || bindingNamespace;
  return place === '' ? '' : `User system:serviceaccount:${place}:${name}`;
}

function sourceOf({ kind, metadata, roleRef, subjects = [] }: Binding, user: User): string {
  const { name, namespace = '' } = metadata;
  const userSubjects = subjectsOf(user);
  const subject = must(subjects.find((one) => userSubjects.includes(subjectKey(one, namespace))));
  const subjectName =
    subject.kind === 'ServiceAccount' ? `${subject.name}/${subject.namespace || namespace}` : subject.name;
  const quoted = (text: string): string => JSON.stringify(text);
  const binding = namespace === '' ? name : `${name}/${namespace}`;
  return `${kind} ${quoted(binding)} of ${roleRef.kind} ${quoted(roleRef.name)} to ${subject.kind} ${quoted(subjectName)}`;
}
