/** Patches for the number of pods, their placement, and the order in which they are replaced. */

import { mapOf } from '../../../src/api/formats/json.ts';
import { addQuantities, formatQuantity, mustParseQuantity } from '../../../src/api/formats/quantity.ts';
import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { isSpot, spotLabels } from '../../cluster/cloud/spot.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { zoneLabel } from '../../cluster/node-groups.ts';
import { zonesOf } from '../application-scenario.ts';
import { hasClaims } from '../assumptions.ts';
import { hasExclusiveClaim } from '../exposure.ts';
import { whyDataStore } from '../guesses/workload-traits.ts';
import { copyOf, itemsAt, open, type Fields } from './draft.ts';
import { nameOf, onlyIf, podPatch, type Patch, type Patches, type PodTarget } from './patch.ts';

const required = 'requiredDuringSchedulingIgnoredDuringExecution';

/** A second replica of a data store would pass the test, because no data is simulated, but would split the data. */
function hasOwnData({ workload, plan }: PodTarget): boolean {
  return (
    workload.kind === 'StatefulSet' ||
    hasExclusiveClaim(workload, plan.manifests) ||
    workload.spec.containers.some((one) => whyDataStore(workload, one) !== undefined)
  );
}

const replicate = podPatch((target) => {
  const { workload, object, draft } = target;
  if (workload.kind !== 'Deployment' || hasOwnData(target)) return undefined;
  // A pod on another node would see other files.
  if (workload.spec.volumes?.some((volume) => 'hostPath' in volume) === true) return undefined;
  const autoscaler = draft
    .list('HorizontalPodAutoscaler', workload.namespace)
    .map((one) => open(one, 'spec'))
    .find((spec) => fieldAt(spec, 'scaleTargetRef', 'name') === nameOf(workload));
  if (autoscaler === undefined) open(object, 'spec')['replicas'] = 2;
  else {
    Object.assign(autoscaler, {
      minReplicas: 2,
      maxReplicas: Math.max(2, Number(autoscaler['maxReplicas'])),
    });
    delete open(object, 'spec')['replicas'];
  }
  if (budgetsOf(target).length === 0) limitEvictions(target);
  return `run 2 replicas in different ${spread(target)}, with a PodDisruptionBudget`;
});

function budgetsOf({ draft, workload }: PodTarget): readonly Fields[] {
  return draft.list('PodDisruptionBudget', workload.namespace).filter((budget) => {
    const selector = fieldAt(budget, 'spec', 'selector');
    return selector !== undefined && matchesLabelSelector(mapOf(selector), workload.labels);
  });
}

function limitEvictions(target: PodTarget): string | undefined {
  const { object, workload, draft } = target;
  const [budget] = budgetsOf(target);
  if (budget !== undefined) return allowOneEviction(budget);
  const [selector, namespace] = [
    fieldAt(object, 'spec', 'selector'),
    fieldAt(object, 'metadata', 'namespace'),
  ];
  if (selector === undefined) return undefined;
  const kind = 'PodDisruptionBudget';
  const isTaken = draft.find({ kind, namespace: workload.namespace, name: nameOf(workload) }) !== undefined;
  draft.add({
    apiVersion: 'policy/v1',
    kind,
    metadata: {
      name: `${nameOf(workload)}${isTaken ? '-pods' : ''}`,
      ...(namespace !== undefined && { namespace }),
    },
    spec: { maxUnavailable: 1, selector },
  });
  return 'add a PodDisruptionBudget with maxUnavailable: 1';
}

function allowOneEviction(budget: Fields): string {
  const spec = open(budget, 'spec');
  delete spec['minAvailable'];
  spec['maxUnavailable'] = 1;
  return 'set maxUnavailable: 1 in the PodDisruptionBudget';
}

/** Requires an even spread over the cluster's largest failure domains, and returns their name. */
function spread(target: PodTarget): string {
  const hasZones = zonesOf(target.plan.application).length > 1;
  spreadOver(hasZones ? zoneLabel : 'kubernetes.io/hostname', target);
  return hasZones ? 'zones' : 'nodes';
}

