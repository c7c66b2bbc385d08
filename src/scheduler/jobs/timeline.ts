import { Heap } from '../../base/heap.ts';
import { describe, type CheckedPolicy } from './checked-policy.ts';
import type { JobCluster } from './job-cluster.ts';
import type { JobPlacer } from './job-placer.ts';
import type { JobInfo, Pass, Placement, Timeline } from './queue-policy.ts';
import { sharedTopologyOf, TimelineNodes, type Bin, type PodKind, type Share } from './timeline-nodes.ts';
import type { Amounts } from './usage-profile.ts';

/** The current pass, as the timeline needs it. */
export interface TimelinePass {
  readonly pass: Pass;
  readonly expectedEnd: ((job: JobInfo) => number) | undefined;
  readonly isStable: boolean;
  /** The jobs that ran at the beginning of the pass, and those that it has changed. */
  readonly running: Iterable<JobInfo>;
  readonly changed: Iterable<JobInfo>;
  /** Fails if the pass is over. */
  checkPass(action: string): void;
  /** Fails if the pass is over or the value is not one of its jobs. */
  checkJob(action: string, job: JobInfo): void;
}

/** Resources that a job holds for an interval. */
interface Claim {
  readonly startMillis: number;
  readonly durationMillis: number;
  readonly endMillis: number;
  readonly demand: Amounts;
  readonly shares: readonly Share[];
  /** Undefined for a reservation in the pool. */
  readonly placement: Placement | undefined;
}

/** The timeline of one policy. It lasts across passes, so that a pass pays only for what has changed. */
export class JobTimeline implements Timeline {
  readonly #cluster: JobCluster;
  readonly #policy: CheckedPolicy;
  readonly #placer: JobPlacer;
  #current!: TimelinePass;
  #nodes: TimelineNodes;
  readonly #runs = new Map<JobInfo, Claim>();
  /** In the order in which they were first made. */
  readonly #reservations = new Map<JobInfo, Claim>();
  /** The jobs that have started or stopped since `open`. */
  readonly #changed = new Set<JobInfo>();
  /** The expected ends of the runs, including outdated ones. Undefined unless they are stable. */
  #ends: Heap<{ readonly job: JobInfo; readonly endMillis: number }> | undefined;
  /** Whether reservations may lie in the past or overlap running jobs. */
  #needsRepair = false;
  /** Whether no reservation can move forward. */
  #isCompact = true;
  /** The job that `start` is starting, which records the run itself. */
  #starting: JobInfo | undefined;

  constructor(cluster: JobCluster, policy: CheckedPolicy, placer: JobPlacer) {
    this.#placer = placer;
    this.#cluster = cluster;
    this.#policy = policy;
    // A `place` hook distinguishes nodes, so they cannot be pooled.
    this.#nodes = new TimelineNodes(cluster, placer, [], !policy.placesJobs);
  }

