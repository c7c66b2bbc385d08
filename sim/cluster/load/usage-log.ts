/**
 * Records the use of each resource against its capacity, for reports, the chain and the viewer.
 *
 * Invariants:
 * - A resource has at most `pointsMax` points. When they run out, neighbours are merged into the fuller of the two.
 * - Of several records of one resource in an interval, such as those of a workload's pods, the fullest counts.
 */

export interface UsagePoint {
  readonly use: number;
  readonly capacity: number;
}

export interface Resource {
  /** What has the resource, such as `Node agent-1` or `Deployment default/web`. */
  readonly subject: string;
  /** Such as `CPU`, `workers` or the name of a counter. */
  readonly resource: string;
  readonly unit: 'cpus' | 'bytes' | 'count';
}

export interface ResourceReport extends Resource {
  readonly intervalMillis: number;
  /** From time 0. A point is null if the resource did not exist. */
  readonly points: readonly (UsagePoint | null)[];
  /** The periods in which it was used up. */
  readonly saturated: readonly { readonly fromMillis: number; readonly untilMillis: number }[];
}

/** How often the resources are recorded. Rates and the growth of a use are stated per second. */
export const sampleMillis = 1000;
const pointsMax = 240;
const resourcesMax = 500;
const periodsMax = 20;
/** An average over a second does not quite reach the capacity, although requests wait all the time. */
const saturatedShare = 0.97;
/**
 * Periods of saturation that are at most this far apart are one, so that a short dip does not split a period.
 */
const gapMillisMax = 3 * sampleMillis;

interface Series extends Resource {
  intervalMillis: number;
  points: (UsagePoint | null)[];
  readonly saturated: { readonly fromMillis: number; untilMillis: number }[];
}

export class UsageLog {
  readonly #series = new Map<string, Series>();

  /** `point` describes the time of `sampleMillis` that ends now. By default, a resource is saturated if it is nearly used up. */
  record(
    nowMillis: number,
    resource: Resource,
    point: UsagePoint,
    isSaturated = point.use > 0 && point.use >= saturatedShare * point.capacity,
  ): void {
    const key = `${resource.subject} ${resource.resource}`;
    let series = this.#series.get(key);
    if (series === undefined && this.#series.size >= resourcesMax * (isSaturated ? 2 : 1)) return;
    series ??= { ...resource, intervalMillis: sampleMillis, points: [], saturated: [] };
    this.#series.set(key, series);
    const fromMillis = Math.max(0, nowMillis - sampleMillis);
    while (fromMillis >= series.intervalMillis * pointsMax) {
      const { points } = series;
      series.points = Array.from({ length: Math.ceil(points.length / 2) }, (_, i) =>
        fuller(points[2 * i], points[2 * i + 1]),
      );
      series.intervalMillis *= 2;
    }
    const index = Math.floor(fromMillis / series.intervalMillis);
    while (series.points.length < index) series.points.push(null);
    series.points[index] = fuller(series.points[index], point);
    if (!isSaturated) return;
    const last = series.saturated.at(-1);
    const continues =
      last !== undefined &&
      (fromMillis - last.untilMillis <= gapMillisMax || series.saturated.length >= periodsMax);
    if (continues) last.untilMillis = Math.max(last.untilMillis, nowMillis);
    else series.saturated.push({ fromMillis, untilMillis: nowMillis });
  }

  /** Memory is used up only once it is exceeded. That ends a process, so it counts for the time after the kill. */
  recordMemory(nowMillis: number, subject: string, resource: string, use: number, capacity: number): void {
    const atMillis = use > capacity ? nowMillis + sampleMillis : nowMillis;
    this.record(atMillis, { subject, resource, unit: 'bytes' }, { use, capacity }, use > capacity);
  }

  reports(): readonly ResourceReport[] {
    return [...this.#series.values()].map((one) => ({
      ...one,
      points: [...one.points],
      saturated: one.saturated.map((period) => ({ ...period })),
    }));
  }
}

function fuller(a: UsagePoint | null = null, b: UsagePoint | null = null): UsagePoint | null {
  return a === null || (b !== null && b.use * a.capacity > a.use * b.capacity) ? b : a;
}

/** Describes a resource that is used up, such as "CPU limit used up (capacity: 0.5)". */
export function saturationText({ resource, unit, points }: ResourceReport): string {
  const { capacity } = points.reduce(fuller, null)!;
  return `${resource} used up (capacity: ${amountText(capacity, unit)})`;
}

export function amountText(amount: number, unit: Resource['unit']): string {
  return unit === 'bytes' ? `${Math.round(amount / 2 ** 20)} MiB` : `${Number(amount.toFixed(3))}`;
}
