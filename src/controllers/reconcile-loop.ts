import { defineLimit } from '../base/limits.ts';
import { inParallel } from '../base/parallel.ts';
import { WorkQueueMetrics } from '../client/client-metrics.ts';
import type { ObjectKey } from '../client/informer.ts';
import { WorkQueue } from '../client/work-queue.ts';
import { causeOf } from '../platform/lasting-errors.ts';
import type { LogFields } from '../platform/logger.ts';
import type { Controller, ControllerContext } from './controller.ts';
import { isRequestError } from './request-error.ts';
import { StepPacer } from '../platform/step-pacer.ts';

/** Reconciles one object with its desired state. If it rejects, the key is retried. */
export type Reconcile = (key: ObjectKey) => Promise<void>;

/** kube-controller-manager's names for the queues that are not named like their controller. */
const queueNames: ReadonlyMap<string, string> = new Map([
  ['certificatesigningrequest-approving', 'certificate'],
  ['clusterrole-aggregation', 'ClusterRoleAggregator'],
  ['endpoints', 'endpoint'],
  ['endpointslice', 'endpoint_slice'],
  ['endpointslice-mirroring', 'endpoint_slice_mirroring'],
  ['ephemeral-volume', 'ephemeral_volume'],
  ['garbage-collector', 'garbage_collector_attempt_to_delete'],
  ['horizontal-pod-autoscaler', 'horizontalpodautoscaler'],
  ['node-lifecycle', 'node_lifecycle_controller'],
  ['persistentvolume-attach-detach', 'pvcs'],
  ['persistentvolume-binder', 'claims'],
  ['persistentvolume-protection', 'pvprotection'],
  ['persistentvolumeclaim-protection', 'pvcprotection'],
  ['replicationcontroller', 'replicationmanager'],
  ['resourceclaim', 'resource_claim'],
  ['resourcequota', 'resourcequota_primary'],
  ['root-ca-certificate-publisher', 'root_ca_cert_publisher'],
  ['service-cidr', 'ipaddresses'],
  ['taint-eviction', 'noexec_taint_pod'],
  ['token-cleaner', 'token_cleaner'],
  ['ttl', 'ttlcontroller'],
  ['ttl-after-finished', 'ttl_jobs_to_delete'],
  ['volumeattributesclass-protection', 'vacprotection'],
]);

/** Caps the workers of every controller. In production, each asks for fewer. */
const workersMax = defineLimit('controllers.workers', 64, [2, 4]);

/** Creates the controller's queue, which reports the `workqueue_*` metrics. */
export function createWorkQueue({ platform: { clock, metrics }, controller }: ControllerContext): WorkQueue {
  if (metrics === undefined) return new WorkQueue(clock);
  const name = controller.replace(/-controller$/, '');
  const meter = metrics.group(WorkQueueMetrics).createMeter(queueNames.get(name) ?? name, clock);
  return new WorkQueue(clock, { meter });
}

/**
 * Returns a controller that reconciles keys with `workers` concurrent workers. `setUp` adds the handlers that
 * enqueue keys, and returns the reconcile function.
 */
export function reconcilingController(
  name: string,
  workers: number,
  setUp: (context: ControllerContext, queue: WorkQueue) => Reconcile,
  account = name,
): Controller {
  return {
    name,
    account,
    start(context) {
      const queue = createWorkQueue(context);
      const reconcile = setUp(context, queue);
      return (signal) => runWorkers(queue, workers, reconcile, context, signal);
    },
  };
}

type WorkerContext = Pick<ControllerContext, 'platform' | 'logger' | 'controller'>;

/** Runs `reconcile` for each key in the queue until `signal` aborts. */
export async function runWorkers(
  queue: WorkQueue,
  workers: number,
  reconcile: Reconcile,
  context: WorkerContext,
  signal: AbortSignal,
): Promise<void> {
  const onAbort = (): void => queue.shutDown();
  if (signal.aborted) onAbort();
  else signal.addEventListener('abort', onAbort);
  // A reconcile that writes nothing never waits, so without pacing a long queue would block the event loop.
  const pacer = new StepPacer(context.platform.clock);
  const paced = (key: ObjectKey) => {
    const namespace = key.slice(0, key.indexOf('/') + 1);
    return pacer.runnerOf(namespace, () => `${context.controller} ${key}`)(() => reconcile(key));
  };
  const length = Math.min(workers, workersMax.value);
  await Promise.all(Array.from({ length }, () => runWorker(queue, paced, context)));
  signal.removeEventListener('abort', onAbort);
  // Another server leads now.
  context.platform.lastingErrors?.clear(context.controller);
}

/**
 * Processes keys until the queue shuts down. A key whose reconcile fails, for whatever reason, is retried
 * with backoff.
 */
async function runWorker(
  queue: WorkQueue,
  reconcile: (key: ObjectKey) => void | Promise<void>,
  context: WorkerContext,
): Promise<void> {
  for (let key = await queue.get(); key !== undefined; key = await queue.get()) {
    try {
      await reconcile(key);
      queue.forget(key);
      context.platform.lastingErrors?.clear(context.controller, key);
    } catch (error) {
      reportFailure(context, 'reconcile failed, retrying', error, { key });
      context.platform.lastingErrors?.publish({
        component: context.controller,
        object: key,
        cause: causeOf(error),
      });
      queue.addRateLimited(key);
    }
    queue.done(key);
  }
}

/** Logs a failed request at debug level and contains any other exception. The caller retries in both cases. */
export function reportFailure(
  { platform, logger, controller }: WorkerContext,
  message: string,
  error: unknown,
  fields: LogFields = {},
): void {
  if (isRequestError(error)) logger.debug(message, { ...fields, error: error.message });
  else platform.containment.contain('reconcile', error, { controller, ...fields });
}

/** Maximum number of concurrent writes for one decision. */
const writesInFlightMax = defineLimit('controllers.writes-in-flight', 20, [1, 4]);

/** Runs `act` on all items concurrently, up to a limit. Throws the first error after all have finished. */
export function forEachParallel<T>(items: readonly T[], act: (item: T) => Promise<void>): Promise<void> {
  return inParallel(items, writesInFlightMax.value, act);
}
