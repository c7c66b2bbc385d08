import type { Pod } from '../../../../src/api/types/pod.ts';
import { must } from '../../../../src/base/assert.ts';
import { UserError } from '../../../../src/base/user-error.ts';
import type { Informer } from '../../../../src/client/informer.ts';
import type { Timer } from '../../../../src/platform/clock.ts';
import type { Profile } from '../../../../src/scheduler/framework.ts';
import { jobAnnotations } from '../../../../src/scheduler/jobs/annotations.ts';
import { podSetsOf } from '../../../../src/scheduler/jobs/pod-sets.ts';
import type { PoolLink } from '../../../../src/scheduler/jobs/pool-control.ts';
import { JobProgress, restartFromZero, type Checkpoints } from '../../../../src/scheduler/jobs/progress.ts';
import type { PreemptionCost, Series } from '../../../../src/scheduler/jobs/queue-policy.ts';
import { assignedDevices } from '../../../../src/scheduler/state/gpus.ts';
import type { PodView } from '../../../../src/scheduler/state/pod-view.ts';
import { startRun, type SpeedModel } from '../../../../src/scheduler/jobs/speed-model.ts';
import { Dependencies } from '../../replay/dependencies.ts';
import type { Faults } from '../../replay/faults.ts';
import { Infrastructure } from '../../replay/infrastructure.ts';
import { withoutResidents } from '../../replay/residents.ts';
import type { Interruption, JobEnd, RunRecorder } from '../../replay/run-recorder.ts';
import type { Job, Trace } from '../../replay/trace.ts';
import { futileRestartsMax } from '../../replay/unfinished.ts';
import type { ClusterAccess, FakeCluster } from './fake-cluster.ts';
import { NodeLedger } from './node-ledger.ts';
import { deletePod, PodGroup } from './pod-group.ts';
import type { Requests } from './requests.ts';
import { TraceClock } from './trace-clock.ts';
import type { TraceObjects } from './trace-objects.ts';

/** A trace and the rules by which its jobs run. Times are those of the trace unless stated otherwise. */
export interface Workload {
  readonly trace: Trace;
  readonly timeScale: number;
  /** The cost of a preemption whose victims have no annotations. */
  readonly preemption: Partial<PreemptionCost>;
  readonly speedModel: SpeedModel | undefined;
  /** The driver injects the outages of nodes, and ignores the others. */
  readonly faults?: Faults | undefined;
  readonly seed: number;
  /** The driver sets its control, through which the policy scales the pools. */
  readonly pools: PoolLink;
  /** Returns the profile with whose filters the pools decide. */
  readonly poolProfile: () => Profile;
  /** The driver sets the wall-clock time of the first submission, from which the policy's clock follows. */
  readonly clockLink: { startWallMillis?: number };
  /** What the policy gets instead of the trace's series, if it has any. */
  readonly series?: Series | undefined;
  readonly checkpoints?: Checkpoints | undefined;
  /** Receives the starts and stops. Nodes have their names from the trace. */
  readonly recorder: RunRecorder;
  readonly warn: (line: string) => void;
  /** The platform's time after which the run is stopped as too long. */
  readonly durationMillisMax: number;
  /** The platform's time without a change after which the jobs that are still pending are given up. */
  readonly quietMillis: number;
}

export interface DriverResult {
  /** The number of jobs of which some pods were bound while there was no room for the others. */
  readonly partialGangs: number;
  /** For each job, the time from its submission in the trace until its pods existed. */
  readonly submitDelaysMillis: readonly number[];
  /** The number of jobs that were pending at the end although they fit, and that no scheduler had rejected. */
  readonly ignoredJobs: number;
  /** The keys of the labels that had to be changed or omitted to be valid. */
  readonly changedLabels: readonly string[];
}

export interface DriverParts {
  readonly access: ClusterAccess;
  readonly objects: TraceObjects;
  readonly cluster: FakeCluster;
  readonly requests: Requests;
  /** Watches the run's namespace, and has synced. */
  readonly informer: Informer<Pod>;
}

/** One creation of a job's pods. */
interface Attempt {
  /** The trace's job, with the size of this attempt. */
  readonly job: Job;
  /** The job's position in the trace. */
  readonly index: number;
  readonly number: number;
  readonly progress: JobProgress;
  readonly group: PodGroup;
  readonly podNames: readonly string[];
  /** The bound pods, by name. */
  readonly bound: Map<string, PodView>;
  /** Whether a scheduler has reported that one of the pods is unschedulable. */
  isRejected: boolean;
  completion?: Timer;
}