  /** Brings the timeline up to date. */
  open(current: TimelinePass): this {
    this.#current = current;
    for (const [job, { startMillis }] of this.#reservations) {
      if (job.state !== 'pending') this.#free(this.#reservations, job);
      else if (startMillis < this.#nowMillis) this.#needsRepair = true;
    }
    const stale = this.#takeStaleJobs();
    for (const job of stale) if (job.state !== 'running') this.#free(this.#runs, job);
    if (this.#nodes.version !== this.#cluster.version)
      this.#rebuild(new TimelineNodes(this.#cluster, this.#placer, [], !this.#policy.placesJobs));
    for (const job of stale) {
      this.update(job);
      if (job.state === 'running') this.#ends?.push({ job, endMillis: this.#runs.get(job)!.endMillis });
    }
    return this;
  }

  /** Records that a job has started or stopped, for the next `open`. */
  markChanged(job: JobInfo): void {
    if (this.#runs.has(job) || (this.#ends !== undefined && job.state === 'running')) this.#changed.add(job);
    else this.#changed.delete(job);
  }

  /** Returns the jobs whose runs may differ from their claims. */
  #takeStaleJobs(): readonly JobInfo[] {
    const { isStable, running, changed } = this.#current;
    const ends = this.#ends;
    // Starting again when most of the ends are outdated bounds the heap.
    const isIncremental = isStable && ends !== undefined && ends.size <= 4 * this.#runs.size;
    if (isIncremental)
      while ((ends.peek()?.endMillis ?? Infinity) <= this.#nowMillis) this.#changed.add(ends.pop().job);
    else this.#ends = isStable ? new Heap((a, b) => a.endMillis < b.endMillis) : undefined;
    const stale = [...(isIncremental ? [] : running), ...this.#changed, ...changed];
    this.#changed.clear();
    return stale;
  }

  /** Records that a job has started or stopped, or that its expected end may have changed. */
  update(job: JobInfo): void {
    if (job === this.#starting) return;
    if (job.state !== 'running') return this.#free(this.#runs, job);
    const { expectedEnd } = this.#current;
    const endMillis: unknown =
      expectedEnd === undefined ? job.startMillis! + job.estimateMillis : expectedEnd(job);
    if (typeof endMillis !== 'number' || Number.isNaN(endMillis))
      return this.#policy.fail(
        `the expected end of job ${job.name} is ${describe(endMillis)}: expected a time or Infinity`,
      );
    const run = this.#runs.get(job);
    if (run?.endMillis === endMillis && run.placement === job.placement) return;
    this.#free(this.#runs, job);
    this.#free(this.#reservations, job);
    this.#addRun(job, endMillis);
    this.#needsRepair ||= this.#reservations.size > 0;
  }

  /** Returns a function that brings back the present reservations. */
  saveReservations(pass: Pass): () => void {
    // Until `open`, jobs that have started or ended still have theirs.
    const saved = [...this.#reservations].filter(
      ([job]) => job.state === 'pending' || this.#current.pass === pass,
    );
    return () => {
      for (const job of this.#reservations.keys()) this.#free(this.#reservations, job);
      // The profiles may have been rebuilt, so `#repair` finds the shares again.
      for (const [job, claim] of saved) this.#reservations.set(job, { ...claim, shares: [] });
      this.#needsRepair ||= saved.length > 0;
    };
  }

  earliestStart(job: JobInfo, durationMillis: number): number {
    const kind = this.#prepare('earliestStart', job, durationMillis);
    return this.#without(job, () => this.#earliest(job, kind, durationMillis, this.#nowMillis));
  }

  fits(job: JobInfo, durationMillis: number, startMillis = this.#nowMillis): boolean {
    const kind = this.#prepare('fits', job, durationMillis, startMillis);
    return this.#without(job, () => this.#claimAt(job, kind, durationMillis, startMillis)) !== undefined;
  }

  reserve(job: JobInfo, durationMillis: number, startMillis?: number): boolean {
    const kind = this.#prepare('reserve', job, durationMillis, startMillis);
    if (job.state === 'running')
      this.#policy.fail(`reserve needs a job that is not running, but job ${job.name} is`);
    const claim = this.#without(job, () =>
      this.#claimAt(
        job,
        kind,
        durationMillis,
        startMillis ?? this.#earliest(job, kind, durationMillis, this.#nowMillis),
      ),
    );
    if (claim === undefined) return false;
    if (startMillis !== undefined || this.#reservations.has(job)) this.#isCompact = false;
    this.#setReservation(job, claim);
    return true;
  }

  release(job: JobInfo): void {
    this.#current.checkJob('release', job);
    this.#free(this.#reservations, job);
  }

  reservedStart(job: JobInfo): number {
    this.#current.checkJob('reservedStart', job);
    this.#repair();
    return this.#reservations.get(job)?.startMillis ?? Infinity;
  }

  compress(): void {
    this.#current.checkPass('compress');
    this.#repair();
    if (this.#isCompact) return;
    this.#isCompact = true;
    for (const [job, { startMillis: latestMillis, durationMillis }] of this.#reservations) {
      if (latestMillis <= this.#nowMillis) continue;
      const kind = this.#kindOf(job);
      const claim = this.#without(job, () => {
        const startMillis = this.#earliest(job, kind, durationMillis, this.#nowMillis, latestMillis);
        return startMillis < latestMillis ? this.#claimAt(job, kind, durationMillis, startMillis) : undefined;
      });
      if (claim === undefined) continue;
      this.#setReservation(job, claim);
      this.#isCompact = false;
    }
  }

  start(job: JobInfo, durationMillis: number): boolean {
    const { demand, bins } = this.#prepare('start', job, durationMillis);
    const { pass } = this.#current;
    const endMillis = pass.nowMillis + durationMillis;
    const isAlone = this.#reservations.size === (this.#reservations.has(job) ? 1 : 0);
    let placement: Placement | undefined;
    if (!isAlone) {
      const offers = this.#without(job, () => offersOf(bins, pass.nowMillis, endMillis, demand));
      if (roomOf(offers) < job.podCount) return false;
      if (bins.length > 1) {
        const limits = new Map(offers.map(({ bin, room }) => [bin.node!.name, room]));
        placement = pass.findPlacement(job, ({ name }) => limits.get(name) ?? 0);
        if (placement === undefined) return false;
      }
    }
    this.#starting = job;
    const hasStarted = pass.start(job, placement);
    this.#starting = undefined;
    if (!hasStarted) return false;
    const reservation = this.#reservations.get(job);
    const wasCompact = this.#isCompact;
    this.#free(this.#reservations, job);
    const run = this.#addRun(job, endMillis);
    this.#isCompact = wasCompact && (reservation === undefined || covers(run, reservation));
    return true;
  }

  get #nowMillis(): number {
    return this.#current.pass.nowMillis;
  }

  /** Validates the arguments of a method, and makes the timeline consistent. */
  #prepare(action: string, job: JobInfo, durationMillis: number, startMillis = Infinity): PodKind {
    this.#current.checkJob(action, job);
    if (typeof durationMillis !== 'number' || !(durationMillis >= 0))
      this.#policy.fail(
        `invalid duration ${describe(durationMillis)} for ${action}: expected a number that is not negative`,
      );
    if (typeof startMillis !== 'number' || !(startMillis >= this.#nowMillis))
      this.#policy.fail(
        `invalid start ${describe(startMillis)} for ${action}: expected a time from ${this.#nowMillis} on`,
      );
    this.#kindOf(job);
    this.#repair();
    return this.#kindOf(job);
  }

  #kindOf(job: JobInfo): PodKind {
    for (;;) {
      const kind = this.#nodes.kindOf(job, this.#eligibleFor);
      if (kind !== undefined) return kind;
      this.#rebuild(this.#nodes.widenedFor(job));
    }
  }

  readonly #eligibleFor = (job: JobInfo): ReturnType<Pass['eligible']> => this.#current.pass.eligible(job);

  /** Moves all claims to new profiles. Reservations hold nothing until `#repair` has placed them again. */
  #rebuild(empty: TimelineNodes): void {
    const jobs = [...this.#runs.keys(), ...this.#reservations.keys()];
    let nodes = empty;
    for (;;) {
      const unknown = jobs.find((job) => nodes.kindOf(job, this.#eligibleFor) === undefined);
      if (unknown === undefined) break;
      nodes = nodes.widenedFor(unknown);
    }
    this.#nodes = nodes;
    for (const [job, { endMillis }] of this.#runs) this.#addRun(job, endMillis);
    for (const [job, claim] of this.#reservations) this.#reservations.set(job, { ...claim, shares: [] });
    this.#needsRepair = true;
    this.#isCompact = false;
  }

  /** Places the reservations again in the order of their starts. One that no longer fits moves to a later time. */
  #repair(): void {
    if (!this.#needsRepair) return;
    this.#needsRepair = false;
    this.#isCompact = false;
    const byStart = [...this.#reservations].toSorted(([, a], [, b]) => a.startMillis - b.startMillis);
    for (const [, claim] of byStart) apply(claim, -1);
    for (const [job, before] of byStart) {
      const { durationMillis } = before;
      const kind = this.#kindOf(job);
      const fromMillis = Math.max(this.#nowMillis, before.startMillis);
      const claim =
        this.#claimOn(before.placement, kind, durationMillis, fromMillis) ??
        this.#claimAt(job, kind, durationMillis, this.#earliest(job, kind, durationMillis, fromMillis));
      if (claim === undefined) {
        this.#reservations.delete(job);
        continue;
      }
      this.#reservations.set(job, claim);
      apply(claim, 1);
    }
  }

  /** Returns the earliest start from `fromMillis`, or `limitMillis` if that is earlier. */
  #earliest(
    job: JobInfo,
    kind: PodKind,
    durationMillis: number,
    fromMillis: number,
    limitMillis = Infinity,
  ): number {
    const { podCount } = job;
    const { bins, demand } = kind;
    if (kind.room < podCount) return limitMillis;
    if ((bins.length === 1 || podCount === 1) && kind.packed === undefined && !this.#policy.placesJobs) {
      let bestMillis = limitMillis;
      for (const bin of bins)
        if (opensAt(bin, demand) < bestMillis)
          bestMillis = bin.profile.firstFit(fromMillis, durationMillis, demand, podCount, bestMillis);
      return bestMillis;
    }
    // Until `gains[i]`, bin i offers at most `rooms[i]` pods, or too few for the job to fit at all.
    const rooms = bins.map(() => 0);
    const gains = bins.map((bin) => Math.max(fromMillis, opensAt(bin, demand)));
    let total = 0;
    const refresh = (i: number, atMillis: number): void => {
      const bin = bins[i]!;
      total -= rooms[i]!;
      rooms[i] = roomIn(bin, atMillis, atMillis + durationMillis, demand);
      total += rooms[i];
      const wanted = Math.max(rooms[i] + 1, podCount - (kind.room - bin.room));
      gains[i] =
        wanted > bin.room
          ? Infinity
          : bin.profile.firstFit(
              atMillis,
              durationMillis,
              bin.packed ?? demand,
              bin.packed ? 1 : wanted,
              limitMillis,
            );
    };
    for (let atMillis = leastOf(gains); atMillis < limitMillis; atMillis = leastOf(gains)) {
      for (let i = 0; i < bins.length; i++) if (gains[i]! <= atMillis) refresh(i, atMillis);
      if (total < podCount) continue;
      if (this.#claimAt(job, kind, durationMillis, atMillis) !== undefined) return atMillis;
      for (let i = 0; i < bins.length; i++) refresh(i, atMillis);
    }
    return limitMillis;
  }

  /** Selects nodes for an interval. It prefers those with the least room now, which leaves the others to backfill. */
  #claimAt(job: JobInfo, kind: PodKind, durationMillis: number, startMillis: number): Claim | undefined {
    if (startMillis === Infinity) return undefined;
    const { bins, demand } = kind;
    const endMillis = startMillis + durationMillis;
    let offers = offersOf(bins, startMillis, endMillis, demand);
    const label = sharedTopologyOf(job);
    if (label !== undefined) {
      const domains = [...Map.groupBy(offers, ({ bin }) => bin.node!.labels[label])];
      offers = domains.find(([domain, own]) => domain && roomOf(own) >= job.podCount)?.[1] ?? [];
    }
    if (roomOf(offers) < job.podCount) return undefined;
    const { profile, node: first } = bins[0]!;
    if (first === undefined) {
      const shares = [{ profile, podCount: job.podCount }];
      return { startMillis, durationMillis, endMillis, demand, shares, placement: undefined };
    }
    let placement: Placement | undefined;
    if (this.#policy.placesJobs) {
      const candidates = offers.map(({ bin, room }) => ({ node: bin.node!, room }));
      placement = this.#policy.place(job, candidates);
    } else {
      let left = job.podCount;
      placement = offers
        .map(({ bin, room }) => ({
          bin,
          room,
          roomNow: roomIn(bin, this.#nowMillis, this.#nowMillis, demand),
        }))
        .toSorted((a, b) => a.roomNow - b.roomNow)
        .flatMap(({ bin, room }) => {
          const podCount = Math.min(left, room);
          left -= podCount;
          return podCount === 0 ? [] : { node: bin.node!.name, podCount };
        });
    }
    return (
      placement && {
        startMillis,
        durationMillis,
        endMillis,
        demand,
        shares: this.#nodes.sharesOf(placement, kind.packed),
        placement,
      }
    );
  }

  /** Returns a claim on the given nodes, if they are still eligible and free. */
  #claimOn(
    placement: Placement | undefined,
    { bins, demand, packed }: PodKind,
    durationMillis: number,
    startMillis: number,
  ): Claim | undefined {
    const endMillis = startMillis + durationMillis;
    const isFree = ({ node, podCount }: Placement[number]): boolean => {
      const bin = bins.find((each) => each.node?.name === node);
      return bin !== undefined && roomIn(bin, startMillis, endMillis, demand) >= podCount;
    };
    if (placement?.every(isFree) !== true) return undefined;
    return {
      startMillis,
      durationMillis,
      endMillis,
      demand,
      shares: this.#nodes.sharesOf(placement, packed),
      placement,
    };
  }

  /** Runs `compute` as if the job had no reservation. */
  #without<T>(job: JobInfo, compute: () => T): T {
    const own = this.#reservations.get(job);
    if (own === undefined) return compute();
    apply(own, -1);
    const result = compute();
    apply(own, 1);
    return result;
  }

  #setReservation(job: JobInfo, claim: Claim): void {
    const before = this.#reservations.get(job);
    if (before !== undefined) apply(before, -1);
    this.#reservations.set(job, claim);
    apply(claim, 1);
  }

  #addRun(job: JobInfo, endMillis: number): Claim {
    const { demand } = this.#kindOf(job);
    const { placement } = job;
    // All runs begin at the same time, which saves the profiles a step for each.
    const claim = {
      startMillis: -Infinity,
      durationMillis: Infinity,
      endMillis,
      demand,
      shares: this.#nodes.sharesOfRun(job),
      placement,
    };
    this.#runs.set(job, claim);
    apply(claim, 1);
    return claim;
  }

  #free(claims: Map<JobInfo, Claim>, job: JobInfo): void {
    const claim = claims.get(job);
    if (claim === undefined) return;
    claims.delete(job);
    apply(claim, -1);
    if (claim.endMillis > this.#nowMillis) this.#isCompact = false;
  }
}

function apply({ startMillis, endMillis, demand, shares }: Claim, sign: 1 | -1): void {
  for (const { profile, podCount, packed } of shares)
    profile.add(startMillis, endMillis, packed ?? demand, packed ? sign : sign * podCount);
}

/** Reports whether the run holds all that the reservation held, so that its start has freed nothing. */
function covers(run: Claim, reservation: Claim): boolean {
  const isHeld = (share: Share): boolean =>
    run.shares.some(({ profile, podCount }) => profile === share.profile && podCount >= share.podCount);
  return run.endMillis >= reservation.endMillis && reservation.shares.every(isHeld);
}

function roomIn(
  { profile, room, packed }: Bin,
  startMillis: number,
  endMillis: number,
  demand: Amounts,
): number {
  if (packed !== undefined) return profile.room(startMillis, endMillis, packed) >= 1 ? room : 0;
  return Math.min(room, profile.room(startMillis, endMillis, demand));
}

function opensAt(bin: Bin, demand: Amounts): number {
  if (bin.version !== bin.profile.version) {
    bin.version = bin.profile.version;
    bin.opensAtMillis = bin.profile.firstFit(-Infinity, 0, bin.packed ?? demand, 1);
  }
  return bin.opensAtMillis;
}

interface Offer {
  readonly bin: Bin;
  readonly room: number;
}

/** Returns the bins that have room during the whole interval. */
function offersOf(
  bins: readonly Bin[],
  startMillis: number,
  endMillis: number,
  demand: Amounts,
): readonly Offer[] {
  const offers: Offer[] = [];
  for (const bin of bins) {
    const room = opensAt(bin, demand) > startMillis ? 0 : roomIn(bin, startMillis, endMillis, demand);
    if (room > 0) offers.push({ bin, room });
  }
  return offers;
}

function roomOf(offers: readonly Offer[]): number {
  return offers.reduce((sum, { room }) => sum + room, 0);
}

function leastOf(numbers: readonly number[]): number {
  let least = Infinity;
  for (let i = 0; i < numbers.length; i++) if (numbers[i]! < least) least = numbers[i]!;
  return least;
}
