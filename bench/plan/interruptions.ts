/** Finds what a change stops or interrupts, even though nothing keeps its steps from finishing. */

import { isNodePod } from '../../sim/manifests/dumps/node-pods.ts';
import { listOf, mapOf, textOf } from '../../src/api/formats/json.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import type { Node } from '../../src/api/types/node.ts';
import { keyOf } from '../../src/client/informer.ts';
import type { Execution } from './carry-out.ts';
import { createStatusReader, groupByBudget } from './health.ts';
import type { Inventory, PlanPod } from './inventory.ts';
import { isNotReady, nameOf } from './nodes.ts';
import type { Interruption } from './plan-types.ts';

type Kind = Interruption['kind'];

/** The annotations that keep an autoscaler or the descheduler away from a pod or a node, with their values. */
export const protections = Object.entries({
  'cluster-autoscaler.kubernetes.io/safe-to-evict': /^(false|on-completion)$/,
  'cluster-autoscaler.kubernetes.io/scale-down-disabled': /^true$/,
  'karpenter.sh/do-not-disrupt': /^(true$|\d)/,
  'karpenter.sh/do-not-evict': /^true$/,
  'karpenter.sh/do-not-consolidate': /^true$/,
  'descheduler.alpha.kubernetes.io/prefer-no-eviction': /^/,
});

const podTests: readonly (readonly [Kind, (pod: PlanPod) => boolean | undefined])[] = [
  ['job', ({ application, object }) => application.kind === 'Job' || object.spec.restartPolicy !== 'Always'],
  ['no-retry', ({ application }) => hasNoRetry(application)],
  ['no-owner', ({ application }) => application.kind === 'Pod'],
  [
    'local-data',
    ({ object }) =>
      object.spec.volumes?.some(
        (volume) => 'emptyDir' in volume || 'hostPath' in volume || 'ephemeral' in volume,
      ),
  ],
  ['protected', ({ object }) => isProtected(object)],
];

/** An eviction counts as a failure, unless a rule of the Job ignores disruptions. */
function hasNoRetry({ spec, failures = 0 }: PlanPod['application']): boolean {
  const { backoffLimit, backoffLimitPerIndex, podFailurePolicy } = mapOf(spec);
  // The first rule that matches decides, and a rule about exit codes may match that of a killed container.
  const rule = listOf(mapOf(podFailurePolicy)['rules'])
    .map(mapOf)
    .find(
      ({ action, onPodConditions }) =>
        textOf(action).startsWith('Fail') || (action === 'Ignore' && onPodConditions !== undefined),
    );
  if (rule !== undefined) return rule['action'] !== 'Ignore';
  return backoffLimitPerIndex === 0 || Number(backoffLimit) <= failures;
}

export function isProtected({ metadata: { annotations = {} } }: ApiObject): boolean {
  return protections.some(([key, value]) => key in annotations && value.test(annotations[key]!));
}

/** Returns the reasons why a user may not want this pod to be evicted. */
export function interruptionsOf(pod: PlanPod): readonly Kind[] {
  return podTests.filter(([, applies]) => applies(pod)).map(([kind]) => kind);
}

/** Returns the pods of other nodes than `nodes` whose DaemonSet keeps no healthy pod, or too few for its budget. */
export function stoppedDaemons(inventory: Inventory, nodes: readonly Node[]): readonly PlanPod[] {
  const daemonsOn = (some: readonly Node[]): readonly PlanPod[] =>
    some
      .filter((node) => !isNotReady(node))
      .flatMap((node) => inventory.podsOfNode(node))
      .filter(
        ({ application, view, isFailing }) =>
          application.kind === 'DaemonSet' && view.nodeName !== undefined && !isFailing,
      );
  const kept = new Set(nodes);
  const [left, gone] = [daemonsOn(nodes), daemonsOn(inventory.nodes.filter((node) => !kept.has(node)))];
  const running = new Set(left.map(({ application }) => application));
  const readStatus = createStatusReader(inventory, left);
  const broken = new Set(
    [...groupByBudget(gone).keys()].filter((budget) => {
      const { currentHealthy = 0, desiredHealthy = 0 } = readStatus(budget, () => true);
      return currentHealthy < desiredHealthy;
    }),
  );
  return gone.filter((pod) => !running.has(pod.application) || pod.budgets.some((each) => broken.has(each)));
}

export function findInterruptions(
  inventory: Inventory,
  { placement, stopped, delayed, unfit }: Execution,
): readonly Interruption[] {
  const nodes = [...placement.nodes.values()];
  const removed = inventory.nodes.filter((node) => !placement.nodes.has(nameOf(node)));
  // The kubelet appends the name of its node to that of a static pod.
  const staticPodsOn = (node: Node): readonly string[] =>
    inventory
      .podsOfNode(node)
      .filter(({ application }) => application.kind !== 'DaemonSet')
      .map(({ view }) => view.key.replace(`-${nameOf(node)}`, ''));
  const staticPods = new Set(nodes.flatMap(staticPodsOn));
  // A drain also waits for the finished and terminating pods, which the inventory leaves out.
  const drained = new Set<string | undefined>(removed.map(nameOf));
  const finalized = inventory.dump.pods.filter(
    (pod) =>
      drained.has(pod.spec.nodeName) &&
      !isNodePod(pod) &&
      pod.metadata.finalizers?.some((name) => !name.startsWith('batch.kubernetes.io/')),
  );
  const found = [
    ...named('finalizer', finalized.map(keyOf)),
    ...named(
      'daemon',
      stoppedDaemons(inventory, nodes).map(({ application }) => application.name),
    ),
    ...named(
      'static',
      removed.flatMap(staticPodsOn).filter((name) => !staticPods.has(name)),
    ),
    ...named(
      'protected',
      removed.filter(isProtected).map((node) => `node ${nameOf(node)}`),
    ),
    ...[...stopped].flatMap((pod) => interruptionsOf(pod).map((kind) => ({ kind, name: pod.view.key }))),
    ...named(
      'delayed',
      Array.from(delayed, ({ view }) => view.key),
    ),
    ...named(
      'placeholder',
      [...unfit.keys()].filter((pod) => pod.isPlaceholder).map(({ view }) => view.key),
    ),
  ];
  return Array.from(
    Map.groupBy(found, ({ kind }) => kind),
    ([kind, group]) => ({ kind, names: group.map(({ name }) => name) }),
  );
}

function named(kind: Kind, names: readonly string[]): readonly { kind: Kind; name: string }[] {
  return Array.from(new Set(names), (name) => ({ kind, name }));
}
