import { findInDomains, requiresTopology } from '../cycle/required-topology.ts';
import { equalJson } from '../../api/formats/json.ts';
import { wholeGpuMilli } from '../state/gpus.ts';
import { describe, type CheckedPolicy } from './checked-policy.ts';
import type { JobCluster } from './job-cluster.ts';
import type { JobPlacer, NodeLimit } from './job-placer.ts';
import {
  givesRequests,
  Job,
  placementOf,
  podCountOf,
  type Allocation,
  type JobContext,
  type JobSpec,
} from './job.ts';
import { dependsOnPods } from './pod-sets.ts';
import type { PoolControl, PoolLink, ServiceScaler } from './pool-control.ts';
import type {
  Candidate,
  JobInfo,
  Layout,
  NodeInfo,
  Pass,
  Placement,
  PoolInfo,
  PreemptionCost,
  Size,
  Timeline,
} from './queue-policy.ts';
import { speedOn, type SpeedModel } from './speed-model.ts';
import type { JobTimeline } from './timeline.ts';

/** Each replica is a job, so a wrong number must not exhaust the memory. */
const replicasMax = 10_000;

/** The scheduler's state, and its changes since the last pass. */
export interface PassInput extends Pick<Pass, 'pending' | 'submitted' | 'ended' | 'requeued' | 'nodes'> {
  readonly context: JobContext;
  readonly policy: CheckedPolicy;
  readonly cluster: JobCluster;
  readonly placer: JobPlacer;
  readonly running: ReadonlySet<Job>;
  readonly timeline: JobTimeline;
  readonly parked: ReadonlySet<Job>;
  readonly pools: PoolControl | undefined;
  readonly services: ServiceScaler | undefined;
  readonly mayEvict: PoolLink['mayEvict'];
  readonly speedModel: SpeedModel | undefined;
  readonly warn: (message: string) => void;
}

interface Run {
  readonly placement: Placement;
  readonly allocations: readonly Allocation[];
  readonly startMillis: number;
}

/** What a pass did to one job. The job's own fields hold the outcome. */
export interface JobChange {
  /** The job's run before the pass, or undefined if it was pending. */
  readonly before: Run | undefined;
  /** The job's size before the pass. */
  readonly podCount: number;
  /** The cost of the last `preempt` call. */
  cost: PreemptionCost | undefined;
  /** Whether that call was `evict`, after which the job has no claim to its nodes. */
  isEvicted?: boolean;
  /** Whether a pause or a new batch size has moved the job's end. */
  isCharged: boolean;
}

/** What a pass leaves for the scheduler to commit. */
export interface PassOutput {
  readonly changes: Map<Job, JobChange>;
  /** The earliest time that the policy requested. */
  wakeMillis: number | undefined;
  /** Set by the scheduler, after which the pass rejects further actions. */
  isOver: boolean;
}

/** The Pass of one instant. Actions change the allocations at once; the scheduler commits their net effect. */
export class SchedulingPass implements Pass {
  readonly nowMillis: number;
  readonly pending: readonly JobInfo[];
  readonly submitted: readonly JobInfo[];
  readonly ended: readonly JobInfo[];
  readonly requeued: readonly JobInfo[];
  readonly #input: PassInput;
  readonly #output: PassOutput;
  #running: readonly JobInfo[] | undefined;
  /** Set once the policy has asked for it. From then on, it follows the starts and preemptions of this pass. */
  #timeline: JobTimeline | undefined;
  /** Undoes each action of the open trials. Undefined outside a trial. */
  #undoLog: (() => void)[] | undefined;
  /** The jobs whose eviction a budget has rejected in this pass. */
  #spared: Set<JobInfo> | undefined;

  constructor(input: PassInput, output: PassOutput) {
    this.#input = input;
    this.#output = output;
    this.nowMillis = input.context.nowMillis;
    this.pending = input.pending;
    this.submitted = input.submitted;
    this.ended = input.ended;
    this.requeued = input.requeued;
    // Pauses begin at `nowMillis`, so a policy that could set it would shorten its jobs.
    Object.defineProperty(this, 'nowMillis', { writable: false, configurable: false });
  }

