import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import { certificateApproval, certificateSigning, certificateSubjectRestriction } from './certificates.ts';
import { defaultIngressClass } from './default-ingress-class.ts';
import { defaultStorageClass } from './default-storage-class.ts';
import { defaultTolerationSeconds } from './default-toleration-seconds.ts';
import { mutatingAdmissionPolicy } from './dynamic/mutating-admission-policy.ts';
import { validatingAdmissionPolicy } from './dynamic/validating-admission-policy.ts';
import { mutatingAdmissionWebhook, validatingAdmissionWebhook } from './dynamic/webhooks.ts';
import { limitRanger } from './limit-ranger.ts';
import { namespaceLifecycle } from './namespace-lifecycle.ts';
import { nodeRestriction } from './node-restriction.ts';
import { persistentVolumeClaimResize } from './persistent-volume-claim-resize.ts';
import { podResizeValidator } from './pod-resize-validator.ts';
import { podSecurity } from './pod-security.ts';
import { podTopologyLabels } from './pod-topology-labels.ts';
import { priority } from './priority.ts';
import { resourceQuota } from './resource-quota.ts';
import { runtimeClass } from './runtime-class.ts';
import { serviceAccount } from './service-account.ts';
import { storageObjectInUseProtection } from './storage-object-in-use-protection.ts';
import { taintCopyNodes } from './taint-copy-nodes.ts';
import { taintNodesByCondition } from './taint-nodes-by-condition.ts';
import { unsupportedFields } from './unsupported-fields.ts';

/** All plugins, by the names that flags use, in the order in which they run. */
export const admissionPlugins: readonly {
  readonly name: string;
  readonly isDefault: boolean;
  readonly create: (context: AdmissionContext) => AdmissionPlugin;
}[] = [
  { name: 'NamespaceLifecycle', isDefault: true, create: namespaceLifecycle },
  { name: 'LimitRanger', isDefault: true, create: limitRanger },
  { name: 'ServiceAccount', isDefault: true, create: serviceAccount },
  { name: 'NodeRestriction', isDefault: false, create: nodeRestriction },
  { name: 'TaintNodesByCondition', isDefault: true, create: taintNodesByCondition },
  { name: 'PodSecurity', isDefault: true, create: podSecurity },
  { name: 'Priority', isDefault: true, create: priority },
  { name: 'DefaultTolerationSeconds', isDefault: true, create: defaultTolerationSeconds },
  { name: 'DefaultStorageClass', isDefault: true, create: defaultStorageClass },
  { name: 'StorageObjectInUseProtection', isDefault: true, create: storageObjectInUseProtection },
  { name: 'PersistentVolumeClaimResize', isDefault: true, create: persistentVolumeClaimResize },
  { name: 'RuntimeClass', isDefault: true, create: runtimeClass },
  { name: 'CertificateApproval', isDefault: true, create: certificateApproval },
  { name: 'CertificateSigning', isDefault: true, create: certificateSigning },
  { name: 'CertificateSubjectRestriction', isDefault: true, create: certificateSubjectRestriction },
  { name: 'DefaultIngressClass', isDefault: true, create: defaultIngressClass },
  { name: 'PodTopologyLabels', isDefault: true, create: podTopologyLabels },
  { name: 'PodResizeValidator', isDefault: true, create: podResizeValidator },
  { name: 'MutatingAdmissionPolicy', isDefault: true, create: mutatingAdmissionPolicy },
  { name: 'MutatingAdmissionWebhook', isDefault: true, create: mutatingAdmissionWebhook },
  // Not a default, because a standalone API server may serve Kubernetes' own kubelets.
  { name: 'UnsupportedFields', isDefault: false, create: unsupportedFields },
  // Only for a restored copy. It follows the webhooks, so that none of them can remove the taint.
  { name: 'TaintCopyNodes', isDefault: false, create: taintCopyNodes },
  { name: 'ValidatingAdmissionPolicy', isDefault: true, create: validatingAdmissionPolicy },
  { name: 'ValidatingAdmissionWebhook', isDefault: true, create: validatingAdmissionWebhook },
  { name: 'ResourceQuota', isDefault: true, create: resourceQuota },
];
