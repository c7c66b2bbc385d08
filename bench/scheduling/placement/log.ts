import { equalItems } from '../../../src/base/lists.ts';
import { gpuCountOf, wholeGpuMilli } from '../../../src/scheduler/state/gpus.ts';
import { runsOf, type JobRecord } from '../replay/metrics.ts';
import type { NodeShare } from '../replay/utilization.ts';
import type { MeteredNode, PodGroup } from './meter.ts';
import type { NodeResult, PodPlacement, RunPlacements } from './placement-types.ts';

type PodSize = Pick<PodPlacement, 'cpus' | 'memoryBytes' | 'gpus'>;

/**
 * The nodes of every run of every job. A run takes a few bytes, because a trace may have millions of wide jobs. It is
 * stored as varints: the offset of the job's previous run, four numbers for each range of nodes, and a zero. A range
 * with GPUs also has their number and indexes.
 */
export class PlacementLog {
  /** Marks the nodes that have had a job. */
  readonly usedSlots: boolean[] = [];
  readonly #nodes: readonly MeteredNode[];
  readonly #jobs: readonly JobRecord[];
  /** The offset of each job's last run, or 0. */
  #lastRuns: Uint32Array;
  readonly #sizes: PodSize[] = [];
  readonly #sizeIndexes = new Map<unknown, number>();
  #bytes = new Uint8Array(1024);
  #length = 1;

  /** The caller adds to `nodes`, by slot, and to `jobs` during the run. */
  constructor(nodes: readonly MeteredNode[], jobs: readonly JobRecord[], jobCount: number) {
    this.#nodes = nodes;
    this.#jobs = jobs;
    this.#lastRuns = new Uint32Array(jobCount);
  }

  addRun(index: number, groups: readonly PodGroup[], shares: readonly NodeShare[]): void {
    if (index >= this.#lastRuns.length) {
      const larger = new Uint32Array(2 * index + 1);
      larger.set(this.#lastRuns);
      this.#lastRuns = larger;
    }
    const previous = this.#lastRuns[index]!;
    this.#lastRuns[index] = this.#length;
    this.#write(previous);
    for (const { node } of groups) this.usedSlots[node.slot] = true;
    for (let first = 0, end = 1; first < groups.length; first = end++) {
      const { devices } = shares[first]!;
      while (
        end < groups.length &&
        continues(groups[end - 1]!, groups[end]!) &&
        equalItems(devices, shares[end]!.devices)
      )
        end++;
      const group = groups[first]!;
      this.#write(end - first);
      this.#write(group.node.slot);
      this.#write(group.podCount);
      const sizeIndex = this.#sizeIndexOf(group, shares[first]!);
      this.#write(sizeIndex);
      if (this.#sizes[sizeIndex]!.gpus === 0) continue;
      this.#write(devices.length);
      for (const device of devices) this.#write(device);
    }
    this.#write(0);
  }

  /** Returns the placements of each run of a job that has ended, with one for each node. */
  readRuns(index: number): PodPlacement[][] {
    const job = this.#jobs[index]!;
    let offset = this.#lastRuns[index]!;
    const read = (): number => {
      const byte = this.#bytes[offset++]!;
      return byte < 128 ? byte : byte - 128 + 128 * read();
    };
    const runs: PodPlacement[][] = [];
    for (const { startMillis, endMillis } of runsOf(job).toReversed()) {
      const previous = read();
      const bySlot = new Map<number, PodPlacement>();
      for (let nodeCount = read(); nodeCount > 0; nodeCount = read()) {
        const [first, podCount, size] = [read(), read(), this.#sizes[read()]!];
        const devices = size.gpus > 0 ? Array.from({ length: read() }, read) : [];
        for (let slot = first; slot < first + nodeCount; slot++) {
          const others = bySlot.get(slot);
          bySlot.set(slot, {
            job: job.name,
            node: this.#nodes[slot]!.name,
            startMillis,
            endMillis,
            podCount: podCount + (others?.podCount ?? 0),
            cpus: podCount * size.cpus + (others?.cpus ?? 0),
            memoryBytes: podCount * size.memoryBytes + (others?.memoryBytes ?? 0),
            gpus: podCount * size.gpus + (others?.gpus ?? 0),
            devices: others?.devices.concat(devices) ?? devices,
          });
        }
      }
      runs.push([...bySlot.values()]);
      offset = previous;
    }
    return runs.toReversed();
  }

  listNodes(): NodeResult[] {
    return this.#nodes.map(({ name, labels, zone, rack, allocatable }) => ({
      name,
      cpus: allocatable.milliCpu / 1000,
      memoryBytes: allocatable.memoryBytes,
      gpus: gpuCountOf(allocatable),
      zone: zone ?? null,
      rack: rack ?? null,
      labels: { ...labels },
    }));
  }

  /** Returns the result with the public form of the log. Its placements are decoded only if they are read. */
  attachTo<T extends object>(result: T): T & RunPlacements {
    let decoded: RunPlacements['placements'] | undefined;
    const decode = (): PodPlacement[][] => this.#jobs.map((_, index) => this.readRuns(index).flat());
    return {
      ...result,
      nodes: Object.fromEntries(this.listNodes().map((node) => [node.name, node])),
      get placements() {
        return (decoded ??= decode());
      },
    };
  }

  #sizeIndexOf({ shape, requests }: PodGroup, share: NodeShare): number {
    const { milliCpu, memoryBytes } = requests;
    const { gpu } = shape;
    const gpus =
      gpu === undefined ? 0 : (gpu.count * (share.requests?.gpuMilli ?? gpu.milli)) / wholeGpuMilli;
    const key = requests === shape.requests ? shape : `${milliCpu} ${memoryBytes} ${gpus}`;
    return this.#sizeIndexes.getOrInsertComputed(
      key,
      () => this.#sizes.push({ cpus: milliCpu / 1000, memoryBytes, gpus }) - 1,
    );
  }

  #write(value: number): void {
    if (this.#length === this.#bytes.length) {
      const larger = new Uint8Array(2 * this.#length);
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    this.#bytes[this.#length++] = value < 128 ? value : 128 + (value % 128);
    if (value >= 128) this.#write(value >>> 7);
  }
}

function continues(group: PodGroup, next: PodGroup): boolean {
  return (
    next.node.slot === group.node.slot + 1 &&
    next.podCount === group.podCount &&
    next.requests === group.requests
  );
}
