/** Describes what a lost host keeps from moving, and how to release it. */

import {
  isNodeLost,
  isNodeReady,
  isNodeSuspect,
  isOutOfService,
  outOfServiceTaint as taint,
} from '../../api/nodes/node-state.ts';
import { isTolerated } from '../../api/nodes/toleration.ts';
import { isPodReady, isPodTerminal, isPodTerminating } from '../../api/pods/state.ts';
import { allowsManyNodes, claimsOf, isAccessibleFrom } from '../../api/storage/binding.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { PersistentVolume, VolumeAttachment } from '../../api/types/storage.ts';
import { listOf } from '../../base/text.ts';
import { keyOf } from '../../client/informer.ts';
import { controllerOf } from '../../controllers/ownership.ts';
import type { Finding } from './finding.ts';
import { describeLostOperators, type OperatorObjects } from './lost-operators.ts';

export const lostHost = 'lost host';

interface Cluster extends OperatorObjects {
  readonly nodes: readonly Node[];
  readonly volumes: readonly PersistentVolume[];
  readonly attachments: readonly VolumeAttachment[];
}

type Problem = Required<Pick<Finding, 'found' | 'remedy'>>;

export function findLostHostProblems(cluster: Cluster): readonly Finding[] {
  return cluster.nodes.flatMap((node) => {
    const problems = [
      ...(isNodeLost(node) ? holdProblems(node, cluster) : []),
      ...(isNodeLost(node) || isNodeSuspect(node) ? operatorProblems(node, cluster) : []),
      ...taintProblems(node),
    ];
    const subject = { what: lostHost, host: node.metadata.name, verdict: 'lacking' } as const;
    return problems.map((problem) => ({ ...subject, ...problem }));
  });
}

function operatorProblems({ metadata }: Node, cluster: Cluster): readonly Problem[] {
  const movable = cluster.pods.filter(
    (pod) => pod.spec.nodeName === metadata.name && wouldMove(pod) && !isHeld(pod, cluster.volumes),
  );
  const problem = describeLostOperators(movable, cluster);
  return problem === undefined ? [] : [problem];
}

/** A driver with `attachRequired: false` has no attachments, so only the pods show that its volumes are in use. */
function isHeld(pod: Pod, volumes: readonly PersistentVolume[]): boolean {
  return controllerOf(pod)?.kind === 'StatefulSet' || volumesOf(pod, volumes).some(isExclusive);
}

/** Returns the ready pods of the same controller that have volumes of their own, and so may have a copy of the data. */
function replicasOf(pod: Pod, pods: readonly Pod[]): readonly Pod[] {
  const owner = controllerOf(pod)?.uid;
  return pods.filter(
    (other) =>
      owner !== undefined &&
      controllerOf(other)?.uid === owner &&
      other.spec.nodeName !== pod.spec.nodeName &&
      isPodReady(other) &&
      claimsOf(other).some((claim) => !claimsOf(pod).includes(claim)),
  );
}

function* holdProblems(node: Node, { nodes, pods, volumes, attachments }: Cluster): Generator<Problem> {
  const { name } = node.metadata;
  const others = nodes
    .filter((other) => other !== node)
    .map(({ metadata }) => ({ name: metadata.name, labels: metadata.labels ?? {} }));
  const canMove = (volume: PersistentVolume): boolean =>
    others.some((other) => isAccessibleFrom(other, volume));
  const own = pods.filter((pod) => pod.spec.nodeName === name && wouldMove(pod));
  const pinned = own.filter((pod) => !volumesOf(pod, volumes).every(canMove));
  const held = own.filter((pod) => !pinned.includes(pod) && isHeld(pod, volumes));
  const used = new Set(held.flatMap((pod) => volumesOf(pod, volumes)));
  const attached = new Set(
    attachments
      .filter(({ spec }) => spec.nodeName === name)
      .map(({ spec }) => spec.source.persistentVolumeName),
  );
  const heldVolumes = volumes.filter(
    (volume) =>
      (used.has(volume) || attached.has(volume.metadata.name)) && isExclusive(volume) && canMove(volume),
  );
  const names = [...held.map((pod) => `the pod ${keyOf(pod)}`), ...heldVolumes.map(volumeText)];
  if (names.length > 0)
    yield { found: `it keeps ${listOf(names)} from moving`, remedy: releaseText(node, held) };
  const replicated = pinned.filter((pod) => replicasOf(pod, pods).length > 0);
  const replicas = [...new Set(replicated.flatMap((pod) => replicasOf(pod, pods)))].map(keyOf);
  for (const [affected, lastResort] of [
    [
      replicated,
      `set the reclaim policy of those volumes to Retain, which keeps their data, and then delete those pods and their claims, so that an application that replicates its data copies it from ${listOf(replicas)}`,
    ],
    [pinned.filter((pod) => !replicated.includes(pod)), 'restore the data from a backup into new claims'],
  ] as const) {
    if (affected.length > 0)
      yield {
        found: `no other node can use the volumes of ${listOf(affected.map(keyOf))}`,
        remedy: `bring the host back; if it is permanently gone, ${lastResort}`,
      };
  }
}

function releaseText({ metadata: { name }, spec }: Node, held: readonly Pod[]): string {
  const existing = spec.taints?.find(({ key, effect }) => key === taint.key && effect === taint.effect);
  const tolerant = held.filter(
    (pod) => !isPodTerminating(pod) && isTolerated(existing ?? taint, pod.spec.tolerations ?? []),
  );
  const commands = [
    ...(existing === undefined
      ? [`kubectl taint node ${name} ${taint.key}=${taint.value}:${taint.effect}`]
      : []),
    ...tolerant.map(({ metadata }) => `kubectl delete pod -n ${metadata.namespace} ${metadata.name}`),
  ];
  if (commands.length === 0)
    return "wait for the release that the taint has started; if this lasts, check the pods' finalizers and the log of the driver's attacher";
  return `make sure that ${name} is powered off, because a host that is only cut off keeps writing, and a second writer can corrupt the data; only then run \`${commands.join(' && ')}\``;
}

function* taintProblems(node: Node): Generator<Problem> {
  if (!isOutOfService(node)) return;
  yield isNodeReady(node)
    ? {
        found: 'it is Ready, but still marked out of service, which keeps pods away',
        remedy: `reboot it to clear its old mounts, which ends the mark; if it has booted since it was marked, run \`kubectl taint node ${node.metadata.name} ${taint.key}-\``,
      }
    : {
        found: 'it is marked out of service',
        remedy: 'boot it; the mark ends when it has booted and is Ready',
      };
}

/** A finished pod holds nothing, unless a StatefulSet needs its name for the replacement. */
function wouldMove(pod: Pod): boolean {
  const owner = controllerOf(pod)?.kind;
  return owner === 'StatefulSet' || (owner !== 'DaemonSet' && !isPodTerminal(pod));
}

function volumesOf(pod: Pod, volumes: readonly PersistentVolume[]): readonly PersistentVolume[] {
  const claims = claimsOf(pod);
  return volumes.filter(
    ({ spec: { claimRef }, status }) =>
      status?.phase === 'Bound' &&
      claimRef?.namespace === pod.metadata.namespace &&
      claims.includes(claimRef?.name ?? ''),
  );
}

function isExclusive({ spec }: PersistentVolume): boolean {
  return !allowsManyNodes(spec);
}

function volumeText({ metadata, spec: { claimRef } }: PersistentVolume): string {
  return claimRef === undefined
    ? `the volume ${metadata.name}`
    : `the volume of ${claimRef.namespace}/${claimRef.name}`;
}
