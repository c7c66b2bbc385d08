/** One sample of a node's or container's resource usage. */
export interface Point {
  readonly atMillis: number;
  /** The cumulative CPU time since the start. */
  readonly cpuSeconds: number;
  /** The working set: memory that cannot be reclaimed. */
  readonly memoryBytes: number;
  /** Unset if the kubelet does not report it. */
  readonly startedAtMillis?: number;
}

/** The samples that one kubelet reports for its node and containers. */
export interface NodePoints {
  readonly node: Point | undefined;
  /** Keyed by `NAMESPACE/POD`, then by container name. */
  readonly pods: ReadonlyMap<string, ReadonlyMap<string, Point>>;
}

/** A point that is still being parsed. */
type PartialPoint = { -readonly [Name in keyof Point]?: Point[Name] };

/**
 * Matches the relevant lines of the Prometheus text format. The groups are the owner, metric, labels, value
 * and optional timestamp in milliseconds.
 */
const samples =
  /^(node|container)_(cpu_usage_seconds_total|memory_working_set_bytes|start_time_seconds)(?:\{([^}\n]*)\})? (\S+)(?: (\d+))?$/gm;
/**
 * Parses a kubelet's /metrics/resource. Samples without a timestamp get `nowMillis`. Points that lack CPU or
 * memory are omitted.
 */
export function readKubeletMetrics(text: string, nowMillis: number): NodePoints {
  const node: PartialPoint = {};
  const pods = new Map<string, Map<string, PartialPoint>>();
  // A container has the same labels in several metric families, so parse them once.
  const byLabels = new Map<string, PartialPoint>();
  const containerOf = (labels: string): PartialPoint => {
    const pod = `${labelIn(labels, 'namespace')}/${labelIn(labels, 'pod')}`;
    const containers = pods.getOrInsertComputed(pod, () => new Map<string, PartialPoint>());
    return containers.getOrInsertComputed(labelIn(labels, 'container'), () => ({}));
  };
  for (const [, owner, family, labels = '', value, time] of text.matchAll(samples)) {
    const amount = Number(value);
    // The text format allows NaN and infinities, but a quantity does not.
    if (!(Math.abs(amount) < 2 ** 64)) continue;
    const point = owner === 'node' ? node : byLabels.getOrInsertComputed(labels, () => containerOf(labels));
    if (family === 'memory_working_set_bytes') point.memoryBytes = amount;
    else if (family === 'start_time_seconds') point.startedAtMillis = amount * 1000;
    else {
      point.cpuSeconds = amount;
      point.atMillis = time === undefined ? nowMillis : Number(time);
    }
  }
  return {
    node: isComplete(node) ? node : undefined,
    pods: new Map(
      Array.from(pods, ([pod, containers]) => [
        pod,
        new Map([...containers].filter((entry): entry is [string, Point] => isComplete(entry[1]))),
      ]),
    ),
  };
}

/**
 * Returns a label's value, or '' if it is missing. The values are object names, which never need escaping.
 */
function labelIn(labels: string, name: 'container' | 'namespace' | 'pod'): string {
  const start = labels.indexOf(`${name}="`);
  if (start < 0) return '';
  const from = start + name.length + 2;
  return labels.slice(from, labels.indexOf('"', from));
}

function isComplete(point: PartialPoint): point is Point {
  return point.cpuSeconds !== undefined && point.memoryBytes !== undefined;
}
