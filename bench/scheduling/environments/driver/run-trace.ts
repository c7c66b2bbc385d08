import type { Pod } from '../../../../src/api/types/pod.ts';
import type { Informer } from '../../../../src/client/informer.ts';
import { pods } from '../../../../src/client/resources.ts';
import { createInformer } from '../../../../src/client/shared-informer.ts';
import { UserError } from '../../../../src/base/user-error.ts';
import { FakeCluster, type ClusterAccess } from './fake-cluster.ts';
import { deletePod } from './pod-group.ts';
import { driverBackoff, Requests } from './requests.ts';
import { TraceDriver, type DriverParts, type DriverResult, type Workload } from './trace-driver.ts';
import type { TraceObjects } from './trace-objects.ts';

/** The time that the watch of the run's pods may take to start. */
const syncMillisMax = 30_000;

export interface RunTraceOptions {
  readonly objects: TraceObjects;
  /** Whether the cluster may have controllers that evict the pods of silent nodes. */
  readonly needsHeartbeats: boolean;
  /** Called once the nodes exist. The trace starts when it resolves. */
  readonly waitForScheduler: (parts: DriverParts, signal: AbortSignal) => Promise<void>;
}

/**
 * Creates the trace's cluster and runs its jobs. When it settles, none of its requests is in flight. It removes
 * nothing.
 *
 * @throws UserError, or the reason with which `signal` aborts
 */
export async function runTrace(
  access: ClusterAccess,
  workload: Workload,
  { objects, needsHeartbeats, waitForScheduler }: RunTraceOptions,
  signal: AbortSignal,
): Promise<DriverResult> {
  const { platform, client, scope } = access;
  signal.throwIfAborted();
  const stop = new AbortController();
  signal.addEventListener('abort', () => stop.abort(signal.reason), { once: true });
  const fail = (error: unknown): void => stop.abort(error);
  const requests = new Requests(platform, stop.signal);
  const cluster = new FakeCluster(access, objects, requests);
  const informer = createInformer(client, platform, pods, {
    namespace: scope.namespace,
    backoff: driverBackoff,
  });
  try {
    await cluster.create();
    informer.run(stop.signal).catch(fail);
    if (needsHeartbeats) cluster.sendHeartbeats(stop.signal).catch(fail);
    const message = `failed to list the pods in namespace ${scope.namespace}: check the user's permissions`;
    const deadline = platform.clock.setTimer(syncMillisMax, () => fail(new UserError(message)));
    await informer.waitForSync(stop.signal);
    deadline.cancel();
    stop.signal.throwIfAborted();
    const parts = { access, objects, cluster, requests, informer };
    await waitForScheduler(parts, stop.signal);
    return await new TraceDriver(parts, workload).run(stop.signal);
  } finally {
    stop.abort();
    await requests.drain();
  }
}

/** Creates a pod, and reports whether a scheduler binds or rejects it within `timeoutMillis`. Then deletes it. */
export async function probeScheduler(
  { access, objects, requests, informer }: DriverParts,
  timeoutMillis: number,
  signal: AbortSignal,
): Promise<boolean> {
  const probe = objects.probePod();
  await requests.send('create a pod', () => access.client.resource(pods).create(probe), 'AlreadyExists');
  const timer = access.platform.clock.sleep(timeoutMillis, signal).then(() => false);
  const hasResponded = await Promise.race([firstResponse(informer), timer]);
  await deletePod(access, requests, probe.metadata.name!);
  signal.throwIfAborted();
  return hasResponded;
}

function firstResponse(informer: Informer<Pod>): Promise<boolean> {
  const response = Promise.withResolvers<boolean>();
  const check = ({ spec, status }: Pod): void => {
    if (spec.nodeName !== undefined || (status?.conditions ?? []).length > 0) response.resolve(true);
  };
  informer.addHandler({ added: check, updated: (_, pod) => check(pod) });
  return response.promise;
}
