import { ApiError } from '../../api/meta/status.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';
import { EtcdError } from '../../etcd/errors.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { ensureRbacPolicy } from '../authorization/rbac/bootstrap/reconciliation.ts';
import { flowControlObjects } from '../flow-control/default-objects.ts';
import type { Registries } from '../registry/registries.ts';
import { repairNodePorts } from '../services/port-repair.ts';
import type { BootstrapObject } from './bootstrap-objects.ts';
import { ensureObject, namespaces, priorityClasses } from './bootstrap-objects.ts';

export interface BootstrapOptions {
  /** Objects to create at bootstrap, in addition to those that every cluster has. */
  readonly bootstrapObjects?: readonly BootstrapObject[];
  /** Omits the default roles, flow control objects and APIServices, for a simulation that does not use them. */
  readonly isBare?: boolean;
  /** Called once all bootstrap objects exist. */
  readonly onBootstrapped?: () => void;
}

const retryMillis = 500;
/**
 * How long a server waits for another that is bootstrapping the same cluster. Otherwise both would send most
 * of the 200 objects through Raft, and one of each pair of writes would fail.
 */
const yieldMillis = 100;

/**
 * Creates the objects that every cluster has, plus those in `own`, as soon as the store is writable. Several
 * servers may run this at once. Resolves true when all objects exist, or false if `signal` aborts first.
 */
export async function bootstrap(
  platform: Platform,
  etcd: EtcdClient,
  registries: Registries,
  own: readonly BootstrapObject[],
  signal: AbortSignal,
  isBare = false,
): Promise<boolean> {
  const { clock, logger } = platform;
  // Concurrent writes share the store's disk syncs.
  const ensureAll = (objects: readonly BootstrapObject[]) =>
    Promise.all(objects.map((object) => ensureObject(registries, object)));
  // The order matters, because later objects are created in the system namespaces.
  const steps: Readonly<Record<string, () => Promise<unknown>>> = {
    'node ports': () => repairNodePorts(etcd),
    'system namespaces': async () => {
      // Only the first object decides, so that exactly one of the racing servers continues at once.
      const [first] = await ensureAll(namespaces);
      if (first === 'raced') await clock.sleep(yieldMillis, signal);
    },
    ...(!isBare && { 'roles and bindings': () => ensureRbacPolicy(registries, platform.random) }),
    'priority classes': () => ensureAll(priorityClasses),
    ...(!isBare && { 'priority levels and flow schemas': () => ensureAll(flowControlObjects) }),
    'cluster-specific objects': () => ensureAll(own),
  };
  for (const [step, ensure] of Object.entries(steps)) {
    if (!(await retryStep(platform, step, ensure, signal))) return false;
    logger.info('bootstrap step finished', { step });
  }
  return true;
}

/** Repeats a step until it succeeds. Resolves false if `signal` aborts first. */
export async function retryStep(
  { clock, lastingErrors, logger }: Platform,
  step: string,
  ensure: () => Promise<unknown>,
  signal: AbortSignal,
): Promise<boolean> {
  for (;;) {
    try {
      await ensure();
      lastingErrors?.clear('bootstrap', step);
      return true;
    } catch (error) {
      // Errors of the store, of admission and of the network may be transient. Anything else is a bug.
      if (!(error instanceof EtcdError || error instanceof ApiError || error instanceof NetworkError))
        throw error;
      lastingErrors?.publish({ component: 'bootstrap', object: step, cause: error.message });
      logger.warn('bootstrap step failed, retrying', { step, error: error.message });
    }
    if (signal.aborted || !(await clock.sleep(retryMillis, signal))) return false;
  }
}
