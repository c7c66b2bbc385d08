/**
 * The use of resources by one container whose behaviour states any: its threads on the node's processor, its
 * workers and its holdings. The container's model and the requests share it.
 *
 * Invariants:
 * - `configure`, `probe`, `stop` and `lostMillis` enter the agenda themselves. The caller of `holdFor` or
 *   `sample` must be on it.
 * - `stop` records a last sample before it gives anything back, so the use that ended a container is
 *   reported.
 */

import type { ContainerResources } from '../../../src/kubelet/runtime/runtime.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { HostDisk } from '../../engine/disk/host-disk.ts';
import { objectLabel } from '../cluster-state.ts';
import type { Agenda } from '../traffic/agenda.ts';
import { overloaded, type RequestFailure } from '../traffic/request-failures.ts';
import { Claim, type Bottleneck } from './capacity.ts';
import { diskBottleneck, isSlow, requestMillis } from './claim-disk.ts';
import type { Holdings } from './holdings.ts';
import { CpuGroup, type CpuBranch, type Processor } from './processor.ts';
import { planServe, probeCpuMillis, type Serve } from './serve.ts';
import { sampleMillis, type UsageLog } from './usage-log.ts';
import { WorkerPool, type Hold } from './worker-pool.ts';

/** The period to which a CPU quota refers. */
export const quotaPeriodMicros = 100_000;
/** The kernel's least weight, which a container without a request has. */
const sharesMin = 2;
const fewer = 'add replicas, or reduce the load with fewer retries or a shorter queue';

export interface LoadPlace {
  readonly agenda: Agenda;
  readonly processor: Processor;
  readonly podCgroup: CpuBranch;
  readonly random: RandomStream;
  readonly node: string;
  readonly disk: HostDisk;
  readonly claim: string | undefined;
  /** The object that manages the container's pod. */
  readonly workload: ApiObject;
  /** The names of the Services that it calls. */
  readonly dependencies: readonly string[];
}

export class ContainerLoad {
  /** Undefined if its requests are free. */
  readonly pool: WorkerPool | undefined;
  /** Undefined if it takes from no capacity, and its requests have no memory. */
  readonly holdings: Holdings | undefined;
  readonly place: LoadPlace;
  /** The CPUs that it used in the last sample, and the share of their time for which its threads ran. */
  recent = { cpus: 0, speed: 1 };
  memoryLimit = Infinity;
  readonly #cpu: CpuGroup;
  #limit = Infinity;
  #sampled = { usedMillis: 0, lostMillis: 0 };
  /** The failures of the present sample by their symptom, because thousands of requests share them. */
  readonly #failures = new Map<string, RequestFailure>();