function spreadOver(topologyKey: string, { pod, object, workload }: PodTarget): void {
  pod['topologySpreadConstraints'] = [
    ...itemsAt(pod, 'topologySpreadConstraints').filter((one) => one['topologyKey'] !== topologyKey),
    {
      topologyKey,
      maxSkew: 1,
      whenUnsatisfiable: 'DoNotSchedule',
      // Without this, a lost zone would still count, and keep the replacements of its pods pending.
      nodeTaintsPolicy: 'Honor',
      labelSelector: copyOf(fieldAt(object, 'spec', 'selector')),
      ...(workload.kind === 'Deployment' && { matchLabelKeys: ['pod-template-hash'] }),
    },
  ];
}

/** Removes the pod's requirements for a node label, and reports whether it had any. */
function unpin(key: string, pod: Fields): boolean {
  const isSelected = fieldAt(pod, 'nodeSelector', key) !== undefined;
  if (isSelected) {
    delete open(pod, 'nodeSelector')[key];
    if (Object.keys(open(pod, 'nodeSelector')).length === 0) delete pod['nodeSelector'];
  }
  const terms = itemsAt(pod, 'affinity', 'nodeAffinity', required, 'nodeSelectorTerms');
  const expressions = terms
    .flatMap((term) => itemsAt(term, 'matchExpressions'))
    .filter((one) => one['key'] === key);
  for (const expression of expressions) {
    expression['operator'] = 'Exists';
    delete expression['values'];
  }
  return isSelected || expressions.length > 0;
}

const separate = podPatch((target) => {
  const { finding, pod, workload, plan } = target;
  if (hasExclusiveClaim(workload, plan.manifests)) return undefined;
  const wasPinned = finding.cause !== 'shared-node' && finding.basis !== 'inferred' && unpin(zoneLabel, pod);
  const disks = hasClaims(workload) ? ' (existing disks do not move)' : '';
  return `${wasPinned ? 'allow all zones, and ' : ''}require a spread over ${spread(target)} with a topologySpreadConstraint${disks}`;
});

const mixCapacity = podPatch((target) => {
  const labels = target.plan.application.nodeGroups.flatMap((group) => Object.entries(group.labels ?? {}));
  const [key] = labels.find(([name, value]) => spotLabels.has(name) && !isSpot({ [name]: value })) ?? [];
  if (key === undefined) return undefined;
  unpin(key, target.pod);
  spreadOver(key, target);
  return 'require a spread over spot and on-demand nodes';
});

function roll({ object, workload }: PodTarget, maxSurge: number): string | undefined {
  const field = { Deployment: 'strategy', DaemonSet: 'updateStrategy' }[workload.kind];
  if (field === undefined) return undefined;
  const maxUnavailable = 1 - maxSurge;
  open(object, 'spec')[field] = { type: 'RollingUpdate', rollingUpdate: { maxSurge, maxUnavailable } };
  return `use RollingUpdate with maxSurge: ${maxSurge} and maxUnavailable: ${maxUnavailable}`;
}

const startFirst = podPatch((target) => (hasOwnData(target) ? undefined : roll(target, 1)));
const stopFirst = podPatch((target) =>
  target.workload.replicas > 1 && target.finding.stall !== 'start' && !hasOwnData(target)
    ? roll(target, 0)
    : undefined,
);

const recreate = podPatch(({ workload, object, finding }) => {
  if (workload.kind !== 'Deployment' || workload.replicas > 1 || finding.details.rival !== undefined)
    return undefined;
  open(object, 'spec')['strategy'] = { type: 'Recreate' };
  return 'use strategy Recreate, which releases the disk first but stops the Service during a rollout';
});

const preferSeparation = podPatch(({ pod, finding }) => {
  const terms = itemsAt(pod, 'affinity', 'podAntiAffinity', required);
  if (finding.details.constraint !== 'anti-affinity' || terms.length === 0) return undefined;
  const rules = open(pod, 'affinity', 'podAntiAffinity');
  const preferred = 'preferredDuringSchedulingIgnoredDuringExecution';
  rules[preferred] = [
    ...itemsAt(rules, preferred),
    ...terms.map((podAffinityTerm) => ({ weight: 100, podAffinityTerm })),
  ];
  delete rules[required];
  return 'make the anti-affinity preferred';
});

const prioritize = podPatch(({ pod, draft, plan }) => {
  const [kind, name] = ['PriorityClass', 'serving-first'];
  const values = plan.manifests.flatMap(({ object }) =>
    object.kind === kind ? Number(fieldAt(object, 'value') ?? 0) : [],
  );
  if (draft.find({ kind, name }) === undefined)
    draft.add({
      apiVersion: 'scheduling.k8s.io/v1',
      kind,
      metadata: { name },
      value: Math.max(0, ...values) + 1,
    });
  pod['priorityClassName'] = name;
  return 'give the pods a higher priority than the other workloads';
});

