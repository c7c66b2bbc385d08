import { must } from '../../../src/base/assert.ts';
import { Heap } from '../../../src/base/heap.ts';
import { formatTime } from '../../../src/api/formats/time.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { SchedulerCore, type Action, type UntimedInput } from '../../../src/scheduler/core.ts';
import type { DecisionRecord } from '../../../src/scheduler/cycle/decision-record.ts';
import type { Profile } from '../../../src/scheduler/framework.ts';
import { gangLabels } from '../../../src/scheduler/cycle/gang.ts';
import { PodViews, type PodView } from '../../../src/scheduler/state/pod-view.ts';
import { expecting } from '../../../src/scheduler/policies/policy.ts';
import { typicalPodsOf } from '../../../src/scheduler/policies/typical-pods.ts';
import { DecisionLog } from './decision-log.ts';
import { generateOutages, type Faults } from './faults.ts';
import { UtilizationTracker, type UtilizationMeans, type Sample } from './utilization.ts';
import { metrics, type JobRecord } from './metrics.ts';
import type { Job, Trace } from './trace.ts';

export interface ReplayOptions {
  readonly profile: Profile;
  /** Seeds random tie-breaks and faults. */
  readonly seed: number;
  readonly faults?: Faults | undefined;
  /** A change to the cluster or the policy, applied before the decision with index `atDecision`. */
  readonly change?: {
    readonly atDecision: number;
    readonly events?: readonly UntimedInput[];
    readonly profile?: Profile;
  };
  /** A job that waits longer than this is late. Defaults to five minutes. */
  readonly lateAfterMillis?: number;
  /** Receives the decision log, one line at a time. */
  readonly write?: (line: string) => void;
  /** Receives an explanation of each decision, which slows the replay down. */
  readonly onDecision?: (record: DecisionRecord) => void;
  /** Called periodically with the number of submitted jobs and the total. */
  readonly onProgress?: (done: number, total: number) => void;
}

/**
 * The result of replaying a trace with one policy. Every field except `decisionsPerSecond` is deterministic.
 */
export interface ReplayReport {
  readonly policy: string;
  readonly seed: number;
  /** Whether the policy may read the true run times of jobs. */
  readonly clairvoyant: boolean;
  /** By name (see metrics.ts). Metrics that do not apply are absent. */
  readonly metrics: Readonly<Record<string, number>>;
  readonly jobs: readonly JobRecord[];
  readonly samples: readonly Sample[];
  readonly decisions: number;
  /** The wall-clock throughput of the scheduler core, including its queue and cache. */
  readonly decisionsPerSecond: number;
  /** The SHA-256 hash of every decision in order: the pod, the time and the node. */
  readonly decisionHash: string;
}

const samplesMax = 400;
const jobsPerProgress = 100;
const lateAfterMillisDefault = 300_000;
/** Pods that are still pending this long after the last change are considered unschedulable. */
const quietMillisMax = 600_000;

/** Replays a trace through the real scheduler core in simulated time, without an API server. */
export function replay(trace: Trace, options: ReplayOptions): ReplayReport {
  return new Replay(trace, options).run();
}

/** The state of a job between its submission and its end. */
interface JobState {
  readonly job: Job;
  attempt: number;
  restarts: number;
  /** The pods of the current attempt, by UID. */
  pods: Map<string, { readonly pod: Pod; view: PodView | undefined; node: string | undefined }>;
  placedCount: number;
  startMillis: number | null;
  endMillis: number | null;
  isOver: boolean;
}

interface TimedEvent {
  readonly atMillis: number;
  readonly sequence: number;
  readonly fire: () => void;
}

