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
 * admission/: what becomes of a write before it is stored, beyond the rules of its kind. A plugin is one file and one line in
 * plugins.ts; it changes the object (mutate), then refuses it or not (validate).
 *
 * Boundary: plugins see the request, the caches of other kinds, and whatever their context gives them; only the
 * registry writes.
 *
 * Invariants
 *   P1  All plugins mutate before any validates. Between the two the kind's own strategy has prepared and checked the
 *       object, so that validating plugins see what will be stored.
 *   P2  A write that meets another writer is admitted again from the start, with the newer old object: plugins
 *       have no effects but their answer, and what is written in the very transaction that writes the object.
 */
export interface AdmissionPlugin {
  /** Whether it has anything to say. Cheap: every write asks. */
  handles(request: AdmissionRequest): boolean;
  /** The object as it should be. Never called for DELETE. Rejects with ApiError. */
  mutate?(request: ObjectRequest): ApiObject | Promise<ApiObject>;
  /** Rejects with ApiError what may not be. */
  validate?(request: AdmissionRequest): void | Promise<void>;
}

export interface AdmissionRequest extends WriteOptions {
  readonly operation: 'CREATE' | 'UPDATE' | 'DELETE' | 'CONNECT';
  readonly resource: Resource;
  /** The version of the kind that was asked for, when `resource` is another that somebody wants to see instead. */
  readonly requested?: Resource;
  /** '' = the object itself. */
  readonly subresource: string;
  /** undefined for cluster-scoped kinds. */
  readonly namespace: string | undefined;
  /** As refusals name it: while it has no name yet, the base that the server makes one of. */
  readonly name: string;
  /** What is to be; undefined for DELETE. */
  readonly object: ApiObject | undefined;
  /** What is; undefined for CREATE. */
  readonly old: ApiObject | undefined;
  /** Of a DELETE. */
  readonly deletion?: DeleteOptions;
  /** Takes what is to be written with the object. Absent where no object is written. */
  readonly companions?: Companions | undefined;
}

export interface ObjectRequest extends AdmissionRequest {
  readonly object: ApiObject;
  readonly round: MutationRound;
}

/**
 * What webhooks and policies know of each other while an object is mutated. When one changes it, all plugins are asked a second time, and
 * of the webhooks and policies those that want it.
 */
export interface MutationRound {
  readonly isRepeated: boolean;
  /** Set by who wants the second round. */
  isWanted: boolean;
  /** Those that want to see what others change after them. */
  readonly asked: Set<string>;
  /** Those of them that have not seen all changes. */
  readonly due: Set<string>;
  /** The object after the first round. */
  readonly seen: ApiObject | undefined;
}

/** What plugins are made from. */
export interface AdmissionContext {
  readonly platform: Platform;
  readonly registries: Registries;
  readonly objects: CachedObjects;
  readonly authorization: Authorization;
  /** How long pods stay on a node that is not ready, and on one that is not heard of, unless they say otherwise. Default: 300 s. */
  readonly toleratedSeconds?: { readonly notReady: number; readonly unreachable: number } | undefined;
  /** Absent: namespaces whose labels say nothing hold pods to nothing. */
  readonly podSecurity?: PodSecurityOptions | undefined;
}

export interface AdmissionOptions {
  /** Names of plugins that are off by default and on here, and the other way round. */
  readonly enable?: readonly string[];
  readonly disable?: readonly string[];
  readonly toleratedSeconds?: AdmissionContext['toleratedSeconds'];
  readonly podSecurity?: PodSecurityOptions | undefined;
}

/** For the dock: its programs ask the API nothing, and a token for each pod would be three watches and a request more. */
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
    // No plugins by name, so that nobody can switch them off. They see what the others made of the object.
    this.#plugins = [...enabled, roleEscalation(context), deviceAdminAccess(context)];
  }

  /** The object as the plugins want it. Rejects with ApiError. */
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

  /** Rejects with ApiError what a plugin refuses. */
  async validate(request: AdmissionRequest): Promise<void> {
    for (const plugin of this.#plugins) {
      if (plugin.validate === undefined || !plugin.handles(request)) continue;
      const answer = plugin.validate(request);
      if (answer instanceof Promise) await answer;
    }
  }
}
