import type { Resource } from '../../api/meta/resource.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Platform } from '../../platform/platform.ts';
import type { Authorization } from '../authorization/authorization.ts';
import type { Companions } from '../registry/companions.ts';
import type { Registries } from '../registry/registries.ts';
import type { DeleteOptions } from '../requests/delete-options.ts';
import type { WriteOptions } from '../requests/write-options.ts';
import type { CachedObjects } from './cached-objects.ts';
import { deviceAdminAccess } from './device-admin-access.ts';
import type { PodSecurityOptions } from './pod-security.ts';
import { admissionPlugins } from './plugins.ts';
import { roleEscalation } from './role-escalation.ts';

/**
 * An admission plugin, which mutates or validates a write before it is stored, beyond the rules of its kind.
 * Each plugin is one file and one line in plugins.ts.
 *
 * Plugins see the request, the caches of other kinds and their context. Only the registry writes.
 *
 * Invariants
 *   P1 All plugins mutate before any validates. In between, the kind's strategy prepares and checks the
 *   object, so validating plugins see what will be stored.
 *   P2 A write that conflicts is admitted again from the start, against the newer old object. Plugins
 *   therefore have no side effects, except for changes written in the same transaction as the object.
 */
export interface AdmissionPlugin {
  /**
   * Reports whether the plugin applies to the request. It must be cheap, because it is called for every
   * write.
   */
  handles(request: AdmissionRequest): boolean;
  /** Returns the mutated object. Never called for DELETE. Rejects with ApiError. */
  mutate?(request: ObjectRequest): ApiObject | Promise<ApiObject>;
  /** Rejects with ApiError to deny the request. */
  validate?(request: AdmissionRequest): void | Promise<void>;
}

export interface AdmissionRequest extends WriteOptions {
  readonly operation: 'CREATE' | 'UPDATE' | 'DELETE' | 'CONNECT';
  readonly resource: Resource;
  /**
   * The resource that the client requested, if `resource` is an equivalent version that a webhook or policy
   * matched.
   */
  readonly requested?: Resource;
  /** Empty for the object itself. */
  readonly subresource: string;
  /** Undefined for cluster-scoped kinds. */
  readonly namespace: string | undefined;
  /** The name used in errors. It is the generateName prefix if the client sent no name. */
  readonly name: string;
  /** The new object. Undefined for DELETE. */
  readonly object: ApiObject | undefined;
  /** The existing object. Undefined for CREATE. */
  readonly old: ApiObject | undefined;
  /** The options of a DELETE. */
  readonly deletion?: DeleteOptions;
  /** Collects changes to write in the same transaction as the object. Undefined if no object is written. */
  readonly companions?: Companions | undefined;
}

export interface ObjectRequest extends AdmissionRequest {
  readonly object: ApiObject;
  readonly round: MutationRound;
}

/**
 * The reinvocation state of mutating admission. If a webhook or policy changes the object, all built-in
 * plugins run a second time, as do the webhooks and policies with `reinvocationPolicy: IfNeeded`.
 */
export interface MutationRound {
  readonly isRepeated: boolean;
  /** Set by a plugin to request the second round. */
  isWanted: boolean;
  /** The webhooks and policies that have run and want to be reinvoked after later changes. */
  readonly asked: Set<string>;
  /** The subset of `reinvocable` that has not seen all changes. */
  readonly due: Set<string>;
  /** The object after the first round. */
  readonly seen: ApiObject | undefined;
}

/** The dependencies of admission plugins. */
export interface AdmissionContext {
  readonly platform: Platform;
  readonly registries: Registries;
  readonly objects: CachedObjects;
  readonly authorization: Authorization;
  /** The default tolerations of pods for not-ready and unreachable nodes. Both default to 300 seconds. */
  readonly toleratedSeconds?: { readonly notReady: number; readonly unreachable: number } | undefined;
  /** If unset, namespaces without Pod Security labels are unrestricted. */
  readonly podSecurity?: PodSecurityOptions | undefined;
}

export interface AdmissionOptions {
  /** The names of plugins to enable in addition to the defaults, and of default plugins to disable. */
  readonly enable?: readonly string[];
  readonly disable?: readonly string[];
  readonly toleratedSeconds?: AdmissionContext['toleratedSeconds'];
  readonly podSecurity?: PodSecurityOptions | undefined;
}

/**
 * For simulation. Simulated containers never call the API, and a token for each pod would cost three more
 * watches and a request.
 */
export const embeddedAdmission: AdmissionOptions = {
  enable: ['NodeRestriction'],
  disable: ['ServiceAccount'],
};

/** The chain of all enabled plugins. */
export class Admission {
  readonly #plugins: readonly AdmissionPlugin[];

  constructor(
    given: Omit<AdmissionContext, 'podSecurity' | 'toleratedSeconds'>,
    { enable = [], disable = [], toleratedSeconds, podSecurity }: AdmissionOptions = {},
  ) {
    const context: AdmissionContext = { ...given, toleratedSeconds, podSecurity };
    const enabled = admissionPlugins
      .filter(({ name, isDefault }) => (isDefault || enable.includes(name)) && !disable.includes(name))
      .map(({ create }) => create(context));
    // These two have no name, so they cannot be disabled. They run last and see the other plugins' changes.
    this.#plugins = [...enabled, roleEscalation(context), deviceAdminAccess(context)];
  }

  /** Returns the object as changed by the mutating plugins. Rejects with ApiError. */
  async mutate(request: Omit<ObjectRequest, 'round'>): Promise<ApiObject> {
    const round = {
      isRepeated: false,
      isWanted: false,
      asked: new Set<string>(),
      due: new Set<string>(),
      seen: undefined,
    };
    const object = await this.#mutateOnce({ ...request, round });
    if (!round.isWanted) return object;
    return this.#mutateOnce({ ...request, object, round: { ...round, isRepeated: true, seen: object } });
  }

  async #mutateOnce(request: ObjectRequest): Promise<ApiObject> {
    let current = request;
    for (const plugin of this.#plugins) {
      if (plugin.mutate === undefined || !plugin.handles(current)) continue;
      const answer = plugin.mutate(current);
      const object = answer instanceof Promise ? await answer : answer;
      if (object !== current.object) current = { ...current, object };
    }
    return current.object;
  }

  /** Rejects with ApiError if a plugin denies the request. */
  async validate(request: AdmissionRequest): Promise<void> {
    for (const plugin of this.#plugins) {
      if (plugin.validate === undefined || !plugin.handles(request)) continue;
      const answer = plugin.validate(request);
      if (answer instanceof Promise) await answer;
    }
  }
}