class Replay {
  readonly #trace: Trace;
  readonly #options: ReplayOptions;
  readonly #core: SchedulerCore;
  readonly #utilization: UtilizationTracker;
  readonly #log: DecisionLog;
  readonly #runs: readonly JobState[];
  readonly #byPod = new Map<string, JobState>();
  readonly #events = new Heap<TimedEvent>(
    (a, b) => a.atMillis < b.atMillis || (a.atMillis === b.atMillis && a.sequence < b.sequence),
  );
  readonly #downNodes = new Set<string>();
  readonly #samples: Sample[] = [];
  #sequence = 0;
  #nowMillis: number;
  #submitted = 0;
  /** The means over the period in which jobs were submitted. */
  #means: UtilizationMeans | undefined;
  #nextSampleMillis: number;
  #isLeaderless = false;
  #overCount = 0;
  #pendingPods = 0;
  #decisions = 0;
  #coreMillis = 0;
  #preemptions = 0;
  #wastedPodMillis = 0;

  constructor(trace: Trace, options: ReplayOptions) {
    const { seed, onDecision } = options;
    this.#trace = trace;
    this.#options = options;
    this.#log = new DecisionLog(options.write);
    this.#nowMillis = trace.jobs[0]?.submitMillis ?? 0;
    this.#nextSampleMillis = this.#nowMillis;
    const views = new PodViews();
    const typicalPods = typicalPodsOf(trace.jobs.map(({ pod }) => views.of(pod).shape));
    const profile = expecting(options.profile, typicalPods);
    this.#core = new SchedulerCore({
      profiles: new Map([['default-scheduler', profile]]),
      seed,
      ...(onDecision === undefined ? {} : { onDecision }),
    });
    for (const node of trace.nodes) this.#send({ type: 'node', node });
    this.#utilization = new UtilizationTracker(this.#core.snapshot(), typicalPods, this.#nowMillis);
    this.#runs = trace.jobs.map((job) => ({
      job,
      attempt: 0,
      restarts: 0,
      pods: new Map(),
      placedCount: 0,
      startMillis: null,
      endMillis: null,
      isOver: false,
    }));
  }

  run(): ReplayReport {
    const { jobs } = this.#trace;
    const lastMillis = jobs.at(-1)?.submitMillis ?? 0;
    const firstMillis = this.#nowMillis;
    const sampleMillis = Math.max(1, (lastMillis - firstMillis) / samplesMax);
    this.#planFaults(firstMillis, lastMillis);
    let quietSinceMillis = firstMillis;
    for (;;) {
      const next = Math.min(
        jobs[this.#submitted]?.submitMillis ?? Infinity,
        this.#events.peek()?.atMillis ?? Infinity,
        this.#isLeaderless ? Infinity : (this.#core.nextWakeMillis() ?? Infinity),
      );
      const isChanging = this.#submitted < jobs.length || this.#events.size > 0;
      if (isChanging) quietSinceMillis = next;
      else if (next > quietSinceMillis + quietMillisMax) break;
      for (; this.#nextSampleMillis <= next && this.#nextSampleMillis <= lastMillis;) {
        this.#samples.push(this.#utilization.sample(this.#nextSampleMillis));
        this.#nextSampleMillis += sampleMillis;
      }
      this.#nowMillis = Math.max(this.#nowMillis, next);
      while ((this.#events.peek()?.atMillis ?? Infinity) <= this.#nowMillis) this.#events.pop().fire();
      while ((jobs[this.#submitted]?.submitMillis ?? Infinity) <= this.#nowMillis) this.#submit();
      if (!this.#isLeaderless) this.#decideAll();
      this.#utilization.pending.set(this.#pendingPods, this.#nowMillis);
      if (this.#submitted === jobs.length) this.#means ??= this.#utilization.means(this.#nowMillis);
      if (this.#overCount === jobs.length) break;
    }
    this.#options.onProgress?.(jobs.length, jobs.length);
    return this.#report();
  }

  #report(): ReplayReport {
    const { profile, seed, lateAfterMillis = lateAfterMillisDefault } = this.#options;
    const views = new PodViews();
    const jobs = this.#runs.map(({ job, startMillis, endMillis, restarts }): JobRecord => {
      const { name, tenant, podCount, submitMillis } = job;
      const { requests, gpu } = views.of(job.pod).shape;
      return {
        name,
        tenant,
        podCount,
        cpus: (podCount * requests.milliCpu) / 1000,
        gpus: gpu === undefined ? 0 : (podCount * gpu.count * gpu.milli) / 1000,
        submitMillis,
        runMillis: job.runMillis === Infinity ? null : job.runMillis,
        waitMillis: (startMillis ?? this.#nowMillis) - submitMillis,
        startMillis,
        endMillis,
        restarts,
      };
    });
    const outcome = {
      jobs,
      means: this.#means ?? this.#utilization.means(this.#nowMillis),
      preemptions: this.#preemptions,
      wastedPodMillis: this.#wastedPodMillis,
      lateAfterMillis,
    };
    const values = metrics.flatMap((metric): [string, number][] => {
      const value = metric.of(outcome);
      return value === undefined ? [] : [[metric.name, value]];
    });
    return {
      policy: profile.name,
      seed,
      clairvoyant: profile.queue?.clairvoyant === true,
      metrics: Object.fromEntries(values),
      jobs,
      samples: this.#samples,
      decisions: this.#decisions,
      decisionsPerSecond: (this.#decisions * 1000) / this.#coreMillis,
      decisionHash: this.#log.end(),
    };
  }

  #planFaults(firstMillis: number, lastMillis: number): void {
    const { faults, seed } = this.#options;
    if (faults === undefined) return;
    const spanMillis = lastMillis - firstMillis;
    const plan = (
      outage: { fromMillis: number; toMillis: number },
      begin: () => void,
      end: () => void,
    ): void => {
      this.#at(firstMillis + outage.fromMillis, begin);
      this.#at(firstMillis + outage.toMillis, end);
    };
    const { nodeFailuresPerDay, nodeDownMillis, leaderLossesPerDay, leaderLossMillis } = faults;
    for (const node of this.#trace.nodes) {
      const { name } = node.metadata;
      for (const outage of generateOutages(
        `${seed} node ${name}`,
        nodeFailuresPerDay,
        nodeDownMillis,
        spanMillis,
      )) {
        plan(
          outage,
          () => this.#nodeFailed(name),
          () => {
            this.#downNodes.delete(name);
            this.#sendDelayed({ type: 'node', node });
          },
        );
      }
    }
    for (const outage of generateOutages(
      `${seed} leader`,
      leaderLossesPerDay,
      leaderLossMillis,
      spanMillis,
    )) {
      plan(
        outage,
        () => (this.#isLeaderless = true),
        () => (this.#isLeaderless = false),
      );
    }
  }

  #at(atMillis: number, fire: () => void): void {
    this.#events.push({ atMillis, sequence: this.#sequence++, fire });
  }

  #submit(): void {
    const run = this.#runs[this.#submitted]!;
    if (this.#submitted % jobsPerProgress === 0)
      this.#options.onProgress?.(this.#submitted, this.#runs.length);
    this.#submitted++;
    this.#startAttempt(run);
    const { leavesAtMillis } = run.job;
    if (leavesAtMillis !== undefined) this.#at(leavesAtMillis, () => this.#end(run, false));
  }

  /** Starts a new attempt by creating the job's pods as pending. */
  #startAttempt(run: JobState): void {
    const { job } = run;
    const { name, podCount, pod } = job;
    run.attempt++;
    run.placedCount = 0;
    run.pods = new Map();
    const creationTimestamp = formatTime(this.#nowMillis);
    const labels =
      podCount > 1 ? { ...pod.metadata.labels, ...gangLabels(name, podCount) } : pod.metadata.labels;
    for (let i = 0; i < podCount; i++) {
      const podName = podCount > 1 ? `${name}-${i}` : name;
      const uid = `${podName}/${run.attempt}`;
      const metadata = { ...pod.metadata, name: podName, uid, creationTimestamp, ...(labels && { labels }) };
      const created = { ...pod, metadata };
      run.pods.set(uid, { pod: created, view: undefined, node: undefined });
      this.#byPod.set(uid, run);
      this.#pendingPods++;
      this.#sendDelayed({ type: 'pod', pod: created });
    }
  }

  /** Deletes all pods of the job. */
  #deletePods(run: JobState): void {
    for (const [uid, { pod, view, node }] of run.pods) {
      this.#byPod.delete(uid);
      this.#sendDelayed({ type: 'pod-gone', pod });
      if (view === undefined || node === undefined) this.#pendingPods--;
      else
        this.#utilization.recordPodChange(
          view.shape,
          this.#core.snapshot().node(node),
          node,
          -1,
          this.#nowMillis,
        );
    }
    run.pods.clear();
  }

  #end(run: JobState, isDone: boolean): void {
    if (run.isOver) return;
    run.isOver = true;
    this.#overCount++;
    if (isDone) run.endMillis = this.#nowMillis;
    this.#deletePods(run);
  }

  /** Restarts a job after an eviction or a node failure. */
  #restart(run: JobState): void {
    if (run.startMillis !== null)
      this.#wastedPodMillis += run.job.podCount * (this.#nowMillis - run.startMillis);
    this.#deletePods(run);
    run.restarts++;
    run.startMillis = null;
    this.#startAttempt(run);
  }

  #nodeFailed(name: string): void {
    this.#downNodes.add(name);
    const affected = new Set<JobState>();
    for (const [uid, run] of this.#byPod) if (run.pods.get(uid)?.node === name) affected.add(run);
    for (const run of affected) this.#restart(run);
    this.#sendDelayed({ type: 'node-gone', name });
  }

  #sendDelayed(event: UntimedInput): void {
    const lagMillis = this.#options.faults?.watchLagMillis ?? 0;
    if (lagMillis === 0) this.#send(event);
    else this.#at(this.#nowMillis + lagMillis, () => this.#send(event));
  }

  #send(event: UntimedInput): readonly Action[] {
    const startedMillis = performance.now();
    const actions = this.#core.step({ ...event, atMillis: this.#nowMillis });
    this.#coreMillis += performance.now() - startedMillis;
    return actions;
  }

  #decideAll(): void {
    const { change } = this.#options;
    for (;;) {
      if (change?.atDecision === this.#decisions) {
        if (change.profile !== undefined)
          this.#core.useProfiles(new Map([['default-scheduler', change.profile]]));
        for (const event of change.events ?? []) this.#send(event);
      }
      const actions = this.#send({ type: 'decide' });
      if (actions.length === 0) return;
      this.#decisions++;
      for (const action of actions) this.#applyAction(action);
    }
  }

  #applyAction(action: Action): void {
    const { key: pod, uid } = action.type === 'evict' ? action.preemptor : action.pod;
    switch (action.type) {
      case 'bind': {
        const { node, pod: view } = action;
        this.#log.add({ at: this.#nowMillis, pod, node, devices: view.devices });
        this.#bind(uid, view, node);
        return;
      }
      case 'reject':
        this.#log.add({ at: this.#nowMillis, pod, node: null, devices: [] });
        return;
      case 'evict':
        this.#preemptions += action.victims.length;
        for (const run of new Set(action.victims.map((victim) => this.#byPod.get(victim.uid))))
          if (run !== undefined) this.#restart(run);
        return;
      default:
        return;
    }
  }

  #bind(uid: string, view: PodView, node: string): void {
    const run = this.#byPod.get(uid);
    // The scheduler decided on stale state: the pod or the node no longer exists.
    if (run === undefined || this.#downNodes.has(node)) {
      this.#send({ type: 'binding-failed', uid });
      return;
    }
    const placed = must(run.pods.get(uid));
    placed.view = view;
    placed.node = node;
    this.#pendingPods--;
    this.#send({ type: 'bound', uid });
    this.#send({ type: 'pod', pod: { ...placed.pod, spec: { ...placed.pod.spec, nodeName: node } } });
    this.#utilization.recordPodChange(view.shape, this.#core.snapshot().node(node), node, 1, this.#nowMillis);
    if (++run.placedCount < run.job.podCount) return;
    run.startMillis = this.#nowMillis;
    const { attempt } = run;
    if (run.job.runMillis === Infinity) return;
    this.#at(this.#nowMillis + run.job.runMillis, () => {
      if (run.attempt === attempt) this.#end(run, true);
    });
  }
}
