import { localPathProvisioner, provisionedByAnnotation } from '../../../src/api/storage/binding.ts';
import * as resources from '../../../src/client/resources.ts';
import { isKind } from '../../cluster/cluster-state.ts';
import * as attachments from '../checkers/cluster/attachment-rules.ts';
import * as nodes from '../checkers/cluster/convergence/nodes.ts';
import {
  pendingPodDiscrepancies,
  podScheduledDiscrepancies,
} from '../checkers/cluster/convergence/pending-pods.ts';
import * as volumes from '../checkers/cluster/convergence/volumes.ts';
import { checkNodeWrite, checkUnreadyPod } from '../checkers/cluster/node-rules.ts';
import { checkResourceClaim, resourceClaimDiscrepancies } from '../checkers/cluster/resource-claim-rules.ts';
import * as storage from '../checkers/cluster/storage-writes.ts';
import { isTerminating } from '../checkers/workloads/objects.ts';
import { checkDisruptionMark } from '../checkers/workloads/pod-deletion-reasons.ts';
import { defineGoal } from './goal.ts';
import { defineWriteRule } from './write-rule.ts';

export const plannedStopGraceMillis = 50_000;
const claimRetryMillis = 15_000;
const protectors = ['persistentvolume', 'persistentvolumeclaim', 'volumeattributesclass'];