/**
 * Runs a trace against an API server, as the job controller and as every kubelet. A job starts when the driver
 * observes the binding of its last pod, so the latency of the control plane counts as waiting time. It ends exactly
 * when its work is done, and the API server learns of that afterwards.
 */
export class TraceDriver {
  readonly #parts: DriverParts;
  readonly #workload: Workload;
  readonly #clock: TraceClock;
  readonly #ledger: NodeLedger;
  readonly #recorder: RunRecorder;
  readonly #infrastructure: Infrastructure;
  readonly #dependencies: Dependencies;
  /** The event for the next change of the infrastructure. */
  #nodeChange: { readonly atMillis: number; readonly timer: Timer | undefined } | undefined;
  /** The platform's time since which only random failures are left to wait for. */
  #quietSinceMillis: number | undefined;
  readonly #traceNodeNames: ReadonlyMap<string | undefined, string>;
  /** The current attempts, by the job's index. */
  readonly #attempts = new Map<number, Attempt>();
  readonly #byPodName = new Map<string, Attempt>();
  /** The pods of ended attempts that are being deleted. */
  readonly #deleting = new Set<string>();
  /** The attempts that have both bound and pending pods. */
  readonly #incomplete = new Set<Attempt>();
  readonly #partialGangs = new Set<number>();
  readonly #downNodes = new Set<string>();
  readonly #submitDelaysMillis: number[] = [];
  /** Jobs are created one after another, so that a scheduler observes them in the order of the trace. */
  #submissions: Promise<unknown>;
  #nodeWrites: Promise<unknown> = Promise.resolve();
  #writesInFlight = 0;
  #endedCount = 0;
  #timer: Timer | undefined;
  #isOver = false;
  readonly #finished = Promise.withResolvers<void>();

