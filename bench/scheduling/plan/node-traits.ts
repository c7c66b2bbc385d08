/**
 * What a pod needs of a node although the scheduler does not check it, so that it is placed but cannot start.
 * A node that does not report a trait counts as having every value of it.
 */

import type { ClusterDump } from '../../../sim/manifests/dumps/cluster-dump.ts';
import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { Node, RuntimeClass } from '../../../src/api/types/node.ts';
import type { Pod, PodSpec } from '../../../src/api/types/pod.ts';
import { csiNodeNameOf, nameOf } from './nodes.ts';
import { volumesOf } from './volumes.ts';

type Trait = 'operating system' | 'architecture' | 'CSI driver' | 'runtime handler';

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
  readonly #traits = new WeakMap<Node, Record<Trait, readonly string[] | undefined>>();

  constructor(dump: ClusterDump, isMultiArch: boolean) {
    this.#dump = dump;
    this.isMultiArch = isMultiArch;
  }

  /** Returns a text that is the same for nodes on which the same pods can start. */
  describe(node: Node): string {
    return JSON.stringify(this.#of(node));
  }

  /** `proven` are the nodes whose platforms the pod is known to run on. Its own selectors overrule them. */
  platformNeeds({ spec }: Pod, proven: readonly Node[]): readonly TraitNeed[] {
    return (['operating system', 'architecture'] as const).flatMap((trait) => {
      if (trait === 'operating system' && spec.os !== undefined) return { trait, values: [spec.os.name] };
      if (selects(spec, platformLabels[trait]) || (trait === 'architecture' && this.isMultiArch)) return [];
      return { trait, values: [...new Set(proven.flatMap((node) => this.#of(node)[trait]!))] };
    });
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
    const traits = {
      'operating system': [
        labels[platformLabels['operating system']] || nodeInfo['operatingSystem'] || 'linux',
      ],
      architecture: [labels[platformLabels.architecture] || nodeInfo['architecture'] || 'amd64'],
      'CSI driver': csiNode && drivers.map((driver) => textOf(mapOf(driver)['name'])),
      'runtime handler': runtimeHandlers?.map(({ name }) => name),
    };
    this.#traits.set(node, traits);
    return traits;
  }
}

/** Reports whether the pod names the values of a label that it accepts. */
function selects({ nodeSelector = {}, affinity }: PodSpec, label: string): boolean {
  const terms = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  const namesValues = terms?.every(({ matchExpressions = [] }) =>
    matchExpressions.some(({ key, operator }) => key === label && operator === 'In'),
  );
  return label in nodeSelector || namesValues === true;
}
