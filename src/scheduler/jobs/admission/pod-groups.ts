import type { Pod } from '../../../api/types/pod.ts';
import type { PodView } from '../../state/pod-view.ts';
import type { JobSpec } from '../job.ts';
import { elasticFactsOf, type ResizeMethod } from './elastic-facts.ts';
import { groupNameOf, type GroupName } from './pod-facts.ts';

/** A pod that a queue policy manages. */
export interface Member {
  pod: Pod;
  view: PodView;
  readonly group: PodGroup;
  /** Undefined while the pod waits for a place in one of its group's jobs. */
  job: PodJob | undefined;
  /** The time at which the pod was first seen, or undefined if it existed before this scheduler. */
  readonly seenMillis: number | undefined;
  /** The node that the job's placement has for this pod. */
  slot: Slot | undefined;
  /** Whether the pod was passed to the scheduler core, and whether the core has begun to bind it. */
  stage: 'held' | 'released' | 'binding';
  /** The last message about why the pod waits. */
  reported: string | undefined;
}

/** The place of one pod of a started job. It outlives its pod, so that a replacement can take it. */
export interface Slot {
  readonly node: string;
  /** The pod for which the node was selected. */
  readonly planned: PodView;
  member: Member | undefined;
}

/** The pods of one job. */
export interface PodJob {
  readonly name: string;
  readonly group: PodGroup;
  /** The number of pods that the job should have. During a resize, it may have more. */
  podCount: number;
  /** Set for an elastic job whose controller did not follow a resize. */
  hasFixedSize: boolean;
  readonly members: Set<Member>;
  /** Set while the job scheduler knows the job. */
  spec: JobSpec | undefined;
  /** Set while the job scheduler counts the job as running. */
  slots: readonly Slot[] | undefined;
  /** Whether pods of the job were preempted or resized, and have not all come back. */
  awaitsPods: boolean;
  /** The number of the last preemption's victims that must still succeed for the job to have completed. */
  victimsLeft: number;
  /** Whether the last pod that left the job had succeeded. */
  hasSucceeded: boolean;
}

/** The pods that share a GroupName. Beside a gang's main job, each further pod is a job of its own. */
export interface PodGroup extends GroupName {
  /** The pods that are in no job yet, oldest first. */
  readonly spare: Set<Member>;
  readonly jobs: Set<PodJob>;
  /** The jobs that have fewer members than pods. */
  readonly vacant: Set<PodJob>;
  /** Set if the main job is elastic. It then has all pods of the group. */
  readonly resizeMethod: ResizeMethod | undefined;
  main: PodJob | undefined;
  jobsCreated: number;
}

/** Sorts pods into groups and jobs, and tracks which of them have changed. */
export class PodGroups {
  readonly #members = new Map<string, Member>();
  readonly #groups = new Map<string, PodGroup>();
  readonly #changedGroups = new Set<PodGroup>();
  readonly #changedJobs = new Set<PodJob>();

  get(uid: string): Member | undefined {
    return this.#members.get(uid);
  }

  members(): Iterable<Member> {
    return this.#members.values();
  }

  add(pod: Pod, view: PodView, seenMillis: number | undefined): Member {
    const name = groupNameOf(pod, view);
    const group = this.#groups.getOrInsertComputed(name.key, () => ({
      ...name,
      spare: new Set(),
      jobs: new Set(),
      vacant: new Set(),
      resizeMethod: elasticFactsOf(pod, view).method,
      main: undefined,
      jobsCreated: 0,
    }));
    const member: Member = {
      pod,
      view,
      group,
      job: undefined,
      seenMillis,
      slot: undefined,
      stage: 'held',
      reported: undefined,
    };
    this.#members.set(view.uid, member);
    group.spare.add(member);
    this.#changedGroups.add(group);
    return member;
  }

  remove(member: Member): void {
    const { group, job, slot } = member;
    this.#members.delete(member.view.uid);
    group.spare.delete(member);
    if (slot !== undefined) slot.member = undefined;
    this.#changedGroups.add(group);
    if (job === undefined) return;
    job.members.delete(member);
    group.vacant.add(job);
    this.#changedJobs.add(job);
  }

  /** Removes a job that has no members. */
  removeJob(job: PodJob): void {
    const { group } = job;
    group.jobs.delete(job);
    group.vacant.delete(job);
    if (group.main === job) group.main = undefined;
    this.#changedGroups.add(group);
  }

  markChanged(job: PodJob): void {
    this.#changedJobs.add(job);
    this.#changedGroups.add(job.group);
  }

  /** Returns the jobs that have changed. */
  takeChanged(): readonly PodJob[] {
    const jobs = [...this.#changedJobs];
    this.#changedJobs.clear();
    return jobs;
  }

  /** Moves spare pods into jobs. */
  assignSpare(): void {
    for (const group of this.#changedGroups) {
      for (const member of group.spare) {
        const job = this.#jobFor(member);
        if (job === undefined) continue;
        group.spare.delete(member);
        member.job = job;
        job.members.add(member);
        if (job.members.size >= job.podCount) group.vacant.delete(job);
        this.#changedJobs.add(job);
      }
      if (group.spare.size + group.jobs.size === 0) this.#groups.delete(group.key);
    }
    this.#changedGroups.clear();
  }

  #jobFor({ group, view }: Member): PodJob | undefined {
    if (group.resizeMethod !== undefined && group.main !== undefined) return group.main;
    const [vacant] = group.vacant;
    if (vacant !== undefined) return vacant;
    const isMain = group.main === undefined;
    // The further pods of a gang cannot be bound before the gang itself.
    if (!isMain && group.podCount > 1 && group.main?.slots === undefined && view.nodeName === undefined)
      return undefined;
    const job: PodJob = {
      name: isMain ? group.key : `${group.key}#${++group.jobsCreated}`,
      group,
      podCount: isMain ? group.podCount : 1,
      members: new Set(),
      spec: undefined,
      slots: undefined,
      awaitsPods: false,
      victimsLeft: 0,
      hasFixedSize: false,
      hasSucceeded: false,
    };
    group.jobs.add(job);
    group.vacant.add(job);
    if (isMain) group.main = job;
    return job;
  }
}
