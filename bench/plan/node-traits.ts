/**
 * What a pod needs of a node although the scheduler does not check it, so that it is placed but cannot start.
 * A node that does not report a trait counts as having every value of it.
 */

import type { ClusterDump } from '../../sim/manifests/dumps/cluster-dump.ts';
import { findApplication } from '../../sim/manifests/dumps/applications.ts';
import { isNodePod } from '../../sim/manifests/dumps/node-pods.ts';
import { isPodTerminal, readyCondition } from '../../src/api/pods/state.ts';
import { minorVersionOf } from '../../src/scheduler/policies/kubernetes-version.ts';
import { listOf, mapOf, textOf } from '../../src/api/formats/json.ts';
import type { Node, RuntimeClass } from '../../src/api/types/node.ts';
import type { Pod, PodSpec } from '../../src/api/types/pod.ts';
import { csiNodeNameOf, nameOf } from './nodes.ts';
import { volumesOf } from './volumes.ts';

/** A node with one of these also has each lower value, so a pod can move to a better node, but not to a worse one. */
const orderedTraits = ['kubelet version', 'state of DaemonSets'] as const;

type Trait =
  | 'operating system'
  | 'architecture'
  | 'CSI driver'
  | 'runtime handler'
  | (typeof orderedTraits)[number];

/** A node meets it by having any of the values. */
export interface TraitNeed {
  readonly trait: Trait;
  readonly values: readonly string[];
}

const platformLabels = {
  'operating system': 'kubernetes.io/os',
  architecture: 'kubernetes.io/arch',
} as const;

export class NodeTraits {
  /** Whether the user has stated that every image runs on every architecture. */
  readonly isMultiArch: boolean;
  readonly #dump: ClusterDump;
  /** The nodes on which a DaemonSet fails that works elsewhere. It may provide their network or storage. */
  readonly #degraded: ReadonlySet<string | undefined>;
  readonly #traits = new WeakMap<Node, Record<Trait, readonly string[] | undefined>>();

  constructor(dump: ClusterDump, isMultiArch: boolean) {
    this.#dump = dump;
    this.isMultiArch = isMultiArch;
    const daemons = dump.pods.filter(
      (pod) => isNodePod(pod) && !isPodTerminal(pod) && pod.spec.nodeName !== undefined,
    );
    const sets = [...Map.groupBy(daemons, (pod) => findApplication(pod, dump).name).values()];
    const failing = sets.flatMap((pods) => (pods.every(isUnready) ? [] : pods.filter(isUnready)));
    this.#degraded = new Set(failing.map(({ spec }) => spec.nodeName));
  }

  /** Returns a text that is the same for nodes on which the same pods can start. */
  describe(node: Node): string {
    return JSON.stringify(this.#of(node));
  }

  /** `proven` are the nodes whose platforms the pod is known to run on. Its own selectors overrule them. */
  platformNeeds({ spec }: Pod, proven: readonly Node[]): readonly TraitNeed[] {
    const platform = (['operating system', 'architecture'] as const).flatMap((trait): TraitNeed | [] => {
      if (trait === 'operating system' && spec.os !== undefined) return { trait, values: [spec.os.name] };
      if (selects(spec, platformLabels[trait]) || (trait === 'architecture' && this.isMultiArch)) return [];
      return { trait, values: [...new Set(proven.flatMap((node) => this.#of(node)[trait]!))] };
    });
    const levels = orderedTraits.flatMap((trait) => {
      const [lowest] = proven
        .map((node) => this.#of(node)[trait] ?? [])
        .toSorted((a, b) => a.length - b.length);
      return lowest?.length ? { trait, values: lowest.slice(-1) } : [];
    });
    return [...platform, ...levels];
  }

  /** Leaves out the drivers and handlers that no node reports, because the dump then says nothing about them. */
  softwareNeeds(pod: Pod): readonly TraitNeed[] {
    const sources = [...(pod.spec.volumes ?? []), ...volumesOf(pod, this.#dump).map(({ spec }) => spec)];
    const drivers = sources.flatMap((source) => textOf(mapOf(mapOf(source)['csi'])['driver']) || []);
    const handler = this.#dump.find<RuntimeClass>('RuntimeClass', pod.spec.runtimeClassName)?.handler;
    const needs: readonly TraitNeed[] = [
      ...drivers.map((driver) => ({ trait: 'CSI driver' as const, values: [driver] })),
      ...(handler === undefined ? [] : [{ trait: 'runtime handler' as const, values: [handler] }]),
    ];
    return needs.filter(({ trait, values }) =>
      this.#dump.nodes.some((node) => this.#of(node)[trait]?.includes(values[0]!)),
    );
  }

  /** Returns why a pod with these needs cannot start on the node, or undefined if it can. */
  whyUnmet(needs: readonly TraitNeed[], node: Node): string | undefined {
    const unmet = needs.find(
      ({ trait, values }) => this.#of(node)[trait]?.some((value) => values.includes(value)) === false,
    );
    return unmet && `${nameOf(node)} lacks its ${unmet.trait}, ${unmet.values.join(' or ')}`;
  }

  #of(node: Node): Record<Trait, readonly string[] | undefined> {
    const known = this.#traits.get(node);
    if (known !== undefined) return known;
    const { labels = {} } = node.metadata;
    const { nodeInfo = {}, runtimeHandlers } = node.status ?? {};
    const csiNode = this.#dump.find('CSINode', csiNodeNameOf(node));
    const drivers = listOf(mapOf(mapOf(csiNode)['spec'])['drivers']);
    const minor = minorVersionOf([node]);
    const traits = {
      'operating system': [
        labels[platformLabels['operating system']] || nodeInfo['operatingSystem'] || 'linux',
      ],
      architecture: [labels[platformLabels.architecture] || nodeInfo['architecture'] || 'amd64'],
      'kubelet version':
        minor === undefined ? undefined : Array.from({ length: minor + 1 }, (_, i) => `1.${i}`),
      'state of DaemonSets': this.#degraded.has(nameOf(node)) ? ['failing'] : ['failing', 'all ready'],
      'CSI driver': csiNode && drivers.map((driver) => textOf(mapOf(driver)['name'])),
      'runtime handler': runtimeHandlers?.map(({ name }) => name),
    };
    this.#traits.set(node, traits);
    return traits;
  }
}

export function isUnready(pod: Pod): boolean {
  return (readyCondition(pod)?.status ?? 'True') !== 'True' || pod.status?.phase === 'Pending';
}

/** Reports whether the pod names the values of a label that it accepts. */
function selects({ nodeSelector = {}, affinity }: PodSpec, label: string): boolean {
  const terms = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  const namesValues = terms?.every(({ matchExpressions = [] }) =>
    matchExpressions.some(({ key, operator }) => key === label && operator === 'In'),
  );
  return label in nodeSelector || namesValues === true;
}
