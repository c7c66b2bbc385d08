/** What something had used at a moment. */
export interface Point {
  readonly atMillis: number;
  /** Of one processor, since it began. */
  readonly cpuSeconds: number;
  /** Of memory that cannot be taken back (the working set). */
  readonly memoryBytes: number;
  /** Absent: the kubelet does not say. */
  readonly startedAtMillis?: number;
}

/** What a kubelet says of its node and of its containers. */
export interface NodePoints {
  readonly node: Point | undefined;
  /** By `NAMESPACE/POD`, then by the container's name. */
  readonly pods: ReadonlyMap<string, ReadonlyMap<string, Point>>;
}

/** Part of a point, until all lines are read. */
type Partial = { -readonly [Name in keyof Point]?: Point[Name] };

/** Of Prometheus' text format, what is read here: whose and which, labels, value, and milliseconds if it says when. */
const samples =
  /^(node|container)_(cpu_usage_seconds_total|memory_working_set_bytes|start_time_seconds)(?:\{([^}\n]*)\})? (\S+)(?: (\d+))?$/gm;
/**
 * Reads a kubelet's /metrics/resource. `nowMillis` is when samples without a time were taken. What lacks its processor time or its memory is
 * not there yet, and left out.
 */
export function readKubeletMetrics(text: string, nowMillis: number): NodePoints {
  const node: Partial = {};
  const pods = new Map<string, Map<string, Partial>>();
  // Each container has the same labels in several families: they are read once.
  const byLabels = new Map<string, Partial>();
  const containerOf = (labels: string): Partial => {
    const pod = `${labelIn(labels, 'namespace')}/${labelIn(labels, 'pod')}`;
    const containers = entryOf(pods, pod, () => new Map<string, Partial>());
    return entryOf(containers, labelIn(labels, 'container'), () => ({}));
  };
  for (const [, owner, family, labels = '', value, time] of text.matchAll(samples)) {
    const amount = Number(value);
    // Prometheus' text has NaN and infinities, and a quantity has none.
    if (!(Math.abs(amount) < 2 ** 64)) continue;
    const point = owner === 'node' ? node : entryOf(byLabels, labels, () => containerOf(labels));
    if (family === 'memory_working_set_bytes') point.memoryBytes = amount;
    else if (family === 'start_time_seconds') point.startedAtMillis = amount * 1000;
    else {
      point.cpuSeconds = amount;
      point.atMillis = time === undefined ? nowMillis : Number(time);
    }
  }
  return {
    node: isWhole(node) ? node : undefined,
    pods: new Map(
      Array.from(pods, ([pod, containers]) => [
        pod,
        new Map([...containers].filter((entry): entry is [string, Point] => isWhole(entry[1]))),
      ]),
    ),
  };
}

/** Labels are names of Kubernetes' objects: there is nothing in them to escape. '' = it is not there. */
function labelIn(labels: string, name: 'container' | 'namespace' | 'pod'): string {
  const start = labels.indexOf(`${name}="`);
  if (start < 0) return '';
  const from = start + name.length + 2;
  return labels.slice(from, labels.indexOf('"', from));
}

function isWhole(point: Partial): point is Point {
  return point.cpuSeconds !== undefined && point.memoryBytes !== undefined;
}

function entryOf<Value>(map: Map<string, Value>, key: string, make: () => Value): Value {
  const known = map.get(key);
  if (known !== undefined) return known;
  const made = make();
  map.set(key, made);
  return made;
}