const bindLate: Patch = ({ draft }) => {
  const early = draft
    .list('StorageClass')
    .filter((one) => one['volumeBindingMode'] !== 'WaitForFirstConsumer');
  for (const storageClass of early) storageClass['volumeBindingMode'] = 'WaitForFirstConsumer';
  return early.length === 0
    ? undefined
    : 'create the StorageClass with volumeBindingMode: WaitForFirstConsumer';
};

const raiseQuota: Patch = ({ object, finding }) => {
  const hard = open(object, 'spec', 'hard');
  const exceeded = Object.keys(hard).filter((resource) =>
    finding.details.exceeded?.split(',').includes(resource),
  );
  for (const resource of exceeded) {
    const limit = mustParseQuantity(String(hard[resource]));
    hard[resource] = formatQuantity(addQuantities(limit, limit));
  }
  return exceeded.length === 0 ? undefined : `double the quota for ${exceeded.join(', ')}`;
};

const leaveToAutoscaler: Patch = ({ object, finding }) => {
  if (finding.details.isWritten !== true) return undefined;
  delete open(object, 'spec')['replicas'];
  return 'remove spec.replicas';
};

const keepQuorum = podPatch((target) => {
  const isEvicted = target.finding.details.trigger === 'eviction';
  const texts = [
    !isEvicted && separate(target),
    (isEvicted || budgetsOf(target).length === 0) && limitEvictions(target),
  ];
  return texts.filter(Boolean).join(', and ') || undefined;
});

const allowDrain: Patch = ({ object, finding }) =>
  finding.details.budgets === 1 ? allowOneEviction(object) : undefined;

/** A required spread keeps pods off every node that lacks its label. */
const hasLabel = "the nodes need the spread's topology label";
const hasRoom = `the pods may run in each zone or node of the spread, and find room and their data there; ${hasLabel}`;
const isReplaceable = 'replacements become ready unattended, because drains wait for them';
const survivesLoss = 'the application works with one pod fewer';
const mixesVersions = 'an old and a new pod may run at once, also during a migration of their data';
const surge = onlyIf(mixesVersions, startFirst, 'adds-pod');
const replaceInTurn = onlyIf(`${survivesLoss}, and ${mixesVersions}`, stopFirst);

export const replicaPatches: Patches<'replica'> = {
  'single-replica': [
    onlyIf(
      `two pods may run at once: they share all state, need no identity of their own, and elect a leader for work that must happen once; ${hasLabel} and room in each zone`,
      replicate,
      'adds-pod',
    ),
  ],
  'shared-node': [onlyIf(hasRoom, separate)],
  'shared-zone': [onlyIf(hasRoom, separate)],
  'spot-reclaim': [
    onlyIf('the pods may use on-demand nodes, and both kinds of node have room', mixCapacity, 'adds-pod'),
  ],
  eviction: [onlyIf(isReplaceable, podPatch(limitEvictions))],
  quorum: [
    onlyIf(
      `members can move to other nodes with their data, find room there, and rejoin unattended; ${hasLabel}`,
      keepQuorum,
    ),
  ],
  'blocked-drain': [
    onlyIf(
      `${survivesLoss}, and the budget is not meant to force a manual failover`,
      allowDrain,
      'loosens-policy',
    ),
  ],
  'recreate-strategy': [surge, replaceInTurn],
  rollout: [surge, replaceInTurn],
  'volume-attach': [onlyIf('an outage during each rollout is acceptable', recreate)],
  'volume-pinned': [
    onlyIf('you can recreate the class, and none of its claims must bind without a pod', bindLate),
  ],
  unschedulable: [
    replaceInTurn,
    onlyIf('these pods may run side by side, and fail together', preferSeparation, 'adds-pod'),
  ],
  preemption: [onlyIf('these pods may preempt every pod of a lower priority in the cluster', prioritize)],
  quota: [
    onlyIf(
      "the quota's owner agrees, and it is not meant to prevent another pod",
      raiseQuota,
      'loosens-policy',
    ),
  ],
  'replica-drop': [
    onlyIf(
      'another field manager owns spec.replicas first, because it otherwise drops to 1',
      leaveToAutoscaler,
    ),
  ],
};