  get running(): readonly JobInfo[] {
    return (this.#running ??= [...this.#input.running]);
  }

  get nodes(): readonly NodeInfo[] {
    return this.#input.nodes;
  }

  get series(): Pass['series'] {
    return this.#input.cluster.snapshot().series;
  }

  get capacity(): Size {
    return this.#input.cluster.capacity;
  }

  get free(): Size {
    return this.#input.cluster.free;
  }

  get pools(): readonly PoolInfo[] {
    return this.#input.pools?.list() ?? [];
  }

  get services(): Pass['services'] {
    return this.#input.services?.list() ?? [];
  }

  get unfit(): Pass['unfit'] {
    return Array.from(this.#input.parked, ({ name, tenant, submitMillis, podCount, size }) => ({
      name,
      tenant,
      submitMillis,
      podCount,
      size,
    }));
  }

  scalePool(name: string, nodeCount: number): void {
    this.#checkIsCurrent('scalePool');
    this.#checkIsNoTrial('scalePool');
    const { pools } = this;
    const fail = (expected: string): never =>
      this.#input.policy.fail(
        `invalid scalePool(${describe(name)}, ${describe(nodeCount)}): expected ${expected}`,
      );
    if (pools.length === 0) fail('a cluster with a pool; add min=N to --cluster');
    const { nodeCountMin: min, nodeCountMax: max } =
      pools.find((pool) => pool.name === name) ?? fail(`one of ${pools.map((pool) => pool.name).join(', ')}`);
    if (!Number.isInteger(nodeCount) || nodeCount < min || nodeCount > max) fail(`${min} to ${max} nodes`);
    this.#input.pools?.scale(name, nodeCount);
  }

  scaleService(name: string, replicas: number): void {
    this.#checkIsCurrent('scaleService');
    this.#checkIsNoTrial('scaleService');
    const isCount = Number.isInteger(replicas) && replicas >= 0 && replicas <= replicasMax;
    if (isCount && this.#input.services?.scale(name, replicas) === true) return;
    this.#input.policy.fail(
      `invalid scaleService(${describe(name)}, ${describe(replicas)}): expected a name from pass.services, and 0 to ${replicasMax} replicas`,
    );
  }

  findPlacement(info: JobInfo, limit?: NodeLimit): Placement | undefined {
    const allocations = this.#allocate(this.#jobIn('pending', info, 'findPlacement'), undefined, limit);
    if (allocations === undefined) return undefined;
    this.#input.placer.undo(allocations);
    return placementOf(allocations);
  }

  candidates(info: JobInfo): readonly Candidate[] {
    return this.#input.placer.candidates(Job.specOf(this.#jobIn(undefined, info, 'candidates')));
  }

  eligible(info: JobInfo): readonly Candidate[] {
    return this.#input.placer.eligible(Job.specOf(this.#jobIn(undefined, info, 'eligible')));
  }

  timeline(expectedEnd?: (job: JobInfo) => number, options?: { readonly isStable?: boolean }): Timeline {
    const { policy, running, timeline } = this.#input;
    this.#checkIsCurrent('timeline');
    if (expectedEnd !== undefined && typeof expectedEnd !== 'function')
      policy.fail(`timeline received ${describe(expectedEnd)}: expected a function that returns a job's end`);
    this.#timeline = timeline.open({
      pass: this,
      expectedEnd,
      isStable: options?.isStable === true,
      running,
      changed: this.#output.changes.keys(),
      checkJob: (action, job) => this.#jobIn(undefined, job, action),
      checkPass: (action) => this.#checkIsCurrent(action),
    });
    return this.#timeline;
  }

  start(info: JobInfo, placement?: Placement | number): boolean {
    // A policy may move a job by `evict` and `start` without reading the result of the first.
    if (this.#spared?.has(info) === true && info.state === 'running') return false;
    const job = this.#jobIn('pending', info, 'start');
    const { policy } = this.#input;
    const { podCount } = job;
    const parts =
      placement === undefined || typeof placement === 'number'
        ? undefined
        : policy.checkPlacement(job, placement);
    this.#undoLog?.push(this.#save(job));
    if (typeof placement === 'number') Job.setPodCount(job, policy.checkPodCount(job, placement));
    else if (parts !== undefined) Job.setPodCount(job, podCountOf(parts));
    const allocations = this.#allocate(job, parts);
    if (allocations === undefined) {
      Job.setPodCount(job, podCount);
      return false;
    }
    this.#run(job, allocations, this.#changeOf(job, podCount));
    return true;
  }

  resize(info: JobInfo, placement: Placement | number, cost?: Partial<PreemptionCost>): boolean {
    const { policy } = this.#input;
    const job = this.#jobIn('running', info, 'resize');
    if (typeof placement !== 'number') policy.checkPlacement(job, placement);
    const stated = policy.checkCost(cost ?? {}, { ...policy.preemption, progress: 'keep' });
    if (placement === job.podCount) return true;
    // Even a resize that fails fixes the job's position among the decisions, on which recordings depend.
    if (this.#undoLog === undefined) this.#changeOf(job);
    return this.trial(() => {
      this.preempt(job, stated);
      return this.start(job, placement);
    });
  }

  trial(attempt: () => boolean | void): boolean {
    const { policy, timeline } = this.#input;
    this.#checkIsCurrent('trial');
    if (typeof attempt !== 'function')
      policy.fail(`trial received ${describe(attempt)}: expected a function`);
    const [outer, { wakeMillis }] = [this.#undoLog, this.#output];
    const log = (this.#undoLog ??= []);
    const mark = log.length;
    log.push(timeline.saveReservations(this), () => (this.#output.wakeMillis = wakeMillis));
    let result: unknown;
    try {
      result = attempt() ?? false;
    } finally {
      this.#undoLog = outer;
      if (result !== true) while (log.length > mark) log.pop()!();
    }
    if (typeof result === 'boolean') return result;
    return policy.fail(`a trial returned ${describe(result)}: expected true to keep its actions, or false`);
  }

  speed(info: JobInfo, layout: Layout, batchSize?: number): number {
    const { policy, speedModel } = this.#input;
    const job = this.#jobIn(undefined, info, 'speed');
    const spec = Job.specOf(job);
    if (batchSize !== undefined) policy.checkBatchSize(job, batchSize);
    return speedOn(speedModel, spec, policy.checkLayout(job, layout), batchSize ?? spec.progress.batchSize);
  }

  setBatchSize(info: JobInfo, batchSize: number): void {
    const job = this.#jobIn('running', info, 'setBatchSize');
    this.#checkIsNoTrial('setBatchSize');
    this.#input.policy.checkBatchSize(job, batchSize);
    if (batchSize === job.batch?.size) return;
    const { progress } = Job.specOf(job);
    const change = this.#changeOf(job);
    progress.batchSize = batchSize;
    // A run that starts in this pass gets its speed when the pass is committed.
    if (change.before === undefined) return;
    change.isCharged = true;
    progress.setSpeed(this.nowMillis, this.speed(job, change.before.placement));
  }

  preempt(info: JobInfo, cost?: Partial<PreemptionCost>): void {
    this.#stop('preempt', info, cost);
  }

  evict(info: JobInfo, cost?: Partial<PreemptionCost>): boolean {
    const job = this.#jobIn('running', info, 'evict');
    const stopped = (): readonly JobSpec[] =>
      [...this.#output.changes].flatMap(([other, { before }]) =>
        before === undefined || continuesRun(other, before) ? [] : Job.specOf(other),
      );
    if (this.#input.mayEvict?.(Job.specOf(job), stopped) === false) {
      (this.#spared ??= new Set()).add(job);
      this.#input.warn('a disruption budget rejected an eviction, so `evict` returned false');
      return false;
    }
    this.#stop('evict', info, cost);
    return true;
  }

  #stop(action: 'preempt' | 'evict', info: JobInfo, cost: Partial<PreemptionCost> | undefined): void {
    const { policy, cluster } = this.#input;
    const job = this.#jobIn('running', info, action);
    this.#undoLog?.push(this.#save(job));
    const change = this.#changeOf(job);
    change.cost = policy.checkCost(cost, policy.preemption);
    change.isEvicted = action === 'evict';
    cluster.release(Job.allocationsOf(job));
    Job.setAllocations(job, []);
    Job.setPodCount(job, change.podCount);
    job.state = 'pending';
    job.startMillis = undefined;
    this.#timeline?.update(job);
  }

  charge(info: JobInfo, millis: number): void {
    const job = this.#jobIn('running', info, 'charge');
    this.#checkIsNoTrial('charge');
    this.#input.policy.checkDuration('charge', millis);
    if (millis === 0) return;
    this.#changeOf(job).isCharged = true;
    Job.specOf(job).progress.charge(this.nowMillis, millis);
  }

  wakeAt(atMillis: number): void {
    this.#checkIsCurrent('wakeAt');
    if (typeof atMillis !== 'number' || !(atMillis > this.nowMillis))
      this.#input.policy.fail(
        `invalid wakeAt(${describe(atMillis)}): expected a time after ${this.nowMillis}`,
      );
    this.#output.wakeMillis = Math.min(atMillis, this.#output.wakeMillis ?? Infinity);
  }

  warn(message: string): void {
    if (typeof message !== 'string')
      this.#input.policy.fail(`warn received ${describe(message)}: expected a string`);
    this.#input.warn(message);
  }

  /** Returns a function that undoes the job's next start or preemption. */
  #save(job: Job): () => void {
    const { cluster, placer, timeline } = this.#input;
    const { changes } = this.#output;
    const { state, startMillis, podCount } = job;
    const [held, change] = [Job.allocationsOf(job), changes.get(job)];
    const { cost, isEvicted = false } = change ?? {};
    return () => {
      if (change === undefined) changes.delete(job);
      else Object.assign(change, { cost, isEvicted });
      if (job.state === state) return;
      placer.undo(Job.allocationsOf(job));
      cluster.releases++;
      cluster.restore(held);
      Job.setAllocations(job, held);
      Job.setPodCount(job, podCount);
      job.state = state;
      job.startMillis = startMillis;
      this.#timeline?.update(job);
      timeline.markChanged(job);
    };
  }

  #run(job: Job, allocations: readonly Allocation[], { before }: JobChange): void {
    Job.setAllocations(job, allocations);
    job.state = 'running';
    if (
      before !== undefined &&
      isSamePlacement(before.placement, job.placement) &&
      !continuesRun(job, before)
    )
      this.#returnToDevices(job, before.allocations);
    job.startMillis = before !== undefined && continuesRun(job, before) ? before.startMillis : this.nowMillis;
    this.#timeline?.update(job);
  }

  /** Gives a job on its old nodes its old GPUs too if they have room, so that it keeps running. */
  #returnToDevices(job: Job, old: readonly Allocation[]): void {
    const { cluster } = this.#input;
    const chosen = Job.allocationsOf(job);
    cluster.undo(chosen);
    const kept = areDevicesFree(old) ? old : chosen;
    cluster.restore(kept);
    Job.setAllocations(job, kept);
  }

  #allocate(
    job: Job,
    placement: Placement | undefined,
    limit?: NodeLimit,
  ): readonly Allocation[] | undefined {
    const { cluster, placer } = this.#input;
    const { size, sequence } = job;
    const { free } = cluster;
    const change = this.#output.changes.get(job);
    const isTooLarge = size.gpus > free.gpus || size.cpus > free.cpus || size.memoryBytes > free.memoryBytes;
    if (isTooLarge && !givesRequests(placement ?? [])) return undefined;
    if (placement?.some(({ node }) => cluster.snapshot().node(node) === undefined)) return undefined;
    const spec = Job.sizedSpecOf(job);
    if (placement !== undefined) return placer.allocateOn(spec, sequence, placement);
    const held =
      change?.podCount === job.podCount && !change.isEvicted ? change.before?.placement : undefined;
    // Only an explicit placement gives a job other amounts than it requests.
    const previous =
      held && givesRequests(held) ? held.map(({ node, podCount }) => ({ node, podCount })) : held;
    const isAllowed = ({ node, podCount }: Placement[number]): boolean => {
      const view = cluster.snapshot().node(node);
      return view !== undefined && (limit === undefined || podCount <= limit(view));
    };
    const kept =
      previous?.every(isAllowed) === true ? placer.allocateOn(spec, sequence, previous) : undefined;
    if (kept !== undefined) return kept;
    if (!requiresTopology(spec)) return this.#selectNodes(job, spec, limit);
    return findInDomains(spec, cluster.snapshot().nodes, (each) => this.#selectNodes(job, each, limit));
  }

  #selectNodes(job: Job, spec: JobSpec, limit: NodeLimit | undefined): readonly Allocation[] | undefined {
    const { policy, placer } = this.#input;
    const { sequence } = job;
    if (!policy.placesJobs) return placer.allocate(spec, sequence, limit);
    const candidates = placer.candidates(spec, limit);
    if (candidates.reduce((sum, { room }) => sum + room, 0) < job.podCount) return undefined;
    const chosen = policy.place(job, candidates);
    return chosen && (placer.allocateOn(spec, sequence, chosen) ?? this.#placeAgain(job, spec, limit));
  }

  /** Candidates ignore the constraints among a job's own pods, so this offers the policy nodes that satisfy them. */
  #placeAgain(job: Job, spec: JobSpec, limit: NodeLimit | undefined): readonly Allocation[] | undefined {
    const { policy, cluster, placer } = this.#input;
    const isConstrained = (spec.pods ?? [spec.pod]).some(dependsOnPods);
    const found = isConstrained ? placer.allocate(spec, job.sequence, limit) : undefined;
    if (found === undefined) return undefined;
    placer.undo(found);
    const snapshot = cluster.snapshot();
    const valid = placementOf(found);
    const candidates = valid.map(({ node, podCount }) => ({ node: snapshot.node(node)!, room: podCount }));
    // The candidates have no spare room, so `place` can only accept all of them or decline.
    const chosen = policy.place(job, candidates);
    if (chosen === undefined) return undefined;
    // Topology spread depends on the order of the pods.
    return placer.allocateOn(
      spec,
      job.sequence,
      found.map(({ node, podCount }) => ({ ...chosen.find((part) => part.node === node.name)!, podCount })),
    );
  }

  /** Must be called before the job is first changed, apart from its size, which was `podCount`. */
  #changeOf(job: Job, podCount = job.podCount): JobChange {
    let change = this.#output.changes.get(job);
    if (change === undefined) {
      const { state, startMillis = 0 } = job;
      const before =
        state === 'running'
          ? { placement: job.placement, allocations: Job.allocationsOf(job), startMillis }
          : undefined;
      this.#output.changes.set(job, (change = { before, podCount, cost: undefined, isCharged: false }));
    }
    return change;
  }

  #jobIn(state: JobInfo['state'] | undefined, job: JobInfo, action: string): Job {
    const { policy, context } = this.#input;
    this.#checkIsCurrent(action);
    if (!Job.belongsTo(job, context))
      return policy.fail(
        `${action} received ${describe(job)}: expected a job from the pass, not a copy or a name`,
      );
    if (state !== undefined && job.state !== state)
      policy.fail(`${action} needs a ${state} job, but job ${job.name} is ${job.state}`);
    return job;
  }

  #checkIsNoTrial(action: string): void {
    if (this.#undoLog !== undefined)
      this.#input.policy.fail(`called ${action} in a trial, which cannot undo it: call it after the trial`);
  }

  #checkIsCurrent(action: string): void {
    if (this.#output.isOver) this.#input.policy.fail(`called ${action} on a pass that is over`);
  }
}

