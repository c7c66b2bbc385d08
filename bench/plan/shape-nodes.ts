/** Creates the nodes of `--shape`, which resemble the nodes that they replace in all but size. */

import type { Node, Taint } from '../../src/api/types/node.ts';
import { UserError } from '../../src/base/user-error.ts';
import { usageError } from '../../src/host/options.ts';
import { poolLabels } from '../scheduling/replay/node-pools.ts';
import { parseCluster } from '../scheduling/traces/cluster.ts';
import { renamed } from '../scheduling/traces/node-settings.ts';
import {
  csiNodeNameOf,
  instanceTypeLabels,
  isControlPlane,
  isVirtual,
  nameOf,
  volumeLimitsAnnotation,
  zoneOf,
} from './nodes.ts';
import { inheritResources } from './shape-resources.ts';

/** The labels of a generated node that are only defaults. */
const defaultLabel = /kubernetes\.io\/(os|arch|zone)$/;
/** The taints that describe the state of a node instead of its purpose. */
const stateTaint = /^node\.(cloudprovider\.)?kubernetes\.io\/|ClusterAutoscaler$|^karpenter\.sh\/disrupt/;

export interface Shape {
  /** Undefined if the plan must find the number. */
  readonly count: number | undefined;
  readonly zones: number;
  /** Each value that the nodes take from the present ones, such as `label pool=web`. */
  readonly inherited: readonly string[];
  /** Returns the same object for the same index. Consecutive nodes are in different zones. */
  nodeAt(index: number): Node;
}

/** Reports whether the node is a worker that is not reserved for some pods. */
export function isGeneralWorker(node: Node): boolean {
  return (
    !isControlPlane(node) &&
    !isVirtual(node) &&
    lastingTaints(node).every(({ effect }) => effect === 'PreferNoSchedule')
  );
}

/**
 * `text` is a node type of `--cluster`, in which the number is optional. The new nodes avoid `names`, to which
 * the shape adds its own prefix.
 * @throws UserError (exit code 2)
 */
export function parseShape(
  text: string,
  replaced: readonly Node[],
  warn: (line: string) => void = () => {},
  names = new Set<string>(),
): Shape {
  const [, count, type] = /^(?:([1-9]\d{0,3})x)?([1-9]\d*c[1-9]\d*g(?:\d+gpu)?(?:,[^+]*)?)$/.exec(text) ?? [];
  const invalid = (cause: string): UserError =>
    usageError(`invalid --shape ${JSON.stringify(text)}: ${cause}`);
  if (type === undefined)
    throw invalid('expected [<nodes>x]<cores>c<GiB>g[<GPUs>gpu] and options, such as 16c64g,price=0.77');
  const [, unsupported] = /,(min|idle|start-delay|consolidate|racks)\b/.exec(type) ?? [];
  if (unsupported !== undefined) throw invalid(`the option ${unsupported} applies only to replays`);
  const zones = Map.groupBy(replaced, zoneOf);
  const ownZones = Number(/,zones=([1-9]\d?)(?:,|$)/.exec(type)?.[1] ?? (type.includes(',zone=') ? 1 : 0));
  let generated: readonly Node[];
  try {
    generated = parseCluster(`${ownZones || zones.size}x${type}`);
  } catch (error) {
    throw error instanceof UserError ? invalid(error.message.replaceAll('--cluster', 'shape')) : error;
  }
  const { status, inherited, source } = inheritResources(generated[0]!, replaced, type, warn);
  const prefix = reservePrefix(type.split(',')[0]!, names);
  const models = generated.map((node, i) => {
    // `zones=2` means two of the present zones, as far as they exist, because volumes and selectors name those.
    const peers = type.includes(',zone=') ? zones.get(zoneOf(node)) : [...zones.values()][i];
    const annotations = { ...node.metadata.annotations, [volumeLimitsAnnotation]: csiNodeNameOf(source) };
    return inherit({ ...node, metadata: { ...node.metadata, annotations }, status }, peers, replaced, type);
  });
  const nodes: Node[] = [];
  return {
    count: count === undefined ? undefined : Number(count),
    zones: models.length,
    inherited: [...inherited, ...describeInherited(models, generated)],
    nodeAt: (index) => (nodes[index] ??= renamed(models[index % models.length]!, `${prefix}${index + 1}`)),
  };
}

/** A saved row, or another shape of the same size, may already have nodes with the usual names. */
function reservePrefix(size: string, names: Set<string>): string {
  const isUsed = (prefix: string): boolean => [...names].some((name) => name.startsWith(prefix));
  let prefix = `new-${size}-`;
  for (let i = 2; isUsed(prefix); i++) prefix = `new${i}-${size}-`;
  names.add(prefix);
  return prefix;
}

function describeInherited(models: readonly Node[], generated: readonly Node[]): readonly string[] {
  const settingsOf = ({ metadata, spec }: Node): readonly string[] => [
    ...Object.entries(metadata.labels ?? {}).map(([key, value]) => `label ${key}=${value}`),
    ...(spec.taints ?? []).map(
      ({ key, value, effect }) => `taint ${key}${value ? `=${value}` : ''}:${effect}`,
    ),
  ];
  const own = new Set(generated.flatMap(settingsOf));
  return [...new Set(models.flatMap(settingsOf))].filter((setting) => !own.has(setting)).toSorted();
}

/** Adds what all replaced nodes have in common, and the labels that those in the node's zone, `peers`, share. */
function inherit(
  node: Node,
  peers: readonly Node[] | undefined,
  replaced: readonly Node[],
  text: string,
): Node {
  const sources = peers ?? replaced;
  const first = sources[0]!;
  const labels = Object.entries(first.metadata.labels ?? {}).filter(([key, value]) => {
    const isGenerated = node.metadata.labels?.[key] !== undefined && !defaultLabel.test(key);
    const isOwn =
      isGenerated || [poolLabels.price, ...instanceTypeLabels].includes(key) || text.includes(`${key}=`);
    // A label with the node's name would let the local volumes of that node follow their pods.
    const namesPlace = value === nameOf(first) || (peers === undefined && value === zoneOf(first));
    return !isOwn && !namesPlace && sources.every(({ metadata }) => metadata.labels?.[key] === value);
  });
  const taints = lastingTaints(first).filter(({ key }) =>
    replaced.every((other) => lastingTaints(other).some((taint) => taint.key === key)),
  );
  return {
    ...node,
    metadata: { ...node.metadata, labels: { ...node.metadata.labels, ...Object.fromEntries(labels) } },
    spec: { taints: text.includes(',taints=') ? (node.spec.taints ?? []) : taints },
  };
}

function lastingTaints({ spec }: Node): readonly Taint[] {
  return (spec.taints ?? []).filter(({ key }) => !stateTaint.test(key));
}
