import { must } from '../../base/assert.ts';
import { SchedulingCycle } from '../cycle/cycle.ts';
import { buildDecisionRecord, type DecisionRecord } from '../cycle/decision-record.ts';
import { findInDomains, requiresTopology } from '../cycle/required-topology.ts';
import { seededIntegers } from '../cycle/tie-break.ts';
import { unresolvable, type NodeFilter, type Plugin, type Profile } from '../framework.ts';
import { termsOf } from '../policies/policy.ts';
import { gpuShare } from '../plugins/gpu-share.ts';
import { plugins as builtInPlugins } from '../plugins/registry.ts';
import { tightestDevices, wholeGpuMilli } from '../state/gpus.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';
import type { JobCluster } from './job-cluster.ts';
import { listPods, podOf } from './job-pods.ts';
import { givesRequests, Job, namesDevices, type Allocation, type JobSpec } from './job.ts';
import { countByNode, packPods, podOrders, podsDiffer, podSetsOf, type PodOrder } from './pod-sets.ts';
import type { Candidate, Placement } from './queue-policy.ts';
import { multipliedShape, roomOn, shapeWith } from './room.ts';

export interface JobPlacerOptions {
  readonly profile: Profile;
  /** Seeds random tie-breaks. */
  readonly seed: number;
  /**
   * Keeps a job's identical pods on one node as one cache entry, so that a job's cost does not grow with its
   * processors. The entry counts once towards the node's pod limit, so a real cluster must not use this.
   */
  readonly batches?: boolean | undefined;
  /**
   * Receives the scores of each pod that starts, if the profile adds a custom score to others. Other profiles are not
   * explained, because a queue policy may try many placements for each start.
   */
  readonly onScored?: ((record: DecisionRecord, entry: PodView) => void) | undefined;
  /** Limits the calls of `onScored`. By default there is no limit. */
  readonly explainedMax?: number | undefined;
}

/** Returns the most pods that the node may receive. */
export type NodeLimit = (node: NodeView) => number;

interface Batch {
  readonly node: NodeView;
  readonly podCount: number;
}

/** The room for one shape if no job ran. `room` covers only the first `nodes` nodes, which is often enough. */
interface EmptyRoom {
  room: number;
  nodes: number;
  eligible?: readonly Candidate[];
}

/** A queue policy's restriction of one pod. */
type PodFilter = NodeFilter & { readonly devices?: readonly number[] | undefined };

const devicesInUse = unresolvable('the GPUs that the queue policy named are in use');
const limitReached = unresolvable('node(s) reached the limit of the queue policy');

/** Reports whether the plugin comes from a user's file or a placement policy, and not from kube-scheduler. */
export function isCustomPlugin({ name }: Plugin): boolean {
  return !Object.hasOwn(builtInPlugins, name) && name !== gpuShare.name;
}

/** Places all pods of a job or none, with the plugins of a profile. */
export class JobPlacer {
  readonly #cluster: JobCluster;
  readonly #cycle: SchedulingCycle;
  readonly #batches: boolean;
  readonly #filters: readonly Plugin[];
  readonly #preFilters: readonly Plugin[];
  /** The built-in plugins reserve volumes, which is left to the scheduler that binds the pods. */
  readonly #reservers: readonly Plugin[];
  /** Whether a plugin may reject a pod or select devices in ways that `roomOn` cannot predict. */
  readonly #hasCustomRules: boolean;
  readonly #isFirstFit: boolean;
  readonly #batchShapes = new WeakMap<PodShape, PodShape[]>();
  /** By shape: the room in the whole cluster, found too small since resources were last released. */
  readonly #roomLeft = new Map<PodShape, number>();
  #roomLeftAtRelease = 0;
  /** Valid while the cluster's version is `#emptyRoomVersion`. */
  #emptyRoom = new WeakMap<PodShape, EmptyRoom>();
  #emptyRoomVersion = 0;
  /** The nodes that the pods of a gang last had, if they differ. A placement does not state which pod is where. */
  readonly #lastNodes = new WeakMap<JobSpec, readonly string[]>();
  readonly #onScored: JobPlacerOptions['onScored'];
  readonly #explainedMax: number;
  #explainedCount = 0;
  /** The last scores of each pod in this pass, by uid. */
  readonly #records = new Map<string, DecisionRecord>();

