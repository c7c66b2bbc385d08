import { randomBytes } from 'node:crypto';

import { ApiError } from '../../../../src/api/meta/status.ts';
import { UserError } from '../../../../src/base/user-error.ts';
import { connectQuietly, startApiServer, withChildren } from '../../../../src/host/bench/control-plane.ts';
import { withDevicePluginGpus } from '../../kube-scheduler/device-plugin-gpus.ts';
import { tailOf, type Child, type Children } from '../../../../src/host/supervisor/children.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import type { PolicySource } from '../../../../src/scheduler/framework.ts';
import { PodViews } from '../../../../src/scheduler/state/pod-view.ts';
import { removeFakeCluster, type ClusterAccess } from '../driver/fake-cluster.ts';
import { runTrace, probeScheduler, type RunTraceOptions } from '../driver/run-trace.ts';
import { labelSelectorOf, privateScope, type RunScope } from '../driver/run-scope.ts';
import type { DriverResult, Workload } from '../driver/trace-driver.ts';
import { TraceObjects } from '../driver/trace-objects.ts';
import { runPolicyScheduler } from '../policy-scheduler.ts';
import { startSchedulerProgram, type SchedulerProgram } from './scheduler-program.ts';

/** A scheduler that is not part of this process. Without `program`, it must be running in the cluster already. */
export interface ForeignScheduler {
  readonly schedulerName: string;
  readonly program: SchedulerProgram | undefined;
}

interface LiveRun {
  readonly contestant: { readonly policy: PolicySource } | ForeignScheduler;
  /** The file that names an existing cluster. If undefined, the run starts its own API server. */
  readonly kubeconfig: string | undefined;
}

/** The time that a scheduler has to start and to respond to its first pod. */
const probeMillisMax = 30_000;
/** The time that a scheduler which has responded gets to observe the remaining nodes. */
const settleMillis = 200;
const connectMillisMax = 10_000;

/** The processes and the API server of a run. */
interface Site {
  readonly access: ClusterAccess;
  readonly kubeconfig: string;
  readonly isShared: boolean;
  readonly children: Children;
  readonly directory: string;
  /** Aborts with the reason for which the run fails. */
  readonly stop: AbortController;
}

/**
 * Runs a trace against a real API server, and then removes everything that it created.
 *
 * @throws UserError, or the reason with which `signal` aborts
 */
export function runLive(workload: Workload, run: LiveRun, signal: AbortSignal): Promise<DriverResult> {
  const { contestant } = run;
  return withChildren(async (children, directory) => {
    const stop = new AbortController();
    signal.throwIfAborted();
    signal.addEventListener('abort', () => stop.abort(signal.reason), { once: true });
    const isShared = run.kubeconfig !== undefined;
    const kubeconfig = run.kubeconfig ?? (await startPrivateServer(children, directory, stop));
    const access = { ...connectQuietly(kubeconfig, 'drydock-bench'), scope: scopeOf(run) };
    const site = { access, kubeconfig, isShared, children, directory, stop };
    if (isShared) await checkConnection(site);
    try {
      return 'policy' in contestant
        ? await runPolicy(workload, contestant.policy, site)
        : await runForeign(workload, contestant.program, site);
    } finally {
      stop.abort();
      await children.stopAll();
      if (isShared) await cleanUp(access, stop.signal.reason);
    }
  });
}

async function startPrivateServer(
  children: Children,
  directory: string,
  stop: AbortController,
): Promise<string> {
  const { kubeconfig, server } = await startApiServer(children, directory, true);
  void server.exited.then((status) => stop.abort(errorWithLog(`the API server exited (${status})`, server)));
  return kubeconfig;
}

function scopeOf({ contestant, kubeconfig }: LiveRun): RunScope {
  const name = `${privateScope.namespace}-${randomBytes(4).toString('hex')}`;
  const scope =
    kubeconfig === undefined
      ? privateScope
      : { namespace: name, nodePrefix: `${name}-`, schedulerName: name };
  return 'policy' in contestant ? scope : { ...scope, schedulerName: contestant.schedulerName };
}