  /** Starts the trace's clock. */
  constructor(parts: DriverParts, workload: Workload) {
    const { trace, timeScale } = workload;
    this.#parts = parts;
    this.#workload = workload;
    this.#recorder = workload.recorder;
    this.#clock = new TraceClock(parts.access.platform.clock, timeScale, trace.jobs[0]?.submitMillis ?? 0);
    workload.clockLink.startWallMillis = this.#clock.wallMillisOf(this.#clock.nowMillis);
    this.#ledger = new NodeLedger(trace.nodes.map((node) => withoutResidents(trace, node)));
    this.#traceNodeNames = new Map(
      [...parts.objects.nodes].map(([name, node]) => [node.metadata.name, name]),
    );
    this.#dependencies = new Dependencies(trace.jobs);
    const faults = workload.faults && { ...workload.faults, leaderLossesPerDay: 0 };
    this.#infrastructure = new Infrastructure(
      { ...workload, faults },
      {
        nodeDown: (name, reason) => this.#takeDown(name, reason),
        profile: workload.poolProfile,
        nodeUp: (node) => this.#restoreNode(node.metadata.name),
      },
    );
    this.#submissions = this.#nodeWrites;
    const { poolControl } = this.#infrastructure;
    workload.pools.control = poolControl && {
      list: () => poolControl.list(),
      scale: (name, nodeCount) => {
        // The step waits for the end of the pass, which may set several sizes.
        if (poolControl.scale(name, nodeCount)) void Promise.resolve().then(() => this.#step());
      },
    };
  }

  /** @throws UserError, or the reason with which `signal` aborts */
  async run(signal: AbortSignal): Promise<DriverResult> {
    const { trace, durationMillisMax } = this.#workload;
    signal.throwIfAborted();
    signal.addEventListener('abort', () => this.#finished.reject(signal.reason), { once: true });
    for (const [index, job] of trace.jobs.entries())
      this.#clock.at(job.submitMillis, () => this.#dependencies.arrive(index) && this.#submit(index));
    this.#parts.informer.addHandler({
      added: (pod) => this.#step(() => this.#observe(pod, false)),
      updated: (_, pod) => this.#step(() => this.#observe(pod, false)),
      deleted: (pod) => this.#step(() => this.#observe(pod, true)),
    });
    const deadline = this.#parts.access.platform.clock.setTimer(durationMillisMax, () => this.#giveUp());
    try {
      this.#step();
      await this.#finished.promise;
    } finally {
      this.#isOver = true;
      this.#timer?.cancel();
      deadline.cancel();
    }
    const open = [...this.#attempts.values()];
    for (const { index, progress } of open) this.#recorder.wasted(index, progress);
    for (const index of this.#dependencies.held()) this.#recorder.neverQueued(index);
    this.#infrastructure.finish(this.#workload.warn);
    if (open.some((attempt) => attempt.bound.size === 0 && this.#hasRoomFor(attempt))) {
      const seconds = (this.#workload.quietMillis * this.#workload.timeScale) / 1000;
      this.#workload.warn(
        `a run on a cluster gave up jobs that fit, at its limit of ${seconds} s of the trace without a change: raise --time-scale if the policy waits for longer`,
      );
    }
    const isIgnored = (attempt: Attempt): boolean =>
      !attempt.isRejected && attempt.bound.size === 0 && this.#hasRoomFor(attempt);
    return {
      partialGangs: this.#partialGangs.size,
      submitDelaysMillis: this.#submitDelaysMillis,
      ignoredJobs: open.filter(isIgnored).length,
      changedLabels: [...this.#parts.objects.changedLabels],
    };
  }

  /** Brings the trace's clock up to date, applies a change, and waits for whatever comes next. */
  #step(change?: () => void): void {
    if (this.#isOver) return;
    const { clock } = this.#parts.access.platform;
    this.#timer?.cancel();
    try {
      this.#clock.advance();
      change?.();
      this.#planNodeChange();
    } catch (error) {
      return this.#finished.reject(error);
    }
    if (this.#endedCount === this.#workload.trace.jobs.length) return this.#finished.resolve();
    const nowMillis = clock.monotonicMillis();
    if (this.#clock.eventCount > (this.#nodeChange?.timer === undefined ? 0 : 1))
      this.#quietSinceMillis = undefined;
    else if (this.#workload.faults === undefined) this.#quietSinceMillis = nowMillis;
    else this.#quietSinceMillis ??= nowMillis;
    const delayMillis = (this.#clock.nextDelayMillis() ?? Infinity) + timerSlackMillis;
    const { quietMillis } = this.#workload;
    // Failures never end, so they restart only a part of the quiet time: enough to react to a repair.
    const quietLeftMillis = Math.max(
      quietMillis * quietShareAfterRepair,
      (this.#quietSinceMillis ?? Infinity) + quietMillis - nowMillis,
    );
    if (this.#writesInFlight === 0 && this.#infrastructure.isSettled && quietLeftMillis < delayMillis)
      this.#timer = clock.setTimer(quietLeftMillis, () => this.#finished.resolve());
    else if (delayMillis < Infinity) this.#timer = clock.setTimer(delayMillis, () => this.#step());
  }

  #planNodeChange(): void {
    this.#infrastructure.resizePools(this.#clock.nowMillis);
    const atMillis = this.#infrastructure.nextMillis;
    if (atMillis === this.#nodeChange?.atMillis) return;
    this.#nodeChange?.timer?.cancel();
    const change = (): void => {
      this.#nodeChange = undefined;
      this.#infrastructure.advance(this.#clock.nowMillis);
      this.#planNodeChange();
    };
    this.#nodeChange = {
      atMillis,
      timer: atMillis === Infinity ? undefined : this.#clock.at(atMillis, change),
    };
  }

  #giveUp(): void {
    const { trace, durationMillisMax } = this.#workload;
    this.#finished.reject(
      new UserError(
        `only ${this.#endedCount} of ${trace.jobs.length} jobs had ended after ${Math.round(durationMillisMax / 1000)} s, ` +
          'far longer than the trace should take: lower --time-scale if the control plane cannot keep up, or check that the policy lets jobs finish',
      ),
    );
  }

  /** Fails the run if the write fails. The run does not count as quiet while a write is in flight. */
  #track(write: Promise<unknown>, then?: () => void): void {
    this.#writesInFlight++;
    write.then(
      () => {
        this.#writesInFlight--;
        this.#step(then);
      },
      (error: unknown) => this.#finished.reject(error),
    );
  }

  #submit(index: number): void {
    // A job with dependencies is submitted when they have completed.
    const job = { ...this.#workload.trace.jobs[index]!, submitMillis: this.#clock.nowMillis };
    this.#recorder.submitted(index, this.#clock.nowMillis);
    const first = {
      job,
      index,
      number: 1,
      progress: new JobProgress(job.runMillis, {
        checkpoints: this.#workload.checkpoints,
        elastic: job.elastic,
      }),
    };
    this.#submissions = this.#createPods(first, this.#submissions);
    this.#track(this.#submissions, () =>
      this.#submitDelaysMillis.push(this.#clock.nowMillis - job.submitMillis),
    );
    if (job.leavesAtMillis !== undefined) this.#clock.at(job.leavesAtMillis, () => this.#end(index, 'left'));
  }

  #createPods(
    { job, index, number, progress }: Pick<Attempt, 'job' | 'index' | 'number' | 'progress'>,
    after: Promise<unknown>,
  ): Promise<unknown> {
    const { access, objects, requests } = this.#parts;
    const pods = objects.podsOf(index, {
      number,
      podCount: job.podCount,
      doneMillis: progress.doneMillis(this.#clock.nowMillis),
      attainedMillis: progress.attainedMillis(this.#clock.nowMillis),
      submitWallMillis: this.#clock.wallMillisOf(job.submitMillis),
    });
    const group = new PodGroup(access, requests, pods, after);
    const podNames = pods.map(({ metadata }) => must(metadata.name));
    const attempt: Attempt = {
      job,
      index,
      number,
      progress,
      group,
      podNames,
      bound: new Map(),
      isRejected: false,
    };
    this.#attempts.set(index, attempt);
    for (const name of podNames) this.#byPodName.set(name, attempt);
    return group.create();
  }

  #observe(pod: Pod, isDeleted: boolean): void {
    const { metadata, spec, status } = pod;
    const attempt = this.#byPodName.get(metadata.name);
    if (attempt === undefined) {
      // A creation that timed out may take effect after the attempt's pods were deleted.
      if (!isDeleted && !this.#deleting.has(metadata.name))
        this.#track(deletePod(this.#parts.access, this.#parts.requests, metadata.name));
    } else if (isDeleted || metadata.deletionTimestamp !== undefined) {
      this.#restart(
        attempt,
        'preempted',
        preemptionCostOf(pod, { ...restartFromZero, ...this.#workload.preemption }),
        nextPodCountOf(pod, attempt.job),
      );
    } else if (spec.nodeName !== undefined && spec.nodeName !== '') {
      if (!attempt.bound.has(metadata.name)) this.#bind(attempt, pod, spec.nodeName);
    } else if (status?.conditions?.some(({ type }) => type === 'PodScheduled') === true) {
      attempt.isRejected = true;
    }
  }

  #bind(attempt: Attempt, { metadata }: Pod, nodeName: string): void {
    const { job, index, bound, podNames } = attempt;
    const node = this.#traceNodeNames.get(nodeName);
    if (node === undefined)
      throw new UserError(
        `the scheduler bound pod ${metadata.name} to node ${nodeName}, which is not in the trace`,
      );
    if (this.#downNodes.has(node)) return this.#restart(attempt, 'lost a node', restartFromZero);
    const template =
      this.#recorder.podsOf(index)?.[podNames.indexOf(metadata.name)] ?? this.#recorder.podOf(index);
    const view = { ...template, uid: metadata.name, devices: assignedDevices(metadata) };
    bound.set(metadata.name, this.#ledger.add(view, node));
    // A relist reports its changes in any order, so the checks wait until all of them have been applied.
    void Promise.resolve().then(() => this.#step(() => this.#checkBinding(job, node)));
    if (bound.size < job.podCount) this.#incomplete.add(attempt);
    else this.#start(attempt);
  }

  #checkBinding({ name }: Job, node: string): void {
    const resource = this.#ledger.overcommittedResource(node);
    if (resource !== undefined) {
      throw new UserError(
        `the scheduler overcommitted ${resource} on node ${node} by binding job ${name}, so the run has no valid result`,
      );
    }
    if (this.#downNodes.size > 0) return;
    for (const attempt of this.#incomplete)
      if (!this.#partialGangs.has(attempt.index) && !this.#hasRoomFor(attempt))
        this.#partialGangs.add(attempt.index);
  }

  #hasRoomFor({ job, index, bound, podNames }: Attempt): boolean {
    const unbound = this.#recorder.podsOf(index)?.filter((_, i) => !bound.has(podNames[i]!));
    if (unbound !== undefined)
      return podSetsOf(unbound).every(({ shape, indexes }) => this.#ledger.hasRoom(shape, indexes.length));
    return this.#ledger.hasRoom(this.#recorder.podOf(index).shape, job.podCount - bound.size);
  }

  #start(attempt: Attempt): void {
    const { job, index, bound, progress, group } = attempt;
    const { nowMillis } = this.#clock;
    const { speedModel } = this.#workload;
    const shares = attempt.podNames
      .map((name) => must(bound.get(name)))
      .map(({ nodeName, devices }) => ({
        node: this.#ledger.node(must(nodeName)),
        podCount: 1,
        devices,
      }));
    this.#incomplete.delete(attempt);
    this.#recorder.started(index, shares, nowMillis);
    const pod = this.#recorder.podOf(index);
    startRun(speedModel, { ...job, pod, pods: this.#recorder.podsOf(index), progress }, shares, nowMillis);
    if (progress.endMillis < Infinity)
      attempt.completion = this.#clock.at(progress.endMillis, () => this.#end(index, 'completed'));
    this.#track(group.markRunning());
  }

  #end(index: number, how: JobEnd): void {
    const attempt = this.#attempts.get(index);
    if (attempt === undefined) return;
    attempt.progress.stop(this.#clock.nowMillis);
    this.#recorder.wasted(index, attempt.progress);
    this.#recorder.ended(index, how, this.#clock.nowMillis);
    this.#endedCount++;
    void this.#removePods(attempt, how === 'completed');
    if (how === 'completed') for (const next of this.#dependencies.complete(index)) this.#submit(next);
  }

  #restart(
    attempt: Attempt,
    reason: Interruption,
    cost: PreemptionCost,
    podCount = attempt.job.podCount,
    lostNode?: string,
  ): void {
    const { job, index, number, progress, bound } = attempt;
    const { nowMillis } = this.#clock;
    if (bound.size === job.podCount) {
      this.#recorder.interrupted(index, reason, nowMillis);
      progress.stop(nowMillis, cost);
      if (reason === 'lost a node' && progress.futileRestarts >= futileRestartsMax)
        return this.#end(index, 'failed');
    }
    const next = { ...attempt, job: { ...job, podCount }, number: number + 1 };
    const released = Promise.withResolvers<void>();
    if (lostNode === undefined || bound.size < job.podCount) released.resolve();
    else this.#infrastructure.lostJobs.hold(index, lostNode, nowMillis, released.resolve);
    this.#track(this.#createPods(next, Promise.all([this.#removePods(attempt, false), released.promise])));
  }

  #removePods(attempt: Attempt, hasSucceeded: boolean): Promise<unknown> {
    const { index, bound, podNames, group } = attempt;
    attempt.completion?.cancel();
    this.#attempts.delete(index);
    this.#incomplete.delete(attempt);
    for (const pod of bound.values()) this.#ledger.remove(pod);
    for (const name of podNames) {
      this.#byPodName.delete(name);
      this.#deleting.add(name);
    }
    const removed = group.end(hasSucceeded, this.#nodeWrites);
    this.#track(removed, () => podNames.forEach((name) => this.#deleting.delete(name)));
    return removed;
  }

  #takeDown(node: string, reason: Interruption): void {
    this.#downNodes.add(node);
    this.#writeNode(() => this.#parts.cluster.removeNode(node));
    const lost = [...this.#ledger.node(node).pods.keys()].map((name) => must(this.#byPodName.get(name)));
    const cost =
      reason === 'preempted' ? { ...restartFromZero, ...this.#workload.preemption } : restartFromZero;
    for (const attempt of new Set(lost)) this.#restart(attempt, reason, cost, attempt.job.podCount, node);
  }

  #restoreNode(node: string): void {
    this.#downNodes.delete(node);
    this.#writeNode(() => this.#parts.cluster.addNode(node));
  }

  #writeNode(write: () => Promise<void>): void {
    this.#nodeWrites = this.#nodeWrites.then(write);
    this.#track(this.#nodeWrites);
  }
}

/** Keeps rounding from firing a timer just before its event is due. */
const timerSlackMillis = 0.001;
const quietShareAfterRepair = 0.1;

/** @throws UserError if a scheduler requests a size that the job cannot have */
function nextPodCountOf({ metadata: { annotations } }: Pod, { name, podCount, elastic }: Job): number {
  const next = Number(annotations?.[jobAnnotations.nextPods] ?? podCount);
  const { podCountMin = podCount, podCountMax = podCount } = elastic ?? {};
  if (Number.isInteger(next) && next >= podCountMin && next <= podCountMax) return next;
  throw new UserError(
    `the scheduler resized job ${name} to ${next} pods: expected ${podCountMin} to ${podCountMax}`,
  );
}

function preemptionCostOf(
  { metadata: { annotations = {} } }: Pod,
  byDefault: PreemptionCost,
): PreemptionCost {
  const progress = annotations[jobAnnotations.preemptedProgress];
  const overheadSeconds = Number(annotations[jobAnnotations.preemptedOverhead]);
  return {
    progress: progress === 'keep' || progress === 'restart' ? progress : byDefault.progress,
    overheadMillis: overheadSeconds >= 0 ? overheadSeconds * 1000 : byDefault.overheadMillis,
  };
}