  constructor(cluster: JobCluster, options: JobPlacerOptions) {
    const { profile, seed, batches = false, onScored, explainedMax = Infinity } = options;
    const terms = termsOf(profile);
    const addsScores = terms.length > 1 && terms.some(({ plugin }) => isCustomPlugin(plugin));
    this.#onScored = onScored;
    this.#explainedMax = onScored !== undefined && addsScores ? explainedMax : 0;
    const plugins = profile.plugins.map(({ plugin }) => plugin);
    const custom = plugins.filter(isCustomPlugin);
    this.#cluster = cluster;
    this.#cycle = new SchedulingCycle(profile, seededIntegers(seed));
    this.#batches = batches;
    this.#filters = plugins.filter((plugin) => plugin.filter !== undefined);
    this.#preFilters = plugins.filter((plugin) => plugin.preFilter !== undefined);
    this.#reservers = custom.filter((plugin) => (plugin.reserve ?? plugin.unreserve) !== undefined);
    this.#hasCustomRules = custom.some(
      (plugin) => (plugin.filter ?? plugin.preFilter ?? plugin.reserve ?? plugin.devices) !== undefined,
    );
    this.#isFirstFit = (profile.tieBreak === 'name' || profile.tieBreak === 'first') && terms.length === 0;
  }

  /** Allocates the job's pods on the given nodes. Returns undefined if they do not all fit. */
  allocateOn(job: JobSpec, id: number, placement: Placement): readonly Allocation[] | undefined {
    if (requiresTopology(job)) {
      const nodes = placement.flatMap(({ node }) => this.#cluster.snapshot().node(node) ?? []);
      return findInDomains(job, nodes, (confined) => this.allocateOn(confined, id, placement));
    }
    if (givesRequests(placement) || namesDevices(placement)) return this.#allocateGiven(job, id, placement);
    if (this.#batches && this.#isPlain(job)) return this.#allocateBatches(job, id, placement);
    const names = placement.flatMap(({ node, podCount }) => Array.from({ length: podCount }, () => node));
    if (!podsDiffer(job.pods)) return this.#allocateNamed(job, id, names);
    const counts = countByNode(names);
    const last = this.#lastNodes.get(job);
    const isAsLast = [...countByNode(last)].every(([node, count]) => counts.get(node) === count);
    const limit: NodeLimit = ({ name }) => counts.get(name) ?? 0;
    return this.#inAnyOrder(
      job,
      (order) =>
        this.#allocateNamed(job, id, isAsLast ? last : undefined, order) ??
        this.#allocateNamed(job, id, names, order) ??
        this.#allocateNamed(job, id, this.#pack(job, limit), order),
    );
  }

  /** Selects nodes for the job's pods and allocates them. Returns undefined if they do not all fit. */
  allocate(job: JobSpec, id: number, limit?: NodeLimit): readonly Allocation[] | undefined {
    if (this.#isKnownNotToFit(job)) return undefined;
    if (this.#isPlain(job)) {
      // Counting the room first spares scoring for a job that does not fit.
      const firstFit = this.#firstFit(job, limit);
      if (firstFit === undefined) return undefined;
      let placed = 0;
      if (this.#batches && this.#isFirstFit)
        return firstFit.map(({ node, podCount }, i) =>
          this.#allocateBatch(job, `${id}/${i}`, node, (placed += podCount) - podCount, podCount),
        );
    }
    if (!podsDiffer(job.pods)) return this.#allocateByScore(job, id, limit);
    // A small pod may take the only node on which a later pod fits.
    return this.#inAnyOrder(
      job,
      (order) =>
        this.#allocateByScore(job, id, limit, order) ??
        this.#allocateNamed(job, id, this.#pack(job, limit), order),
    );
  }

  /** Returns the first successful attempt for a gang whose pods differ. */
  #inAnyOrder(
    job: JobSpec,
    attempt: (order: PodOrder) => readonly Allocation[] | undefined,
  ): readonly Allocation[] | undefined {
    const countNodes = (pod: PodView): number => this.#cycle.feasible(pod, this.#cluster.snapshot()).length;
    for (const order of podOrders(must(job.pods), countNodes)) {
      const allocations = attempt(order);
      if (allocations === undefined) continue;
      this.#lastNodes.set(
        job,
        allocations.map(({ node }) => node.name),
      );
      return allocations;
    }
    return undefined;
  }

  #allocateByScore(
    job: JobSpec,
    id: number,
    limit: NodeLimit | undefined,
    order?: PodOrder,
  ): readonly Allocation[] | undefined {
    if (limit === undefined) return this.#allocatePods(job, id, order);
    // The limits are read before any pod is allocated, so that the policy sees the nodes unchanged.
    const sizesMax = new Map(
      this.#cluster.snapshot().nodes.map((node) => [node, node.entries.size + limit(node)]),
    );
    return this.#allocatePods(job, id, order, () => ({
      filter: (node) => (node.entries.size + 1 <= must(sizesMax.get(node)) ? undefined : limitReached),
    }));
  }

  /** Reports the scores of the jobs that a pass has started, and discards those of its trials. */
  reportScores(started: readonly Job[], atMillis: number): void {
    if (this.#records.size === 0) return;
    for (const { entry, node } of started.flatMap((job) => Job.allocationsOf(job))) {
      const record = this.#records.get(entry.uid);
      if (record?.node === node.name)
        this.#onScored?.({ ...record, number: ++this.#explainedCount, atMillis }, entry);
    }
    this.#records.clear();
  }

  /** Removes allocations that the job will not use. */
  undo(allocations: readonly Allocation[]): void {
    for (const { entry, node } of this.#reservers.length === 0 ? [] : allocations.toReversed())
      for (const plugin of this.#reservers.toReversed()) plugin.unreserve?.(entry, node.name);
    this.#cluster.undo(allocations);
  }

  /** Returns the nodes with room for any of the job's pods. If they differ, also the nodes of one way to pack them. */
  candidates(job: JobSpec, limit?: NodeLimit): readonly Candidate[] {
    if (requiresTopology(job)) {
      // Policies combine any candidates, so these are from one domain: the tightest fit, or else the last.
      let found: readonly Candidate[] = [];
      findInDomains(job, this.#cluster.snapshot().nodes, (confined) => {
        found = this.candidates(confined, limit);
        return found.reduce((sum, { room }) => sum + room, 0) >= job.podCount || undefined;
      });
      return found;
    }
    const shapes = shapesOf(job);
    const snapshot = this.#cluster.snapshot();
    const packed = podsDiffer(job.pods) ? countByNode(this.#pack(job, limit)) : undefined;
    const nodes =
      packed !== undefined || this.#isPlain(job) ? snapshot.nodes : this.#cycle.feasible(job.pod, snapshot);
    const candidates: Candidate[] = [];
    for (const node of nodes) {
      let room = Infinity;
      for (const shape of shapes) room = Math.min(room, this.#room(node, shape));
      if (room > 0 && limit !== undefined) room = Math.min(room, Math.floor(limit(node)));
      if (packed !== undefined) room = Math.max(room, packed.get(node.name) ?? 0);
      if (room > 0) candidates.push({ node, room });
    }
    return candidates;
  }

  /** Returns the candidates if no job ran, without the constraints between pods. */
  eligible(job: JobSpec): readonly Candidate[] {
    const [first, ...others] = shapesOf(job);
    const record = this.#emptyRoomOf(must(first));
    if (others.length === 0 && record.eligible !== undefined) return record.eligible;
    const packed = countByNode(this.packEmpty(job));
    const eligible = this.#cluster.snapshot().nodes.flatMap((node) => {
      const empty = this.#cluster.withoutJobs(node);
      const least = Math.min(...[must(first), ...others].map((shape) => this.#room(empty, shape)));
      const room = Math.max(least, packed.get(node.name) ?? 0);
      return room > 0 ? [{ node, room }] : [];
    });
    if (others.length === 0) record.eligible = eligible;
    return eligible;
  }

  /** Returns a node for each pod if no job ran. Returns undefined unless the pods differ and fit. */
  packEmpty({ pods }: JobSpec): readonly string[] | undefined {
    if (!podsDiffer(pods)) return undefined;
    const nodes = this.#cluster.snapshot().nodes.map((node) => this.#cluster.withoutJobs(node));
    return packPods(pods, nodes, (node, shape) => this.#room(node, shape));
  }

  /**
   * Reports whether the job could run if no other job did. Constraints between pods, such as affinity, are not
   * considered, because they depend on the other jobs.
   */
  fitsEmptyCluster(job: JobSpec): boolean {
    const snapshot = this.#cluster.snapshot();
    if (requiresTopology(job))
      return findInDomains(job, snapshot.nodes, (each) => this.fitsEmptyCluster(each) || undefined) === true;
    const lacksVolume = (pod: PodView): boolean =>
      pod.claims.length > 0 &&
      this.#preFilters.some((plugin) => plugin.preFilter!(pod, snapshot)?.everywhere?.unresolvable === true);
    if (job.pods?.some(lacksVolume) ?? lacksVolume(job.pod)) return false;
    return podsDiffer(job.pods)
      ? this.packEmpty(job) !== undefined
      : this.#hasEmptyRoom(job.pod.shape, job.podCount);
  }

  /** Returns the reason why `fitsEmptyCluster` is false. */
  whyUnfit(job: JobSpec): string {
    const snapshot = this.#cluster.snapshot();
    for (const pod of job.pods ?? [job.pod]) {
      if (this.#cycle.feasible(pod, snapshot).length > 0) continue;
      const decision = this.#cycle.decide(pod, snapshot);
      if (decision.type === 'unschedulable') return decision.message;
    }
    return `the nodes have no room for ${job.podCount} such pods${requiresTopology(job) ? ' in one domain' : ''}`;
  }

  #pack({ pods }: JobSpec, limit: NodeLimit | undefined): readonly string[] | undefined {
    return packPods(
      must(pods),
      this.#cluster.snapshot().nodes,
      (node, shape) => this.#room(node, shape),
      limit,
    );
  }

  #allocateGiven(job: JobSpec, id: number, placement: Placement): readonly Allocation[] | undefined {
    const parts = placement.flatMap((part) => Array.from({ length: part.podCount }, () => part));
    const pods = parts.map(({ requests }, i) => {
      const pod = podOf(job, i, '');
      return { ...pod, shape: shapeWith(pod.shape, requests) };
    });
    const byNode = Map.groupBy(placement, ({ node }) => node);
    const left = new Map(
      Array.from(byNode, ([node, own]) => [node, own.flatMap(({ devices = [] }) => devices)]),
    );
    const filterFor = (i: number): PodFilter => {
      const { node, devices: named } = parts[i]!;
      const { count = 0, milli = 0 } = pods[i]!.shape.gpu ?? {};
      const devices = named && left.get(node)!.splice(0, count);
      const filter: PodFilter['filter'] = ({ gpus }) =>
        devices?.some((device) => gpus.milliLeft[device]! < milli) === true ? devicesInUse : undefined;
      return { nodeNames: new Set([node]), devices, filter };
    };
    return this.#allocatePods({ ...job, pods }, id, undefined, filterFor)?.map((allocation, i) => ({
      ...allocation,
      requests: parts[i]!.requests,
      isPinned: parts[i]!.devices !== undefined,
    }));
  }

  #allocateNamed(
    job: JobSpec,
    id: number,
    names: readonly string[] | undefined,
    order?: PodOrder,
  ): readonly Allocation[] | undefined {
    return names && this.#allocatePods(job, id, order, (index) => ({ nodeNames: new Set([names[index]!]) }));
  }

  #emptyRoomOf(shape: PodShape): EmptyRoom {
    if (this.#emptyRoomVersion !== this.#cluster.version) {
      this.#emptyRoomVersion = this.#cluster.version;
      this.#emptyRoom = new WeakMap();
    }
    return this.#emptyRoom.getOrInsertComputed(shape, () => ({ room: 0, nodes: 0 }));
  }

  #hasEmptyRoom(shape: PodShape, podCount: number): boolean {
    const counted = this.#emptyRoomOf(shape);
    const { nodes } = this.#cluster.snapshot();
    while (counted.room < podCount && counted.nodes < nodes.length)
      counted.room += this.#room(this.#cluster.withoutJobs(nodes[counted.nodes++]!), shape);
    return counted.room >= podCount;
  }

  #isKnownNotToFit({ pod, podCount, pods }: JobSpec): boolean {
    if (this.#roomLeftAtRelease !== this.#cluster.releases) {
      this.#roomLeftAtRelease = this.#cluster.releases;
      if (this.#roomLeft.size > 0) this.#roomLeft.clear();
    }
    return pods === undefined && podCount > (this.#roomLeft.get(pod.shape) ?? Infinity);
  }

  /** Reports whether the job's pods are identical and need only resources, so that `#room` is exact. */
  #isPlain({ pod, pods }: JobSpec): boolean {
    const { hostPorts, disks, gpu } = pod.shape;
    if (this.#hasCustomRules || hostPorts.length > 0 || disks.length > 0) return false;
    if (gpu !== undefined && gpu.milli !== wholeGpuMilli) return false;
    if (pods?.some(({ shape, claims }) => shape !== pod.shape || claims.length > 0) === true) return false;
    const snapshot = this.#cluster.snapshot();
    for (const plugin of this.#preFilters) if (plugin.preFilter!(pod, snapshot) !== undefined) return false;
    return true;
  }

  #room(node: NodeView, shape: PodShape): number {
    const room = roomOn(node, shape);
    if (room === 0) return 0;
    for (const plugin of this.#filters) if (plugin.filter!(shape, node) !== undefined) return 0;
    return room;
  }

  /** Fills the nodes in name order. */
  #firstFit(
    { pod: { shape }, podCount }: JobSpec,
    limit: NodeLimit | undefined,
  ): readonly Batch[] | undefined {
    const filled: Batch[] = [];
    let left = podCount;
    const { columns } = this.#cluster;
    for (let i = columns.findRoom(shape.requests, 0); i >= 0; i = columns.findRoom(shape.requests, i + 1)) {
      const node = columns.nodes[i]!;
      let count = Math.min(left, this.#room(node, shape));
      if (count > 0 && limit !== undefined) count = Math.min(count, Math.floor(limit(node)));
      if (!(count > 0)) continue;
      filled.push({ node, podCount: count });
      left -= count;
      if (left === 0) return filled;
    }
    if (limit === undefined) this.#roomLeft.set(shape, podCount - left);
    return undefined;
  }

  #allocateBatches(job: JobSpec, id: number, placement: Placement): readonly Allocation[] | undefined {
    const allocations: Allocation[] = [];
    let placed = 0;
    for (const { node: name, podCount } of placement) {
      const node = this.#cluster.snapshot().node(name);
      if (node === undefined || this.#room(node, job.pod.shape) < podCount) {
        this.undo(allocations);
        return undefined;
      }
      allocations.push(this.#allocateBatch(job, `${id}/${allocations.length}`, node, placed, podCount));
      placed += podCount;
    }
    return allocations;
  }

  #allocateBatch(job: JobSpec, uid: string, node: NodeView, first: number, podCount: number): Allocation {
    const { pod } = job;
    const shapes = this.#batchShapes.getOrInsert(pod.shape, []);
    const shape = (shapes[podCount] ??= multipliedShape(pod.shape, podCount));
    const devices = shape.gpu === undefined ? [] : tightestDevices(shape.gpu, node.gpus);
    const { nowMillis } = this.#cluster.snapshot();
    const list = (): readonly PodView[] =>
      listPods(job, { ...pod, uid }, [first, podCount], devices, nowMillis);
    return this.#cluster.allocate({ ...pod, uid, shape, listPods: list }, node, podCount, devices);
  }

  /** Runs a scheduling cycle for each pod, which sees the pods before it. The result is in the job's own order. */
  #allocatePods(
    job: JobSpec,
    id: number,
    order: PodOrder = [Array.from({ length: job.podCount }, (_, i) => i)],
    filterFor?: (index: number) => PodFilter,
  ): readonly Allocation[] | undefined {
    const allocations: Allocation[] = [];
    const stacks = order.map((indexes) => indexes.toReversed());
    const placeNext = (stack: number[]): boolean => {
      const i = stack.at(-1);
      if (i === undefined) return false;
      const allocation = this.#allocatePod(job, id, i, filterFor?.(i));
      if (allocation !== undefined) allocations[stack.pop()!] = allocation;
      return allocation !== undefined;
    };
    for (let placed = 0; placed < job.podCount; placed++) {
      if (stacks.some(placeNext)) continue;
      this.undo(Object.values(allocations));
      return undefined;
    }
    return allocations;
  }

  /** Allocates one pod without any check. */
  assign(job: JobSpec, index: number, pod: PodView, node: NodeView, devices: readonly number[]): Allocation {
    const { nowMillis } = this.#cluster.snapshot();
    const list = (): readonly PodView[] => listPods(job, pod, [index, 1], devices, nowMillis);
    return this.#cluster.allocate({ ...pod, listPods: list }, node, 1, devices);
  }

  #allocatePod(
    job: JobSpec,
    id: number,
    index: number,
    filter: PodFilter | undefined,
  ): Allocation | undefined {
    const pod = podOf(job, index, `${id}/${index}`);
    const snapshot = this.#cluster.snapshot();
    const extraPlugins = filter && [{ plugin: { name: 'QueuePolicy', preFilter: () => filter }, weight: 0 }];
    const explain = this.#explainedCount < this.#explainedMax && filter?.nodeNames === undefined;
    const decision = this.#cycle.decide(pod, snapshot, { extraPlugins: extraPlugins ?? [], explain });
    if (decision.type !== 'scheduled') return undefined;
    if (explain) {
      const context = {
        number: 0,
        atMillis: 0,
        generation: this.#cluster.version,
        nodeCount: snapshot.nodes.length,
      };
      this.#records.set(pod.uid, buildDecisionRecord(pod, decision, context));
    }
    const node = must(snapshot.node(decision.node));
    const allocation = this.assign(job, index, pod, node, filter?.devices ?? decision.devices);
    if (this.#reservers.every((plugin) => plugin.reserve?.(pod, node) === undefined)) return allocation;
    this.undo([allocation]);
    return undefined;
  }
}

function shapesOf({ pod, pods }: JobSpec): readonly PodShape[] {
  return podsDiffer(pods) ? podSetsOf(pods).map(({ shape }) => shape) : [pod.shape];
}
