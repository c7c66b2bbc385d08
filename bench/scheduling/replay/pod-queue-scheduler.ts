import { must } from '../../../src/base/assert.ts';
import type { Node } from '../../../src/api/types/node.ts';
import {
  SchedulerCore,
  type Action,
  type CoreOptions,
  type ObjectInput,
} from '../../../src/scheduler/core.ts';
import { gangLabels } from '../../../src/scheduler/cycle/gang.ts';
import type { Descheduler } from '../../../src/scheduler/descheduling.ts';
import type { Profile } from '../../../src/scheduler/framework.ts';
import type { JobSpec } from '../../../src/scheduler/jobs/job.ts';
import { restartFromZero } from '../../../src/scheduler/jobs/progress.ts';
import type { PreemptionCost } from '../../../src/scheduler/jobs/queue-policy.ts';
import { startRun } from '../../../src/scheduler/jobs/speed-model.ts';
import { PolicyError } from '../../../src/scheduler/policies/policy-error.ts';
import type { QueueRules } from '../../../src/scheduler/queue.ts';
import type { PodShape, PodView } from '../../../src/scheduler/state/pod-view.ts';
import type {
  Place,
  Placed,
  ReplayDecision,
  ReplayScheduler,
  ReplaySchedulerOptions,
} from './replay-scheduler.ts';
import { WakeConditions } from './wake-conditions.ts';
import { WakeQueue } from './wake-queue.ts';

/**
 * The maximum number of scheduling cycles per job without a start or a preemption. Only plugins that wake each
 * other's pods reach it.
 */
const futileCyclesPerJobMax = 100;

/** The current pods of a job. */
interface JobPods {
  readonly job: JobSpec;
  readonly pods: readonly PodView[];
  /** One entry for each bound pod. If the pods differ, it is at the pod's index. */
  readonly allocations: Placed[];
  boundCount: number;
  hasWaited: boolean;
}

/** Runs a placement policy alone: each job's pods pass through the queue of the scheduler core. */
export class PodQueueScheduler implements ReplayScheduler {
  readonly #options: ReplaySchedulerOptions;
  readonly #core: SchedulerCore;
  readonly #byJob = new Map<JobSpec, JobPods>();
  readonly #byUid = new Map<string, JobPods>();
  #rules!: QueueRules;
  #queue!: WakeQueue;
  #conditions: WakeConditions;
  #policy: string;
  #serial = 0;