/** Reports whether the job is where it was. Whole GPUs are interchangeable, but moving a share of one changes what fits. */
export function continuesRun(job: Job, before: Run): boolean {
  return (
    isSamePlacement(before.placement, job.placement) &&
    sharedGpusOf(job, before.allocations) === sharedGpusOf(job, Job.allocationsOf(job))
  );
}

/** Returns text that is equal for allocations with shares of the same GPUs. */
function sharedGpusOf(job: Job, allocations: readonly Allocation[]): string {
  if (!Job.specOf(job).pod.shape.gpu) return '';
  return allocations
    .filter(({ entry }) => (entry.shape.gpu?.milli ?? wholeGpuMilli) < wholeGpuMilli)
    .flatMap(({ node, devices }) => devices.map((device) => `${node.name} ${device}`))
    .toSorted()
    .join();
}

function areDevicesFree(allocations: readonly Allocation[]): boolean {
  const left = new Map<Allocation['node'], number[]>();
  return allocations.every(({ node, devices, entry }) => {
    const milliLeft = left.getOrInsertComputed(node, () => [...node.gpus.milliLeft]);
    return devices.every((device) => (milliLeft[device]! -= entry.shape.gpu!.milli) >= 0);
  });
}

function isSamePlacement(a: Placement, b: Placement): boolean {
  if (a.length !== b.length) return false;
  if (a.length === 1) return equalJson(a[0], b[0]);
  const parts = new Map(a.map((part) => [part.node, part]));
  return b.every((part) => equalJson(part, parts.get(part.node)));
}
