import { appended, sum } from '../../../base/lists.ts';

/** One measurement of a job's throughput. */
interface Point {
  readonly podCount: number;
  /** Undefined if the point applies to any number of nodes. */
  readonly nodeCount: number | undefined;
  /** The result of `layoutKey`, or undefined if the point applies to any layout. */
  readonly layout: string | undefined;
  readonly throughput: number;
}

const entriesMax = 10_000;
const entrySyntax =
  /^(?:([\w.-]+):)?([1-9]\d{0,5}(?:\+[1-9]\d{0,5}){0,63})(?:@([1-9]\d{0,5}))?=([\d.e+-]+)$/i;

/** The text of a profile is invalid. The message is for the user. */
export class ThroughputError extends Error {
  override readonly name = 'ThroughputError';
}

/**
 * The work per second of a job, by GPU model, number of pods and layout. Traces and annotations write it as entries
 * such as `4=300` (4 pods), `8@2=500` (8 pods on 2 nodes), `3+1=250` (pods per node) and `A100:4=700`.
 */
export class ThroughputProfile {
  readonly text: string;
  /** By GPU model, in the order of the text, and then by the number of pods. The model '' stands for all others. */
  readonly #points = new Map<string, Map<number, Point[]>>();

  /** @throws ThroughputError */
  constructor(text: string) {
    const entries = text.trim().split(/\s+/);
    if (entries.length > entriesMax)
      throw new ThroughputError(`the throughput has more than ${entriesMax} entries`);
    this.text = entries.join(' ');
    for (const entry of entries) this.#add(entry);
  }

  /** The GPU models that have entries. It includes '' if some entries name no model. */
  get gpuModels(): readonly string[] {
    return [...this.#points.keys()];
  }

  /** Returns the throughput that counts as speed 1: on the fewest nodes, without a model or on the first one. */
  reference(podCount: number): number {
    return interpolate(this.#points.get('') ?? this.#points.values().next().value!, [podCount]);
  }

  /** Returns the throughput with these pods per node. A model without entries is as fast as the slowest. */
  on(gpuModel: string, podsPerNode: readonly number[]): number {
    const points = this.#points.get(gpuModel) ?? this.#points.get('');
    if (points !== undefined) return interpolate(points, podsPerNode);
    return Math.min(...Array.from(this.#points.values(), (each) => interpolate(each, podsPerNode)));
  }

  #add(entry: string): void {
    const invalid = (problem: string): Error =>
      new ThroughputError(`the throughput entry ${JSON.stringify(entry.slice(0, 60))} ${problem}`);
    const [, model = '', pods, nodes, value] = entrySyntax.exec(entry) ?? [];
    if (pods === undefined || (pods.includes('+') && nodes !== undefined))
      throw invalid('is not of the form 4=300, 8@2=500, 3+1=250 or A100:4=700');
    const counts = pods.split('+').map(Number);
    const point: Point = {
      podCount: sum(counts),
      nodeCount: counts.length > 1 ? counts.length : nodes === undefined ? undefined : Number(nodes),
      layout: counts.length > 1 ? layoutKey(counts) : undefined,
      throughput: Number(value),
    };
    if (!(point.throughput > 0 && point.throughput < Infinity)) throw invalid('is not a positive number');
    if ((point.nodeCount ?? 1) > point.podCount) throw invalid('has more nodes than pods');
    const bySize = this.#points.get(model) ?? new Map<number, Point[]>();
    const others = bySize.get(point.podCount);
    if (others?.some(({ nodeCount, layout }) => nodeCount === point.nodeCount && layout === point.layout))
      throw invalid('repeats an earlier one');
    this.#points.set(model, bySize.set(point.podCount, appended(others, point)));
  }
}

/** Returns the rotation that sorts first, because the nodes of an all-reduce form a ring. */
export function layoutKey(podsPerNode: readonly number[]): string {
  return podsPerNode
    .map((_, i) => [...podsPerNode.slice(i), ...podsPerNode.slice(0, i)].join('+'))
    .reduce((a, b) => (b < a ? b : a));
}

/** Interpolates linearly between the nearest sizes. No pods do no work, and pods beyond the largest size add none. */
function interpolate(bySize: ReadonlyMap<number, readonly Point[]>, podsPerNode: readonly number[]): number {
  const podCount = sum(podsPerNode);
  const at = (size: number): number => (size === 0 ? 0 : closest(bySize.get(size)!, podsPerNode));
  if (bySize.has(podCount)) return at(podCount);
  let [below, above] = [0, Infinity];
  for (const size of bySize.keys()) {
    if (size < podCount) below = Math.max(below, size);
    else above = Math.min(above, size);
  }
  if (above === Infinity) return at(below);
  return at(below) + ((at(above) - at(below)) * (podCount - below)) / (above - below);
}

/** Returns the mean throughput of the points of one size that describe the layout best. */
function closest(points: readonly Point[], podsPerNode: readonly number[]): number {
  let key: string | undefined;
  const distances = points.map(({ nodeCount, layout }) => {
    if (nodeCount === undefined) return 3;
    if (nodeCount !== podsPerNode.length) return 3 + Math.abs(nodeCount - podsPerNode.length);
    if (layout === undefined) return 1;
    return layout === (key ??= layoutKey(podsPerNode)) ? 0 : 2;
  });
  const least = Math.min(...distances);
  const best = points.filter((_, i) => distances[i] === least);
  return sum(best.map(({ throughput }) => throughput)) / best.length;
}