  constructor(
    options: ReplaySchedulerOptions & Pick<CoreOptions, 'onDecision'> & { readonly explainedMax: number },
  ) {
    const { profile, seed, onDecision, explainedMax } = options;
    this.#options = options;
    this.#policy = profile.name;
    this.#core = new SchedulerCore({
      profiles: profilesOf(profile),
      seed,
      ...(onDecision && { onDecision, explainedMax }),
      createQueue: (rules) => this.#createQueue(rules),
    });
    this.#conditions = new WakeConditions(profile, this.#rules, () => this.#core.snapshot());
  }

  useProfile(profile: Profile): void {
    this.#policy = profile.name;
    this.#core.useProfiles(profilesOf(profile));
    this.#conditions = new WakeConditions(profile, this.#rules, () => this.#core.snapshot());
    this.#queue.wakeAll();
  }

  setObject(input: ObjectInput, atMillis: number): void {
    this.#core.step({ ...input, atMillis });
  }

  setNode(node: Node, residents: readonly PodView[], atMillis: number): void {
    this.#core.step({ type: 'node', node, atMillis });
    for (const pod of residents) this.#core.updatePod(pod, atMillis);
  }

  removeNode(name: string, atMillis: number): void {
    this.#core.step({ type: 'node-gone', name, atMillis });
  }

  submit(job: JobSpec, nowMillis: number): void {
    this.#createPods(job, false, nowMillis);
  }

  adopt(job: JobSpec, places: readonly Place[], nowMillis: number): readonly Placed[] {
    this.#createPods(job, true, nowMillis);
    const owner = must(this.#byJob.get(job));
    for (const [i, place] of places.entries()) {
      this.#core.updatePod({ ...owner.pods[i]!, ...place, startedAtMillis: nowMillis }, nowMillis);
      owner.allocations.push({
        node: must(this.#core.node(place.nodeName)),
        podCount: 1,
        devices: place.devices,
      });
    }
    owner.boundCount = places.length;
    startRun(this.#options.speedModel, job, owner.allocations, nowMillis);
    return owner.allocations;
  }

  end(job: JobSpec, _state: unknown, nowMillis: number): void {
    this.#deletePods(must(this.#byJob.get(job)), nowMillis);
  }

  requeue(job: JobSpec, nowMillis: number, cost: PreemptionCost): void {
    this.#restart(must(this.#byJob.get(job)), cost, nowMillis);
  }

  decide(atMillis: number): readonly ReplayDecision[] {
    const decisions: ReplayDecision[] = [];
    for (let cycles = 0; decisions.length === 0; cycles++) {
      const actions = this.#core.step({ type: 'decide', atMillis });
      if (actions.length === 0) break;
      if (cycles > futileCyclesPerJobMax * this.#byJob.size)
        throw new PolicyError(this.#policy, 'reserves and rejects the same pods endlessly');
      for (const action of actions) this.#perform(action, decisions, atMillis);
    }
    return decisions;
  }

  selectJobs(descheduler: Descheduler, nowMillis: number): readonly JobSpec[] {
    const pods = descheduler.selectPods(this.#core.snapshotAt(nowMillis), ({ uid }) => this.#byUid.has(uid));
    return [...new Set(pods.map(({ uid }) => this.#byUid.get(uid)!.job))];
  }

  nextWakeMillis(): number | undefined {
    return this.#core.nextWakeMillis();
  }

  #createQueue(rules: QueueRules): WakeQueue {
    const ownerOf = ({ uid }: PodView): JobPods => must(this.#byUid.get(uid));
    this.#rules = rules;
    this.#queue = new WakeQueue({
      ...rules,
      jobOf: ownerOf,
      conditionOf: (pod, rejectors) => this.#conditions.conditionOf(ownerOf(pod).job, pod, rejectors),
    });
    return this.#queue;
  }

  #perform(action: Action, decisions: ReplayDecision[], nowMillis: number): void {
    if (action.type === 'evict') {
      for (const { uid } of action.victims) {
        // The first victim of a job takes the job's other pods with it.
        const victim = this.#byUid.get(uid);
        if (victim === undefined) continue;
        if (isRunning(victim)) decisions.push({ type: 'preempt', job: victim.job });
        this.#restart(victim, this.#options.preemption, nowMillis);
      }
      return;
    }
    const owner = this.#byUid.get(action.pod.uid);
    if (owner === undefined) return;
    const { job, allocations } = owner;
    if (action.type === 'bind') {
      const { pod, node } = action;
      const view = this.#core.snapshot().node(node);
      // A pod that waited at Permit may have lost its node.
      if (view === undefined) return this.#restart(owner, restartFromZero, nowMillis);
      this.#core.updatePod({ ...pod, nodeName: node, startedAtMillis: nowMillis }, nowMillis);
      this.#core.step({ type: 'bound', uid: pod.uid, atMillis: nowMillis });
      const index =
        job.pods === undefined ? owner.boundCount : owner.pods.findIndex(({ uid }) => uid === pod.uid);
      allocations[index] = { node: view, podCount: 1, devices: pod.devices };
      owner.boundCount++;
      if (!isRunning(owner)) return;
      startRun(this.#options.speedModel, job, allocations, nowMillis);
      decisions.push({ type: 'start', job, allocations });
    } else if (action.type === 'reject' && !owner.hasWaited) {
      owner.hasWaited = true;
      decisions.push({ type: 'wait', job, reason: action.message });
    }
  }

  #restart(owner: JobPods, cost: PreemptionCost, nowMillis: number): void {
    if (isRunning(owner)) owner.job.progress.stop(nowMillis, cost);
    this.#deletePods(owner, nowMillis);
    this.#createPods(owner.job, true, nowMillis);
  }

  #createPods(job: JobSpec, hasWaited: boolean, nowMillis: number): void {
    const serial = this.#serial++;
    let shape = shapeOf(job, job.pod);
    const pods: PodView[] = [];
    for (let i = 0; i < job.podCount; i++) {
      if (job.pods !== undefined && job.pods[i]!.shape !== job.pods[i - 1]?.shape)
        shape = shapeOf(job, job.pods[i]!);
      const name = job.podCount > 1 ? `${job.name}-${i}` : job.name;
      const key = `${shape.namespace}/${name}`;
      pods.push({
        ...(job.pods?.[i] ?? job.pod),
        key,
        uid: `${name}/${serial}`,
        name,
        createdAtMillis: nowMillis,
        shape,
      });
    }
    const owner = { job, pods, allocations: [], boundCount: 0, hasWaited };
    this.#byJob.set(job, owner);
    for (const pod of pods) {
      this.#byUid.set(pod.uid, owner);
      this.#core.updatePod(pod, nowMillis);
    }
  }

  #deletePods({ job, pods }: JobPods, nowMillis: number): void {
    this.#byJob.delete(job);
    for (const pod of pods) {
      this.#byUid.delete(pod.uid);
      this.#core.deletePod(pod, nowMillis);
    }
  }
}

function isRunning({ job, boundCount }: JobPods): boolean {
  return boundCount === job.podCount;
}

function shapeOf({ name, podCount }: JobSpec, { shape }: PodView): PodShape {
  return podCount === 1 ? shape : { ...shape, labels: { ...shape.labels, ...gangLabels(name, podCount) } };
}

function profilesOf(profile: Profile): ReadonlyMap<string, Profile> {
  return new Map([['default-scheduler', profile]]);
}