export const schedulingRules = [
  defineGoal({
    name: 'nodes-converge',
    requires: 'A node is Ready while its kubelet runs, and otherwise Unknown after the grace period.',
    of: ['node-lifecycle-controller'],
    appliesTo: ({ kind }) => kind === 'Node',
    find: nodes.healthDiscrepancies,
    isPublic: true,
    waitMillis: ({ controllers }) =>
      Math.max(plannedStopGraceMillis, controllers.nodeStartupGraceMillis) +
      controllers.nodeMonitorPeriodMillis,
  }),
  defineGoal({
    name: 'nodes-get-tainted',
    requires: "A node's taints and the readiness of its pods follow its conditions.",
    of: ['node-lifecycle-controller'],
    appliesTo: ({ kind }) => kind === 'Node',
    find: nodes.taintDiscrepancies,
    isPublic: true,
  }),
  defineWriteRule({
    name: 'taints-with-cause',
    requires: 'A taint changes only with its condition, and other taints and conditions stay.',
    of: ['node-lifecycle-controller'],
    ref: resources.nodes,
    check: checkNodeWrite,
  }),
  defineWriteRule({
    name: 'marks-pods-of-lost-nodes',
    requires: 'The control plane marks a pod as not Ready only if its node is not Ready.',
    of: ['node-lifecycle-controller'],
    ref: resources.pods,
    check: checkUnreadyPod,
  }),
  defineGoal({
    name: 'pods-get-evicted',
    requires: 'A pod is deleted when its toleration of a NoExecute taint ends.',
    of: ['taint-eviction-controller'],
    find: nodes.evictionDiscrepancies,
    isPublic: true,
  }),
  defineGoal({
    name: 'pods-get-collected',
    requires: 'A pod whose deletion no kubelet will confirm is failed and deleted by force.',
    of: ['pod-garbage-collector-controller'],
    find: nodes.abandonedPodDiscrepancies,
    isPublic: true,
    waitMillis: ({ controllers }) => 2 * controllers.podCollectPeriodMillis,
  }),
  defineWriteRule({
    name: 'marks-disrupted-pods',
    requires: 'A pod gets DisruptionTarget before an eviction, and is failed before a forced deletion.',
    of: ['taint-eviction-controller', 'pod-garbage-collector-controller', 'kube-scheduler'],
    ref: resources.pods,
    verbs: ['delete'],
    check: checkDisruptionMark,
  }),
  defineGoal({
    name: 'pods-get-scheduled',
    requires: 'No pod stays pending while it fits on a node, after preemption if necessary.',
    of: ['kube-scheduler'],
    appliesTo: ({ kind }) => kind === 'Pod',
    find: pendingPodDiscrepancies,
    isPublic: true,
  }),
  defineGoal({
    name: 'reports-unschedulable-pods',
    requires: 'A pod has the condition PodScheduled=False while it fits nowhere, and not once it runs.',
    of: ['kube-scheduler'],
    appliesTo: ({ kind }) => kind === 'Pod',
    find: podScheduledDiscrepancies,
  }),
  defineGoal({
    name: 'volumes-converge',
    requires: 'A claim gets a matching volume or a provisioner, and both report their phase.',
    of: ['persistentvolume-binder-controller'],
    appliesTo: ({ kind }) => kind === 'PersistentVolumeClaim' || kind === 'PersistentVolume',
    find: volumes.bindingDiscrepancies,
    isPublic: true,
    waitMillis: () => claimRetryMillis,
  }),
  defineWriteRule({
    name: 'keeps-bindings',
    requires: 'A volume is not released or given away while its claim exists and names no other.',
    of: ['persistentvolume-binder-controller', 'kube-scheduler'],
    ref: resources.persistentVolumes,
    check: storage.checkKeptBinding,
  }),
  defineWriteRule({
    name: 'binds-best-volume',
    requires: 'A claim gets the volume that is reserved for it, or else the smallest that matches.',
    of: ['persistentvolume-binder-controller'],
    ref: resources.persistentVolumes,
    check: storage.checkChosenVolume,
  }),
  defineWriteRule({
    name: 'binds-volume-first',
    requires: 'A claim is bound only after its volume, whose capacity and access modes it reports.',
    of: ['persistentvolume-binder-controller'],
    ref: resources.persistentVolumeClaims,
    check: storage.checkBoundClaim,
  }),
  defineGoal({
    name: 'local-volumes-converge',
    requires: 'A local volume is provisioned once its node is known, and reclaimed after its claim.',
    of: ['local-path-provisioner'],
    appliesTo: ({ metadata }) => metadata.annotations?.[provisionedByAnnotation] === localPathProvisioner,
    find: volumes.localVolumeDiscrepancies,
    isPublic: true,
  }),
  defineWriteRule({
    name: 'cleans-before-deleting',
    requires: 'A local volume is deleted only after its data or its node.',
    of: ['local-path-provisioner'],
    ref: resources.persistentVolumes,
    verbs: ['delete'],
    check: storage.checkCleanedVolume,
  }),
  defineGoal({
    name: 'ephemeral-claims-exist',
    requires: 'An active pod has a claim for each ephemeral volume.',
    of: ['ephemeral-volume-controller'],
    appliesTo: (one) => isKind(one, resources.pods) && !!one.spec.volumes?.some((each) => each['ephemeral']),
    find: volumes.ephemeralDiscrepancies,
    isPublic: true,
  }),
  defineWriteRule({
    name: 'claims-follow-templates',
    requires: "A claim that is created for a pod has its template's labels, and an active pod controls it.",
    of: ['ephemeral-volume-controller', 'resourceclaim-controller'],
    verbs: ['create'],
    check: storage.checkTemplatedClaim,
  }),
  defineGoal({
    name: 'protection-ends',
    requires: 'A deleted claim, volume or VolumeAttributesClass loses its finalizer once it is unused.',
    of: protectors.map((kind) => `${kind}-protection-controller`),
    appliesTo: (one) => isTerminating(one) && protectors.includes(one.kind!.toLowerCase()),
    find: volumes.protectionDiscrepancies,
    isPublic: true,
  }),
  defineWriteRule({
    name: 'protects-storage',
    requires: 'A protection finalizer is removed only from an object that is deleted and unused.',
    of: protectors.map((kind) => `${kind}-protection-controller`),
    check: storage.checkProtection,
  }),
  defineGoal({
    name: 'volumes-get-attached',
    requires: "A free disk is attached for its pods, and a node's status lists its attached disks.",
    of: ['persistentvolume-attach-detach-controller'],
    appliesTo: ({ kind }) => kind === 'VolumeAttachment',
    find: attachments.attachmentDiscrepancies,
  }),
  defineGoal({
    name: 'volumes-get-detached',
    requires: 'An unneeded disk is detached once it is unmounted, or from a lost node after six minutes.',
    of: ['persistentvolume-attach-detach-controller'],
    appliesTo: (one) => one.kind === 'VolumeAttachment' && isTerminating(one),
    find: attachments.detachmentDiscrepancies,
    isPublic: true,
  }),
  defineWriteRule({
    name: 'attaches-to-one-node',
    requires: 'A disk for one node is attached only while no other node has it.',
    of: ['persistentvolume-attach-detach-controller'],
    ref: resources.volumeAttachments,
    verbs: ['create'],
    check: attachments.checkNewAttachment,
  }),
  defineGoal({
    name: 'resource-claims-converge',
    requires: 'A pod gets the ResourceClaims of its templates, and loses its devices when it ends.',
    of: ['resourceclaim-controller'],
    appliesTo: ({ kind }) => kind === 'ResourceClaim',
    find: resourceClaimDiscrepancies,
  }),
  defineWriteRule({
    name: 'keeps-used-devices',
    requires: 'A pod that may still run keeps its ResourceClaims and its reservations.',
    of: ['resourceclaim-controller'],
    ref: resources.resourceClaims,
    check: checkResourceClaim,
  }),
];
