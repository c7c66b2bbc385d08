import type { ApiObject } from '../../api/types/meta.ts';
import type { Platform } from '../../platform/platform.ts';
import type { Authorization } from '../authorization/authorization.ts';
import type { RegistryLookup } from '../registry/registry-lookup.ts';
import type { CachedObjects } from './cached-objects.ts';
import type { AdmissionConfiguration } from './configuration.ts';
import type { AdmissionRequest, ObjectRequest } from './attributes.ts';

/**
 * An admission plugin, which mutates or validates a write before it is stored, beyond the rules of its kind.
 * Each plugin is one file and one line in plugins.ts.
 *
 * Plugins see the request, the caches of other kinds and their context. Only the registry writes.
 *
 * Invariants
 *   P1  All plugins mutate before any validates. In between, the kind's strategy prepares and checks the
 *       object, so validating plugins see what will be stored.
 *   P2  A write that conflicts is admitted again from the start, against the newer old object. Plugins
 *       therefore have no side effects, except for changes written in the same transaction as the object.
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

/** The dependencies of admission plugins. */
export interface AdmissionContext extends AdmissionConfiguration {
  readonly platform: Platform;
  readonly registries: RegistryLookup;
  readonly objects: CachedObjects;
  readonly authorization: Authorization;
  /** Whether Pod Security has the default and the messages of a real cluster. Defaults to false, as in Kubernetes. */
  readonly enforcesBaseline?: boolean | undefined;
  /** The default tolerations of pods for not-ready and unreachable nodes. Both default to 300 seconds. */
  readonly toleratedSeconds?: { readonly notReady: number; readonly unreachable: number } | undefined;
}
