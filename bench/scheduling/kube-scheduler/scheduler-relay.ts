/**
 * The thread behind scheduler-process.ts. It runs kube-scheduler in lockstep with a replay.
 *
 * Invariants:
 * - The scheduler has at most one pending pod, so neither its queue nor its backoff affects a decision.
 * - It receives that pod only after its cache has all earlier changes. Its event handlers log each event before they
 *   apply it, and run in order, so the log line of a further event without effect proves that.
 * - A rejected pod is never tried again. The scheduler's loop waits for the response to that rejection, and gets it only
 *   after the pod has left the queue, which the log line of the next pod proves.
 */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { createInterface } from 'node:readline';
import { workerData } from 'node:worker_threads';

import type { JsonMap } from '../../../src/api/formats/json.ts';
import { startProcessGroup, type ProcessGroup } from '../../../src/host/policies/process-group.ts';
import { serveRequests, type Respond } from '../../../src/host/policies/serve-requests.ts';
import { serveObjects, type FedObject, type Write } from './object-feed.ts';

export interface SchedulerRelayData {
  readonly words: readonly string[];
  readonly flags: readonly string[];
  readonly disabledFeatures: readonly string[];
  /** Its `clientConnection` gets the path of the kubeconfig here. */
  readonly configuration: JsonMap & { readonly clientConnection: JsonMap };
  /** How long each request may take. */
  readonly timeoutMillis: number;
}

export interface Change {
  readonly resource: string;
  readonly object: FedObject;
  readonly isDeleted?: boolean;
}

export interface PendingPod extends FedObject {
  readonly spec: object;
  readonly status: object;
}

export type SchedulerRequest =
  | { readonly type: 'start' | 'stop' }
  /** `startTime` is the one that the pod gets if it is bound. */
  | {
      readonly type: 'decide';
      readonly changes: readonly Change[];
      readonly pod: PendingPod;
      readonly startTime: string;
    };

export type Outcome =
  /** `plugins` is the line in which the scheduler has logged its plugins. */
  | { readonly type: 'started'; readonly plugins: string }
  | { readonly type: 'bound'; readonly node: string }
  /** `victims` has the keys of the pods that the scheduler has tried to delete for this one. */
  | { readonly type: 'unschedulable'; readonly message: string; readonly victims: readonly string[] }
  | { readonly type: 'waiting' | 'timed-out' | 'stopped' }
  | { readonly type: 'failed'; readonly problem: string };

export type SchedulerResponse = Outcome & {
  /** The scheduler's last log lines, if it has not decided. */
  readonly log?: readonly string[];
  /** What it has requested in vain since the last response. */
  readonly unserved?: readonly string[];
};

const logLinesMax = 20;
const logLineLengthMax = 500;
const unservedMax = 20;
/** Lines that only the verbosity which drydock sets produces. */
const routineLine =
  /^I.* (flags|envvar|feature_gate|configfile|reflector|shared_informer|node_tree|schedule_one)\.go:/;
// The scheduler ignores a pod on a node that does not exist.
const marker = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { namespace: 'drydock-replay', name: 'marker', uid: 'marker' },
  spec: { nodeName: 'drydock-replay-marker', schedulerName: 'none', containers: [] },
};

