import { isMap } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { Struct } from '../schema/schema.ts';

/** Fields whose feature is disabled or removed in Kubernetes 1.36, by struct name. */
const disabled: Readonly<Record<string, readonly string[]>> = {
  'v1.NodeSpec': ['configSource'],
  'v1.NodeStatus': ['config'],
  'v1.PodSpec': ['schedulingGroup'],
  'v1.PodStatus': ['nodeAllocatableResourceClaimStatuses'],
  'v1.VolumeMountStatus': ['volumeStatus'],
  'v1.VolumeProjection': ['clusterTrustBundle', 'podCertificate'],
  'coordination.k8s.io/v1.LeaseSpec': ['strategy', 'preferredHolder'],
  'discovery.k8s.io/v1.Endpoint': ['deprecatedTopology'],
  'resource.k8s.io/v1.Device': ['nodeAllocatableResourceMappings'],
  'resource.k8s.io/v1.DeviceAttribute': ['bools', 'ints', 'strings', 'versions'],
};

/** A path of field names. A list along the path stands for each of its items. */
type Path = readonly string[];

/** The step of a path that stands for each value of a map. */
const anyKey = '*';

/**
 * Drops the fields of disabled features (the strategies' `dropDisabledFields`). Returns the same object if it
 * has none. A field that `old` uses is kept, because a server with the feature enabled wrote it.
 */
export function withoutDisabledFields(object: JsonMap, struct: Struct, old?: JsonMap): JsonMap {
  const paths = pathsByKind.getOrInsertComputed(struct, () => pathsIn(struct, []));
  let result = object;
  for (const path of paths) {
    if (has(result, path, 0) && !has(old, path, 0)) result = without(result, path) as JsonMap;
  }
  return result;
}

const pathsByKind = new WeakMap<Struct, readonly Path[]>();

function pathsIn(struct: Struct, above: readonly Struct[]): readonly Path[] {
  if (above.includes(struct)) return [];
  return struct.fields.flatMap(({ name, type }) => {
    if (disabled[struct.name]?.includes(name) === true) return [[name]];
    const held = type.kind === 'list' || type.kind === 'map' ? type.element : type;
    if (held.kind !== 'struct') return [];
    const steps = type.kind === 'map' ? [name, anyKey] : [name];
    return pathsIn(held.struct, [...above, struct]).map((rest) => steps.concat(rest));
  });
}

function has(value: unknown, path: Path, depth: number): boolean {
  if (depth === path.length) return value !== undefined;
  if (Array.isArray(value)) return value.some((item) => has(item, path, depth));
  const step = path[depth]!;
  return isMap(value) && has(step === anyKey ? Object.values(value) : value[step], path, depth + 1);
}

function without(value: unknown, path: Path): unknown {
  if (!has(value, path, 0)) return value;
  if (Array.isArray(value)) return value.map((item) => without(item, path));
  const name = path[0]!;
  if (name === anyKey) {
    const entries = Object.entries(value as JsonMap);
    return Object.fromEntries(entries.map(([key, item]) => [key, without(item, path.slice(1))]));
  }
  const { [name]: inner, ...others } = value as JsonMap;
  return path.length === 1 ? others : { ...(value as JsonMap), [name]: without(inner, path.slice(1)) };
}
