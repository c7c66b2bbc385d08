import { amountNamed } from '../state/amounts.ts';
import { totalMilliLeft, wholeGpuMilli } from '../state/gpus.ts';
import type { NodeView } from '../state/node-view.ts';
import type { JobCluster } from './job-cluster.ts';
import type { Candidate, JobInfo, NodeInfo, Placement } from './queue-policy.ts';
import { UsageProfile, type Amounts } from './usage-profile.ts';

/** Maximum number of cached kinds of pods. At the limit the cache is cleared, which affects only performance. */
const kindsMax = 1000;

/** A node, or the pool of all nodes, that can take at most `room` pods of some kind. */
export interface Bin {
  readonly profile: UsageProfile;
  readonly room: number;
  /** Undefined for the pool. */
  readonly node: NodeInfo | undefined;
}

/** Where the pods of one kind can run, and what each of them needs there. */
export interface PodKind {
  readonly demand: Amounts;
  readonly bins: readonly Bin[];
  /** The sum over `bins`. */
  readonly room: number;
}

export interface Share {
  readonly profile: UsageProfile;
  readonly podCount: number;
}

/**
 * The usage profiles of a timeline, for one version of the cluster. While all jobs have pods of one size and the
 * same eligible nodes, as in a log of a parallel machine, the nodes are a single pool. That is exact, because such
 * pods are interchangeable, and it spares tying a reservation to nodes.
 */
export class TimelineNodes {
  readonly version: number;
  /** The resources besides CPU, memory and GPUs that the profiles count. */
  readonly others: readonly string[];
  readonly mayPool: boolean;
  readonly #cluster: JobCluster;
  readonly #profiles = new Map<string, UsageProfile>();
  readonly #kinds = new Map<number, PodKind>();
  #pool: { readonly kind: PodKind; readonly demand: string; readonly nodes: ReadonlySet<string> } | undefined;

  constructor(cluster: JobCluster, others: readonly string[], mayPool: boolean) {
    this.#cluster = cluster;
    this.version = cluster.version;
    this.others = others;
    this.mayPool = mayPool;
  }

  /** Returns undefined if these profiles cannot describe the job, so that the caller must call `widenedFor`. */
  kindOf(job: JobInfo, eligibleFor: (job: JobInfo) => readonly Candidate[]): PodKind | undefined {
    let kind = this.#kinds.get(job.podKind);
    if (kind !== undefined) return kind;
    if (Object.keys(job.requests.others).some((name) => !this.others.includes(name))) return undefined;
    kind = this.#newKind(this.#demandOf(job), eligibleFor(job));
    if (this.#kinds.size >= kindsMax) this.#kinds.clear();
    if (kind !== undefined) this.#kinds.set(job.podKind, kind);
    return kind;
  }

  /** Returns empty profiles that come closer to describing the job. */
  widenedFor(job: JobInfo): TimelineNodes {
    const others = [...new Set([...this.others, ...Object.keys(job.requests.others)])];
    return new TimelineNodes(this.#cluster, others, this.mayPool && this.#pool === undefined);
  }

  /** Returns the profiles that pods on these nodes use. Nodes that are gone are left out. */
  sharesOf(placement: Placement): readonly Share[] {
    const pool = this.#pool;
    if (pool !== undefined) {
      let podCount = 0;
      for (const part of placement) if (pool.nodes.has(part.node)) podCount += part.podCount;
      return [{ profile: pool.kind.bins[0]!.profile, podCount }];
    }
    const shares: Share[] = [];
    for (const { node: name, podCount } of placement) {
      const node = this.#cluster.snapshot().node(name);
      if (node !== undefined) shares.push({ profile: this.#profileOf(node), podCount });
    }
    return shares;
  }

  #newKind(demand: Amounts, eligible: readonly Candidate[]): PodKind | undefined {
    const room = eligible.reduce((sum, candidate) => sum + candidate.room, 0);
    if (!this.mayPool) {
      const { node: nodeNamed } = this.#cluster.snapshot();
      const bins = eligible.map(({ node, room: most }) => ({
        profile: this.#profileOf(nodeNamed(node.name)!),
        room: most,
        node,
      }));
      return { demand, bins, room };
    }
    const { kind, ...pool } = (this.#pool ??= {
      kind: { demand: [1], bins: [{ profile: new UsageProfile([room]), room, node: undefined }], room },
      demand: demand.join(),
      nodes: new Set(eligible.map(({ node }) => node.name)),
    });
    const hasSameNodes =
      eligible.length === pool.nodes.size && eligible.every(({ node }) => pool.nodes.has(node.name));
    return hasSameNodes && demand.join() === pool.demand ? kind : undefined;
  }

  #demandOf({ requests, size, podCount }: JobInfo): Amounts {
    const others = this.others.map((name) => amountNamed(requests.others, name));
    return [
      requests.milliCpu,
      requests.memoryBytes,
      Math.round((size.gpus * wholeGpuMilli) / podCount),
      ...others,
    ];
  }

  #profileOf(node: NodeView): UsageProfile {
    let profile = this.#profiles.get(node.name);
    if (profile !== undefined) return profile;
    const { allocatable, requested, gpus } = this.#cluster.withoutJobs(node);
    profile = new UsageProfile([
      allocatable.milliCpu - requested.milliCpu,
      allocatable.memoryBytes - requested.memoryBytes,
      totalMilliLeft(gpus),
      // An eligible node lacks a requested resource only if the filters ignore that resource.
      ...this.others.map(
        (name) => (amountNamed(allocatable.others, name) || Infinity) - amountNamed(requested.others, name),
      ),
    ]);
    this.#profiles.set(node.name, profile);
    return profile;
  }
}
