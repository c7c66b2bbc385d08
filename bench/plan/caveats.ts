/** States the limits of a plan's answers. */

import { claimsOf, ephemeralClaimsOf } from '../../src/api/storage/binding.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import type { PersistentVolume } from '../../src/api/types/storage.ts';
import { listOf } from '../../src/base/text.ts';
import type { Inventory, PlanPod } from './inventory.ts';
import { dumpCommand } from './missing-kinds.ts';
import {
  csiNodeNameOf,
  instanceTypeOf,
  isControlPlane,
  isNotReady,
  nameOf,
  priceOf,
  zoneOf,
} from './nodes.ts';
import type { PlanRow } from './plan-types.ts';

/** The kinds that a plan reads without decoding them, and those that cannot affect it. */
const unremarkableKinds = new Set(['PodMetrics', 'HorizontalPodAutoscaler', 'Secret', 'ConfigMap', 'Event']);

/** `nodesByRow` starts with the present nodes. */
export function nodeWarnings(nodesByRow: readonly (readonly Node[])[]): readonly string[] {
  const [present = []] = nodesByRow;
  const remaining = nodesByRow.map((nodes) => new Set(nodes.map(nameOf)));
  const unpriced = nodesByRow.flat().filter((node) => priceOf(node) === undefined);
  const about = (text: string, applies: (node: Node) => boolean | undefined): readonly string[] =>
    present.some(applies) ? [`${text}: ${listOf(present.filter(applies).map(nameOf))}`] : [];
  const types = [...new Set(unpriced.map((node) => instanceTypeOf(node) ?? nameOf(node)))];
  return [
    ...about('nodes that are not ready take no pods, and their pods count as unhealthy', isNotReady),
    ...about('cordoned nodes keep their pods, but take no others', ({ spec }) => spec.unschedulable),
    ...about('nodes without a zone label are in no zone loss', (node) => zoneOf(node) === undefined),
    ...about(
      'a row removes control-plane nodes, but does not check the control plane',
      (node) => isControlPlane(node) && remaining.some((names) => !names.has(nameOf(node))),
    ),
    ...(types.length === 0
      ? []
      : [
          `costs are unknown without a price for ${listOf(types)}: use --prices PRICE, --prices TYPE=PRICE, or price= in --shape`,
        ]),
  ];
}

export function listUntested(
  inventory: Inventory,
  rows: readonly PlanRow[],
  seeds: readonly number[],
): readonly string[] {
  const sampled = rows.find(({ nodeLoss }) => nodeLoss.rescheduled < nodeLoss.domains)?.nodeLoss;
  return [
    ...listUnused(inventory),
    ...listAbsent(inventory),
    'the time to recover, quorums, admission webhooks and the control plane',
    rows.some(({ steps }) => steps.length > 0) && 'whether new pods become ready',
    rows.some(({ addedNodes }) => addedNodes.length > 0) &&
      inventory.dump.kinds.has('CSINode') &&
      'whether new nodes attach as many volumes as the present node that is closest in size',
    rows.some(({ added }) => added.length > 0) && 'LimitRanges, and the zones of the volumes of added pods',
    seeds.length === 1 && 'other orders of the pods (use --seeds 1..5)',
    sampled !== undefined &&
      `room after the loss of other nodes than the ${sampled.rescheduled} most exposed (use --node-losses ${sampled.domains})`,
  ].filter((line) => line !== false);
}

function listUnused({ hasUsage, dump, pods, nodes }: Inventory): readonly (string | false)[] {
  const kinds = dump.entries.flatMap(({ isDecoded, object }) => (isDecoded ? [] : object.kind));
  const unused = [...new Set(kinds)].filter((kind) => !unremarkableKinds.has(kind));
  const limits = pods.flatMap(({ object }) =>
    object.spec.containers.flatMap(({ resources }) => Object.keys(resources?.limits ?? {})),
  );
  const allocatable = nodes.flatMap(({ status }) => Object.keys(status?.allocatable ?? {}));
  return [
    unused.length > 0 && `objects of these kinds in the dump: ${unused.toSorted().join(', ')}`,
    naming(
      'the limits of containers on',
      limits.filter((name) => name === 'cpu' || name === 'ephemeral-storage'),
    ),
    naming(
      'the limits of nodes on',
      allocatable.filter((name) => name.startsWith('attachable-volumes-')),
    ),
    hasUsage && 'peaks of usage, because each pod counts with one sample',
  ];
}

function listAbsent({ dump, pods, nodes }: Inventory): readonly (string | false)[] {
  const lack = (kind: string, name: string): string =>
    `: the dump lacks the ${kind} (${dumpCommand([name])})`;
  const hasCsiVolumes = dump.list<PersistentVolume>('PersistentVolume').some(({ spec }) => spec.csi);
  const unlimited = nodes.filter((node) => hasCsiVolumes && !dump.find('CSINode', csiNodeNameOf(node)));
  const unmeasured = applicationsWith(pods, ({ usage }) => usage === undefined);
  const unknown = applicationsWith(pods, ({ application: { kind, spec } }) => kind === 'Deployment' && !spec);
  const unbound = applicationsWith(pods, ({ view, object }) => {
    const given = dump.find<Pod>('Pod', view.name, view.shape.namespace) ?? object;
    return claimsOf(given).length - ephemeralClaimsOf(given).length > view.claims.length;
  });
  return [
    naming('the actual usage of', unmeasured, lack('PodMetrics', 'podmetrics')),
    naming('the volume limits of', unlimited.map(nameOf), lack('CSINodes', 'csinodes')),
    naming('the volumes of', unbound, lack('claims, volumes or classes', 'pvc,pv,sc')),
    naming('the rollout strategies of', unknown, lack('Deployments', 'deploy')),
    !dump.kinds.has('HorizontalPodAutoscaler') && `autoscalers${lack('HorizontalPodAutoscalers', 'hpa')}`,
    !dump.kinds.has('CronJob') && `CronJobs that have no Job${lack('CronJobs', 'cj')}`,
    !dump.kinds.has('PodDisruptionBudget') && `budgets${lack('PodDisruptionBudgets', 'pdb')}`,
  ];
}

function applicationsWith(pods: readonly PlanPod[], applies: (pod: PlanPod) => boolean): readonly string[] {
  return pods.filter(applies).map(({ application }) => application.name);
}

function naming(start: string, names: readonly string[], end = ''): string | false {
  return names.length > 0 && `${start} ${listOf([...new Set(names)], 3)}${end}`;
}