function relayScheduler(data: SchedulerRelayData): Respond<SchedulerRequest, SchedulerResponse> {
  const { words, flags, disabledFeatures, configuration, timeoutMillis } = data;
  const log: string[] = [];
  const unserved = new Set<string>();
  const unlogged = { nodes: 0, markers: 0, pendingPods: 0 };
  const nodes = new Map<string, FedObject>();
  let reportedCount = 0;
  let group: ProcessGroup | undefined;
  let plugins: string | undefined;
  let attempt: { readonly key: string; readonly victims: string[]; outcome?: Outcome } | undefined;
  let failure: Outcome | undefined;
  let resumeLoop: (() => void) | undefined;
  let recheck = (): void => {};

  const fail = (outcome: Outcome): void => {
    failure ??= outcome;
    recheck();
  };
  const until = (isDone: () => boolean): Promise<void> =>
    new Promise((resolve) => {
      recheck = () => void ((failure !== undefined || isDone()) && resolve());
      recheck();
    });
  const onUnserved = (request: string): void => void (unserved.size < unservedMax && unserved.add(request));

  const outcomeOf = ({ subresource, body }: Write, victims: readonly string[]): Outcome | undefined => {
    const { target, status } = JSON.parse(body || '{}') as {
      readonly target?: { readonly name: string };
      readonly status?: { readonly conditions?: readonly Readonly<Record<string, string>>[] };
    };
    if (subresource === 'binding' && target !== undefined) return { type: 'bound', node: target.name };
    const { reason, message = '' } = status?.conditions?.find(({ type }) => type === 'PodScheduled') ?? {};
    if (reason === 'SchedulerError') return { type: 'failed', problem: `it reported an error: ${message}` };
    return reason === undefined ? undefined : { type: 'unschedulable', message, victims };
  };
  const observe = (write: Write): void => {
    const { method, resource, key, subresource } = write;
    if (resource === 'events') return;
    if (resource.startsWith('persistentvolume'))
      return fail({
        type: 'failed',
        problem: 'it waits for a volume, which no controller binds here: bind the claims of the trace',
      });
    if (resource !== 'pods' || (method !== 'DELETE' && subresource === undefined))
      return onUnserved(`a change of ${resource}`);
    const isOffered = attempt?.outcome === undefined && key === attempt?.key;
    if (subresource === 'binding' && !isOffered)
      return fail({ type: 'failed', problem: `it bound pod ${key} while the replay did not offer that pod` });
    if (attempt === undefined || attempt.outcome !== undefined) return;
    if (method === 'DELETE' || subresource === 'eviction') attempt.victims.push(key);
    const outcome = isOffered ? outcomeOf(write, attempt.victims) : undefined;
    if (outcome !== undefined) attempt.outcome = outcome;
  };
  const onWrite = (write: Write, acknowledge: () => void): void => {
    const before = attempt?.outcome;
    observe(write);
    if (before === undefined && attempt?.outcome?.type === 'unschedulable') resumeLoop = acknowledge;
    else acknowledge();
    recheck();
  };
  /** Keeps the last lines, or the first lines of a Go panic, which name its cause. */
  const record = (line: string): void => {
    const panicLine = /^(panic|fatal error): /;
    if (log.length === logLinesMax && panicLine.test(log[0]!)) return;
    if (log.push(line.slice(0, logLineLengthMax)) > logLinesMax) log.shift();
  };
  const onLine = (line: string): void => {
    if (/^I.* eventhandlers\.go:/.test(line)) {
      if (line.includes(' event for node"')) unlogged.nodes--;
      else if (line.includes('"drydock-replay/marker"')) unlogged.markers--;
      else if (line.includes('"Add event for unscheduled pod"')) unlogged.pendingPods--;
    } else if (line.includes('"the scheduler starts to work with those plugins"')) plugins = line;
    else if (line.includes('"Pod waiting on permit"')) fail({ type: 'waiting' });
    else if (!routineLine.test(line)) record(line);
    recheck();
  };
  const feed = serveObjects({ onWrite, onUnserved, onWatch: () => recheck() });

  /** Returns why the program has ended, after its last output. */
  const run = async (
    args: readonly string[],
    env: NodeJS.ProcessEnv,
    onOutput: typeof onLine,
  ): Promise<string> => {
    group = startProcessGroup([...words, ...args], { stdio: ['ignore', 'pipe', 'pipe'], env });
    const { child, exited } = group;
    const outputs = [child.stdout!, child.stderr!].map((input) => {
      const lines = createInterface({ input });
      return new Promise((resolve) =>
        lines.on('line', input === child.stdout ? onOutput : onLine).on('close', resolve),
      );
    });
    await Promise.all(outputs);
    return await exited;
  };

  const start = async (): Promise<Outcome> => {
    const directory = mkdtempSync(`${tmpdir()}/drydock-scheduler-`);
    try {
      const [kubeconfig, config] = [`${directory}/kubeconfig`, `${directory}/configuration.json`];
      const clusters = [{ name: 'replay', cluster: { server: await feed.url } }];
      const contexts = [{ name: 'replay', context: { cluster: 'replay' } }];
      writeFileSync(kubeconfig, JSON.stringify({ clusters, contexts, 'current-context': 'replay' }));
      const clientConnection = {
        ...configuration.clientConnection,
        kubeconfig,
        contentType: 'application/json',
      };
      writeFileSync(config, JSON.stringify({ ...configuration, clientConnection }));
      // Go then generates the same random numbers in each run, and so kube-scheduler breaks ties in the same way.
      const GODEBUG = [process.env['GODEBUG'], 'randautoseed=0'].filter(Boolean).join();
      // With KUBECONFIG, a plugin that creates its own client does not reach the user's cluster.
      const env = { ...process.env, KUBECONFIG: kubeconfig, GODEBUG };
      // A scheduler rejects a feature gate that it does not know, and a custom build does not know its version.
      const gates: string[] = [];
      let hasHelp = false;
      const findGates = (line: string): void => {
        for (const name of disabledFeatures)
          if (line.includes(`${name}=true|false`)) gates.push(`--feature-gates=${name}=false`);
      };
      void run(['--help'], env, findGates).then(() => {
        hasHelp = true;
        recheck();
      });
      await until(() => hasHelp);
      if (failure !== undefined) return failure;
      log.length = 0;
      void run([...flags, ...gates, `--config=${config}`], env, onLine).then((problem) =>
        fail({ type: 'failed', problem }),
      );
      await until(() => plugins !== undefined && feed.isWatched());
      return { type: 'started', plugins: plugins ?? '' };
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  };

  const apply = async (changes: readonly Change[]): Promise<void> => {
    const others = new Set<string>();
    for (const { resource, object, isDeleted } of changes) {
      feed.publish(resource, object, isDeleted);
      if (resource === 'nodes') {
        unlogged.nodes++;
        if (isDeleted === true) nodes.delete(object.metadata.name);
        else nodes.set(object.metadata.name, object);
      } else if (resource !== 'pods') others.add(resource);
    }
    for (const resource of others) feed.endWatches(resource);
    if (unlogged.nodes > 0) {
      unlogged.nodes++;
      feed.publish('nodes', nodes.values().next().value!);
    }
    unlogged.markers++;
    feed.publish('pods', marker);
    await until(() => unlogged.nodes === 0 && unlogged.markers === 0 && feed.isWatched());
  };

  /** Returns once the scheduler has handled all earlier events of pending pods. */
  const enqueue = (pod: PendingPod): Promise<void> => {
    unlogged.pendingPods++;
    feed.publish('pods', pod);
    return until(() => unlogged.pendingPods === 0);
  };

  const decide = async ({
    changes,
    pod,
    startTime,
  }: SchedulerRequest & { type: 'decide' }): Promise<Outcome> => {
    const resume = resumeLoop;
    resumeLoop = undefined;
    if (resume !== undefined && changes.length > 0) {
      // A change could move the rejected pod within the queue, which uses up one of the scheduler's random numbers.
      const metadata = { ...marker.metadata, name: 'pending-marker', uid: 'pending-marker' };
      const pendingMarker = { ...pod, metadata, status: {} };
      await enqueue(pendingMarker);
      feed.publish('pods', pendingMarker, true);
    }
    await apply(changes);
    attempt = { key: `${pod.metadata.namespace}/${pod.metadata.name}`, victims: [] };
    await enqueue(pod);
    resume?.();
    await until(() => attempt?.outcome !== undefined);
    const { outcome = { type: 'stopped' } } = attempt;
    const bound = outcome.type === 'bound' && {
      ...pod,
      spec: { ...pod.spec, nodeName: outcome.node },
      status: { phase: 'Running', startTime },
    };
    feed.publish('pods', bound || pod, bound === false);
    return outcome;
  };

  return async (request) => {
    if (request.type === 'stop') {
      await group?.stop(0);
      return { type: 'stopped' };
    }
    const timer = setTimeout(() => fail({ type: 'timed-out' }), timeoutMillis);
    const outcome = await (request.type === 'decide' ? decide(request) : start()).catch(
      (error: unknown): Outcome => ({ type: 'failed', problem: String(error) }),
    );
    clearTimeout(timer);
    if (failure !== undefined || outcome.type === 'failed') return { ...(failure ?? outcome), log };
    return { ...outcome, unserved: [...unserved].slice(reportedCount, (reportedCount = unserved.size)) };
  };
}

serveRequests(relayScheduler(workerData as SchedulerRelayData));