/** Fails at once if the server is unreachable, whereas later requests are retried. */
async function checkConnection({ access: { client }, kubeconfig }: Site): Promise<void> {
  try {
    await (client.withTimeout?.(connectMillisMax) ?? client).read('/api/v1/nodes?limit=1');
  } catch (error) {
    if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
    throw new UserError(`failed to list the nodes of the cluster in ${kubeconfig}: ${error.message}`);
  }
}

/** `earlier` is the reason for which the run stopped, which an error of the cleanup must not hide. */
async function cleanUp(access: ClusterAccess, earlier: unknown): Promise<void> {
  try {
    await removeFakeCluster(access);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    const cause = earlier instanceof UserError ? `${earlier.message}; then ` : '';
    const command = `kubectl delete nodes,priorityclasses,namespaces -l ${labelSelectorOf(access.scope)}`;
    throw new UserError(`${cause}${error.message}: remove what is left of the run with \`${command}\``);
  }
}

async function runPolicy(workload: Workload, policy: PolicySource, site: Site): Promise<DriverResult> {
  const { access, kubeconfig, stop } = site;
  let isLeading = false;
  const scheduling = runPolicyScheduler(
    { ...connectQuietly(kubeconfig, 'drydock-scheduler'), scope: access.scope },
    { policy, workload, onLeading: () => (isLeading = true), fail: (error) => stop.abort(error) },
    stop.signal,
  );
  const waitForScheduler: RunTraceOptions['waitForScheduler'] = async (_, signal) => {
    for (let millis = 0; millis < probeMillisMax; millis += settleMillis) {
      const wasLeading = isLeading;
      await access.platform.clock.sleep(settleMillis, signal);
      if (wasLeading || signal.aborted) return;
    }
    throw new UserError(
      `the scheduler failed to watch pods: check the permissions of the user in ${kubeconfig}`,
    );
  };
  try {
    return await runOnSite(workload, new TraceObjects(workload.trace, access.scope), waitForScheduler, site);
  } finally {
    stop.abort();
    await scheduling;
  }
}

async function runForeign(
  workload: Workload,
  program: SchedulerProgram | undefined,
  site: Site,
): Promise<DriverResult> {
  const { access, children, stop } = site;
  const { schedulerName } = access.scope;
  const subject = `scheduler ${program?.name ?? schedulerName}`;
  let child: Child | undefined;
  const waitForScheduler: RunTraceOptions['waitForScheduler'] = async (parts, signal) => {
    child = program && startSchedulerProgram(program, children, { ...site, schedulerName });
    void child?.exited.then((status) => {
      const problem =
        child?.pid === 0 ? `failed to start ${subject}: ${status}` : `${subject} exited (${status})`;
      stop.abort(errorWithLog(problem, child));
    });
    if (!(await probeScheduler(parts, probeMillisMax, signal))) {
      throw errorWithLog(
        `${subject} neither bound nor rejected a pod within ${probeMillisMax / 1000} s: check that it connects to ` +
          `the API server and serves the schedulerName ${schedulerName}, which --scheduler-name sets`,
        child,
      );
    }
    await access.platform.clock.sleep(settleMillis, signal);
  };
  const views = new PodViews();
  const objects = new TraceObjects(workload.trace, access.scope, (pod) =>
    withDevicePluginGpus(pod, views.of(pod).shape.gpu),
  );
  const result = await runOnSite(workload, objects, waitForScheduler, site);
  if (result.ignoredJobs === 0) return result;
  throw errorWithLog(
    `${subject} stopped responding: for ${workload.quietMillis / 1000} s it neither bound nor rejected the pods of ` +
      `${result.ignoredJobs} jobs that fit`,
    child,
  );
}

async function runOnSite(
  workload: Workload,
  objects: TraceObjects,
  waitForScheduler: RunTraceOptions['waitForScheduler'],
  { access, isShared, stop }: Site,
): Promise<DriverResult> {
  try {
    return await runTrace(
      access,
      workload,
      { objects, needsHeartbeats: isShared, waitForScheduler },
      stop.signal,
    );
  } catch (error) {
    stop.abort(error);
    throw error;
  }
}

function errorWithLog(problem: string, child: Child | undefined): UserError {
  const tail = child === undefined ? '' : tailOf(child);
  return new UserError(tail === '' ? problem : `${problem}. Its last log lines:\n${tail}`);
}