  constructor(place: LoadPlace, serve: Serve | undefined, holdings: Holdings | undefined) {
    this.holdings = holdings;
    this.place = place;
    this.#cpu = new CpuGroup(place.processor, place.podCgroup);
    this.pool = serve && new WorkerPool(planServe(serve), this.#cpu, place.agenda, place.random);
  }

  /** The share of one CPU that each of its threads has now. */
  get speed(): number {
    return this.#cpu.speed;
  }

  /** The time that a thread of the container has lost for want of CPU, since its start. */
  get lostMillis(): number {
    let millis = 0;
    this.place.agenda.run(() => (millis = this.#cpu.totals().lostMillis));
    return millis;
  }

  /** `background` is the CPUs that it wants apart from requests. */
  configure(
    { cpuShares = sharesMin, cpuQuotaMicros = Infinity, memoryLimitBytes = Infinity }: ContainerResources,
    background: number,
  ): void {
    this.memoryLimit = memoryLimitBytes;
    this.#limit = cpuQuotaMicros / quotaPeriodMicros;
    this.place.agenda.run(() => this.#cpu.configure({ weight: cpuShares, limit: this.#limit, background }));
  }

  /** Returns what a request that has just arrived takes from capacities, and its wait for the disk under a claim. */
  holdFor(fail: (failure: RequestFailure) => void): Hold | undefined {
    const { holdings, pool, place } = this;
    if (holdings === undefined && place.claim === undefined) return undefined;
    holdings?.arrived(Math.min(pool!.busy + pool!.waiting + 1, pool!.plan.workers + pool!.plan.queue));
    let claim: Claim | undefined;
    const acquire = (work: () => void): void => {
      claim = new Claim(holdings?.needs ?? [], (lacking) => {
        const { agenda, disk } = place;
        if (lacking !== undefined)
          return void agenda.after(0, () => fail(this.failure('failed requests', lacking.options)));
        holdings?.served();
        const millis = place.claim === undefined ? 0 : requestMillis(disk, agenda.now);
        return millis === 0 ? work() : void agenda.after(millis, work);
      });
      claim.advance();
    };
    return { acquire, release: () => claim?.release() };
  }

  /** Resolves with whether a probe got a worker, when it has had its turn. */
  probe(): Promise<boolean> {
    const { pool } = this;
    return new Promise((resolve) =>
      this.place.agenda.run(() => {
        const request = {
          cpuMillisMax: probeCpuMillis,
          isAbandoned: () => false,
          proceed: () => {
            pool!.release(request);
            resolve(true);
          },
          reset: () => resolve(false),
        };
        if (pool?.accept(request) !== true) resolve(pool === undefined);
      }),
    );
  }

  /** `memoryBytes` is the use that ended the container, or 0. */
  stop(log: UsageLog, memoryBytes: number): void {
    this.place.agenda.run(() => {
      this.#sampleAmounts(log, this.place.agenda.now + sampleMillis, memoryBytes);
      this.#cpu.stop();
      this.pool?.stop();
      this.holdings?.stop();
    });
  }

  /** Must be called on the agenda, every `sampleMillis`. */
  sample(log: UsageLog, memoryBytes: number): void {
    const [totals, { pool }] = [this.#cpu.totals(), this];
    const cpus = (totals.usedMillis - this.#sampled.usedMillis) / sampleMillis;
    this.recent = { cpus, speed: 1 - (totals.lostMillis - this.#sampled.lostMillis) / sampleMillis };
    this.#sampled = totals;
    this.#failures.clear();
    const { now } = this.place.agenda;
    const subject = objectLabel(this.place.workload);
    if (this.#limit < Infinity)
      log.record(now, { subject, resource: 'CPU limit', unit: 'cpus' }, { use: cpus, capacity: this.#limit });
    this.#sampleAmounts(log, now, memoryBytes);
    if (pool === undefined) return;
    // A busy worker is normal, so only requests that wait for one count as saturation.
    const { workers, queue } = pool.plan;
    const hasRejected = pool.rejected > 0;
    pool.rejected = 0;
    log.record(
      now,
      { subject, resource: 'workers', unit: 'count' },
      { use: pool.busy, capacity: workers },
      hasRejected || pool.waiting > workers,
    );
    if (queue > 0)
      log.record(
        now,
        { subject, resource: 'queue', unit: 'count' },
        { use: pool.waiting, capacity: queue },
        hasRejected,
      );
  }

  /** The chain reports an OOM kill by itself, so the memory limit does not count as saturated. */
  #sampleAmounts(log: UsageLog, nowMillis: number, use: number): void {
    const { pool, place } = this;
    this.holdings?.sample(log, nowMillis, pool === undefined ? 0 : pool.busy + pool.waiting);
    const resource = {
      subject: objectLabel(place.workload),
      resource: 'memory limit',
      unit: 'bytes',
    } as const;
    if (this.memoryLimit < Infinity)
      log.record(nowMillis, resource, { use, capacity: this.memoryLimit }, false);
  }

  /** Returns the resource that holds the container's requests back, as a clause, with a remedy. */
  bottleneck(): Bottleneck {
    const { agenda, disk, claim, dependencies } = this.place;
    if (claim !== undefined && isSlow(disk, agenda.now)) return diskBottleneck(claim, 'was slow');
    const [awaited] = this.holdings?.needs.find(([{ waiting }]) => waiting.size > 0) ?? [];
    const { busy, plan } = this.pool!;
    const { jobCount } = this.#cpu;
    const isComputing = 2 * jobCount >= busy - (awaited?.waiting.size ?? 0);
    const shortage = isComputing && (awaited === undefined || jobCount > 0) ? this.#cpuShortage() : undefined;
    if (awaited !== undefined) {
      const { clause, remedy } = awaited.options;
      // Requests that lack CPU keep their counters for longer, so a larger counter would not help.
      return shortage ? { ...shortage, clause: `${clause} while ${shortage.clause}` } : { clause, remedy };
    }
    if (shortage !== undefined) return shortage;
    if (busy < plan.workers) return { clause: 'a request takes that long', remedy: 'raise the timeout' };
    const workers = plan.workers === 1 ? 'its only worker was' : `all its ${plan.workers} workers were`;
    if (isComputing || dependencies.length === 0)
      return { clause: `${workers} busy`, remedy: `add workers, ${fewer}` };
    return {
      clause: `${workers} waiting for ${dependencies.join(' or ')}`,
      remedy: 'shorten the timeouts of its calls, or add workers',
    };
  }

  #cpuShortage(): Bottleneck | undefined {
    const { processor, podCgroup, node } = this.place;
    if (this.#cpu.isThrottled)
      return {
        clause: `it was throttled at its CPU limit of ${this.#limit}`,
        remedy: `raise the limit, ${fewer}`,
      };
    if (podCgroup.isSaturated && this.#cpu.speed < 1)
      return {
        clause: `it was throttled at its pod's CPU limit of ${podCgroup.limit}`,
        remedy: `raise the pod's limit, ${fewer}`,
      };
    if (!processor.isSaturated || this.#cpu.speed >= 1) return undefined;
    return {
      clause: `the CPUs of ${node} were used up`,
      remedy: 'raise its CPU request, limit its neighbours, or add nodes',
    };
  }

  /** `symptom` is what the container did with a request, as a predicate. */
  failure(symptom: string, reason?: Bottleneck): RequestFailure {
    const key = reason?.clause ?? symptom;
    return this.#failures.getOrInsertComputed(key, () =>
      overloaded(this.place.workload, symptom, reason ?? this.bottleneck()),
    );
  }
}
