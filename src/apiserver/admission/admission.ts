import type { ApiObject } from '../../api/types/meta.ts';
import { deviceAdminAccess } from './device-admin-access.ts';
import type { AdmissionConfiguration } from './configuration.ts';
import { admissionPlugins } from './plugins.ts';
import { roleEscalation } from './role-escalation.ts';
import type { AdmissionChain, AdmissionRequest, ObjectRequest } from './attributes.ts';
import type { AdmissionPlugin, AdmissionContext } from './plugin.ts';

export interface AdmissionOptions extends AdmissionConfiguration {
  /** The names of plugins to enable in addition to the defaults, and of default plugins to disable. */
  readonly enable?: readonly string[];
  readonly disable?: readonly string[];
  readonly toleratedSeconds?: AdmissionContext['toleratedSeconds'];
  readonly enforcesBaseline?: AdmissionContext['enforcesBaseline'];
}

/** What the simulator sees of a rejected creation. Clients get the same facts only as a message. */
export interface InspectedRejection {
  readonly type: 'rejection';
  /** An object that is not stored, such as a review, needs no metadata. */
  readonly object: Partial<ApiObject>;
  /** The `cause` of the error: an unreachable webhook, or a quota and its exceeded resources. */
  readonly cause: {
    readonly webhook?: string;
    readonly quota?: string;
    readonly exceeded?: readonly string[];
  };
}

/** The chain of all enabled plugins. */
export class Admission implements AdmissionChain {
  readonly #plugins: readonly AdmissionPlugin[];
  readonly #platform: AdmissionContext['platform'];

  constructor(
    given: Omit<AdmissionContext, keyof AdmissionOptions>,
    { enable = [], disable = [], ...configured }: AdmissionOptions = {},
  ) {
    const context: AdmissionContext = { ...given, ...configured };
    this.#platform = context.platform;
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
      reinvocable: new Set<string>(),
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
      try {
        const result = request.runStep(plugin.mutate.bind(plugin, current));
        const object = result instanceof Promise ? await result : result;
        if (object !== current.object) current = { ...current, object };
      } catch (error) {
        this.#reject(request, error);
      }
    }
    return current.object;
  }

  /** Rejects with ApiError if a plugin denies the request. */
  async validate(request: AdmissionRequest): Promise<void> {
    for (const plugin of this.#plugins) {
      if (plugin.validate === undefined || !plugin.handles(request)) continue;
      try {
        const result = request.runStep(plugin.validate.bind(plugin, request));
        if (result instanceof Promise) await result;
      } catch (error) {
        this.#reject(request, error);
      }
    }
  }

  #reject({ object, old }: AdmissionRequest, error: unknown): never {
    if (object !== undefined && old === undefined && error instanceof Error)
      this.#platform.inspect?.<InspectedRejection>({ type: 'rejection', object, cause: error.cause ?? {} });
    throw error;
  }
}
