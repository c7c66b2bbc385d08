/** The pods that belong to a node and never move: those of DaemonSets, and static pods. */

import { isPodTerminal } from '../../../src/api/pods/state.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import {
  nodeOf,
  podSpecForNode,
  shouldRunOn,
} from '../../../src/controllers/workloads/daemonset-decision.ts';
import { amountNamed } from '../../../src/scheduler/state/amounts.ts';
import { roomOn } from '../../../src/scheduler/jobs/room.ts';
import { NodeInfo } from '../../../src/scheduler/state/node-view.ts';
import { PodViews } from '../../../src/scheduler/state/pod-view.ts';
import type { ClusterDump } from './cluster-dump.ts';
import { admitPod, podsOfWorkload, type Workload } from './pods.ts';

export interface NodePods {
  /** The dump's own pods, for each of its nodes. */
  readonly byNode: ReadonlyMap<string, readonly Pod[]>;
  /** One entry for each DaemonSet, the highest priority first. `hasPods` is whether the dump has pods of it. */
  readonly daemons: readonly { readonly template: Pod; readonly hasPods: boolean }[];
}

const views = new PodViews();

export function isNodePod(pod: Pod): boolean {
  return (
    ownerOf(pod) !== undefined || pod.metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined
  );
}

function ownerOf({ metadata }: Pod): { readonly kind: string; readonly name: string } | undefined {
  return metadata.ownerReferences?.find(({ kind }) => kind === 'DaemonSet' || kind === 'Node');
}

/** A DaemonSet that the dump lacks is inferred from one of its pods. */
export function nodePodsOf(dump: ClusterDump, notice: (line: string) => void): NodePods {
  const byNode = new Map(dump.nodes.map(({ metadata }) => [metadata.name, [] as Pod[]]));
  const daemons = new Map<string, NodePods['daemons'][number]>();
  const keyOf = (pod: Pod): string => `${pod.metadata.namespace}/${ownerOf(pod)!.name}`;
  const add = (given: Pod, hasPods: boolean): void => {
    const { pod: template, changes } = admitPod(given, dump);
    for (const change of changes) notice(`DaemonSet ${keyOf(given)}: ${change}`);
    daemons.set(keyOf(given), { template, hasPods });
  };
  for (const set of dump.list<Workload>('DaemonSet')) add(podsOfWorkload(set)[0]!, false);
  const inferred: string[] = [];
  for (const pod of dump.pods.filter((each) => isNodePod(each) && !isPodTerminal(each))) {
    const owner = ownerOf(pod);
    byNode.get(nodeOf(pod) ?? owner?.name ?? '')?.push(admitPod(pod, dump).pod);
    if (owner?.kind !== 'DaemonSet') continue;
    const known = daemons.get(keyOf(pod));
    if (known !== undefined) daemons.set(keyOf(pod), { ...known, hasPods: true });
    else {
      inferred.push(keyOf(pod));
      add(withoutNode(pod), true);
    }
  }
  if (inferred.length > 0)
    notice(
      `DaemonSets that the dump lacks, such as ${inferred[0]}, run on new nodes regardless of their node affinity: add the output of kubectl get daemonsets -A`,
    );
  const byPriority = [...daemons.values()].toSorted(
    (a, b) => (b.template.spec.priority ?? 0) - (a.template.spec.priority ?? 0),
  );
  return { byNode, daemons: byPriority };
}

/** The DaemonSet controller replaces the node affinity of the template with the name of a node. */
function withoutNode({ spec: { nodeName: _name, ...spec }, status: _status, ...pod }: Pod): Pod {
  return { ...pod, spec: { ...spec, affinity: { ...spec.affinity, nodeAffinity: {} } } };
}

/** Returns the bound pods of a node that runs nothing else. `onUnfit` receives each pod that has no room. */
export function podsOnNode(
  nodePods: NodePods | undefined,
  node: Node,
  onUnfit?: (pod: Pod) => void,
): readonly Pod[] {
  if (nodePods === undefined) return [];
  const nodeName = node.metadata.name;
  const dumped = nodePods.byNode.get(nodeName);
  const info = new NodeInfo(nodeName, 0);
  info.setNode(node);
  const pods: Pod[] = [];
  const add = (pod: Pod, template: Pod): void => {
    const view = views.of(template);
    const hasResources = Object.entries(view.shape.requests.others).every(
      ([name, amount]) => amount <= amountNamed(info.allocatable.others, name),
    );
    if (pod.spec.nodeName === undefined && !(hasResources && roomOn(info, view.shape) > 0))
      return onUnfit?.(pod);
    info.addPod({ ...view, uid: pod.metadata.uid }, []);
    pods.push({ ...pod, spec: { ...pod.spec, nodeName } });
  };
  for (const pod of dumped ?? []) add(pod, pod);
  for (const { template, hasPods } of nodePods.daemons) {
    if ((hasPods && dumped !== undefined) || !shouldRunOn({ spec: { template } }, node, false)) continue;
    const name = `${ownerOf(template)!.name}-${nodeName}`;
    const metadata = { ...template.metadata, name, uid: `${template.metadata.uid}/${nodeName}` };
    add({ ...template, metadata, spec: podSpecForNode(nodeName, template.spec) }, template);
  }
  return pods;
}
