import type { NodePoints, Point } from './kubelet-metrics.ts';

/** The resource usage during the window that ends at `atMillis`. */
export interface Usage {
  readonly atMillis: number;
  readonly windowMillis: number;
  /** The average number of cores used. */
  readonly cpuCores: number;
  /** The working set at the end of the window. */
  readonly memoryBytes: number;
}

/** The longest window. Older samples do not reflect current usage. */
export const windowMillisMax = 60_000;
/** The shortest window that gives a meaningful rate. */
const windowMillisMin = 500;

/** The latest sample, and an earlier one if there is one to compare it with. */
export interface Series {
  readonly last: Point;
  readonly earlier?: Point;
}

export interface NodeSeries {
  readonly node: Series | undefined;
  /** Keyed by `NAMESPACE/POD`, then by container name. */
  readonly pods: ReadonlyMap<string, ReadonlyMap<string, Series>>;
}

/** Adds a new scrape to a node's series. Containers that are missing from the scrape are dropped. */
export function updateNodeSeries(known: NodeSeries | undefined, { node, pods }: NodePoints): NodeSeries {
  return {
    node: node && updateSeries(known?.node, node),
    pods: new Map(
      Array.from(pods, ([pod, containers]) => {
        const before = known?.pods.get(pod);
        const next = Array.from(
          containers,
          ([name, point]) => [name, updateSeries(before?.get(name), point)] as const,
        );
        return [pod, new Map(next)];
      }),
    ),
  };
}

function updateSeries(series: Series | undefined, last: Point): Series {
  const { startedAtMillis = -Infinity } = last;
  const isSameIncarnation =
    series !== undefined &&
    series.last.cpuSeconds <= last.cpuSeconds &&
    startedAtMillis < series.last.atMillis;
  if (isSameIncarnation) {
    // Kubelets refresh their samples less often than they can be scraped.
    if (last.atMillis <= series.last.atMillis) return series;
    if (isWindow(last.atMillis - series.last.atMillis)) return { last, earlier: series.last };
  }
  // The CPU counter was zero at the start time, which gives an implicit first sample.
  const beginning = { ...last, atMillis: startedAtMillis, cpuSeconds: 0 };
  return isWindow(last.atMillis - startedAtMillis) ? { last, earlier: beginning } : { last };
}

function isWindow(millis: number): boolean {
  return millis >= windowMillisMin && millis <= windowMillisMax;
}

/** Returns undefined until there are two samples. */
export function usageOf({ last, earlier }: Series): Usage | undefined {
  if (earlier === undefined) return undefined;
  const windowMillis = last.atMillis - earlier.atMillis;
  const cpuCores = ((last.cpuSeconds - earlier.cpuSeconds) * 1000) / windowMillis;
  return { atMillis: last.atMillis, windowMillis, cpuCores, memoryBytes: last.memoryBytes };
}

/**
 * Returns the usage of each container, oldest sample first. Returns undefined until all containers have one,
 * because a partial result would be mistaken for the pod's total.
 */
export function podUsage(
  { pods }: NodeSeries,
  namespace: string,
  name: string,
): readonly { readonly name: string; readonly usage: Usage }[] | undefined {
  const containers = [...(pods.get(`${namespace}/${name}`) ?? [])];
  const known = containers.flatMap(([container, series]) => {
    const usage = usageOf(series);
    return usage === undefined ? [] : [{ name: container, usage }];
  });
  if (known.length < containers.length) return undefined;
  return known.toSorted((a, b) => a.usage.atMillis - b.usage.atMillis);
}
