import type { ValidatingAdmissionPolicy } from '../api/types/admission.ts';
import type { Lease } from '../api/types/coordination.ts';
import type {
  ConfigMap,
  CoreEvent,
  Namespace,
  ReplicationController,
  ResourceQuota,
  Secret,
  ServiceAccount,
} from '../api/types/core.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { Node, RuntimeClass } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import type { PodDisruptionBudget } from '../api/types/policy.ts';
import type { ClusterRole } from '../api/types/rbac.ts';
import type { EndpointSlice, Endpoints, Service } from '../api/types/service.ts';
import type * as apps from '../api/types/apps.ts';
import type * as autoscaling from '../api/types/autoscaling.ts';
import type * as batch from '../api/types/batch.ts';
import type * as certificates from '../api/types/certificates.ts';
import type { ResourceClaim, ResourceClaimTemplate } from '../api/types/devices.ts';
import type { IpAddress, NetworkPolicy, ServiceCidr } from '../api/types/networking.ts';
import type * as storage from '../api/types/storage.ts';
import type { ResourceRef } from './api-client.ts';

/** References to the resources that drydock's components use. */
export const namespaces: ResourceRef<Namespace> = global('v1', 'namespaces', 'Namespace');
export const nodes: ResourceRef<Node> = global('v1', 'nodes', 'Node');
export const runtimeClasses: ResourceRef<RuntimeClass> = global(
  'node.k8s.io/v1',
  'runtimeclasses',
  'RuntimeClass',
);
export const pods: ResourceRef<Pod> = namespaced('v1', 'pods', 'Pod');
export const replicationControllers: ResourceRef<ReplicationController> = namespaced(
  'v1',
  'replicationcontrollers',
  'ReplicationController',
);
export const services: ResourceRef<Service> = namespaced('v1', 'services', 'Service');
export const configMaps: ResourceRef<ConfigMap> = namespaced('v1', 'configmaps', 'ConfigMap');
export const secrets: ResourceRef<Secret> = namespaced('v1', 'secrets', 'Secret');
export const serviceAccounts: ResourceRef<ServiceAccount> = namespaced(
  'v1',
  'serviceaccounts',
  'ServiceAccount',
);
export const resourceQuotas: ResourceRef<ResourceQuota> = namespaced('v1', 'resourcequotas', 'ResourceQuota');
export const events: ResourceRef<CoreEvent> = namespaced('v1', 'events', 'Event');
export const replicaSets: ResourceRef<apps.ReplicaSet> = namespaced('apps/v1', 'replicasets', 'ReplicaSet');
export const deployments: ResourceRef<apps.Deployment> = namespaced('apps/v1', 'deployments', 'Deployment');
export const statefulSets: ResourceRef<apps.StatefulSet> = namespaced(
  'apps/v1',
  'statefulsets',
  'StatefulSet',
);
export const daemonSets: ResourceRef<apps.DaemonSet> = namespaced('apps/v1', 'daemonsets', 'DaemonSet');
export const controllerRevisions: ResourceRef<apps.ControllerRevision> = namespaced(
  'apps/v1',
  'controllerrevisions',
  'ControllerRevision',
);
export const jobs: ResourceRef<batch.Job> = namespaced('batch/v1', 'jobs', 'Job');
export const cronJobs: ResourceRef<batch.CronJob> = namespaced('batch/v1', 'cronjobs', 'CronJob');
export const persistentVolumeClaims: ResourceRef<storage.PersistentVolumeClaim> = namespaced(
  'v1',
  'persistentvolumeclaims',
  'PersistentVolumeClaim',
);
export const persistentVolumes: ResourceRef<storage.PersistentVolume> = global(
  'v1',
  'persistentvolumes',
  'PersistentVolume',
);
export const storageClasses: ResourceRef<storage.StorageClass> = global(
  'storage.k8s.io/v1',
  'storageclasses',
  'StorageClass',
);
export const volumeAttributesClasses: ResourceRef<ApiObject> = global(
  'storage.k8s.io/v1',
  'volumeattributesclasses',
  'VolumeAttributesClass',
);
export const csiNodes: ResourceRef<storage.CsiNode> = global('storage.k8s.io/v1', 'csinodes', 'CSINode');
export const csiDrivers: ResourceRef<storage.CsiDriver> = global(
  'storage.k8s.io/v1',
  'csidrivers',
  'CSIDriver',
);
export const csiStorageCapacities: ResourceRef<storage.CsiStorageCapacity> = namespaced(
  'storage.k8s.io/v1',
  'csistoragecapacities',
  'CSIStorageCapacity',
);
export const volumeAttachments: ResourceRef<storage.VolumeAttachment> = global(
  'storage.k8s.io/v1',
  'volumeattachments',
  'VolumeAttachment',
);
export const resourceClaims: ResourceRef<ResourceClaim> = namespaced(
  'resource.k8s.io/v1',
  'resourceclaims',
  'ResourceClaim',
);
export const resourceClaimTemplates: ResourceRef<ResourceClaimTemplate> = namespaced(
  'resource.k8s.io/v1',
  'resourceclaimtemplates',
  'ResourceClaimTemplate',
);
export const podDisruptionBudgets: ResourceRef<PodDisruptionBudget> = namespaced(
  'policy/v1',
  'poddisruptionbudgets',
  'PodDisruptionBudget',
);
export const endpointSlices: ResourceRef<EndpointSlice> = namespaced(
  'discovery.k8s.io/v1',
  'endpointslices',
  'EndpointSlice',
);
export const endpoints: ResourceRef<Endpoints> = namespaced('v1', 'endpoints', 'Endpoints');
export const networkPolicies: ResourceRef<NetworkPolicy> = namespaced(
  'networking.k8s.io/v1',
  'networkpolicies',
  'NetworkPolicy',
);
export const serviceCidrs: ResourceRef<ServiceCidr> = global(
  'networking.k8s.io/v1',
  'servicecidrs',
  'ServiceCIDR',
);
export const ipAddresses: ResourceRef<IpAddress> = global('networking.k8s.io/v1', 'ipaddresses', 'IPAddress');
export const leases: ResourceRef<Lease> = namespaced('coordination.k8s.io/v1', 'leases', 'Lease');
export const validatingAdmissionPolicies: ResourceRef<ValidatingAdmissionPolicy> = global(
  'admissionregistration.k8s.io/v1',
  'validatingadmissionpolicies',
  'ValidatingAdmissionPolicy',
);
export const clusterRoles: ResourceRef<ClusterRole> = global(
  'rbac.authorization.k8s.io/v1',
  'clusterroles',
  'ClusterRole',
);
export const horizontalPodAutoscalers: ResourceRef<autoscaling.HorizontalPodAutoscaler> = namespaced(
  'autoscaling/v2',
  'horizontalpodautoscalers',
  'HorizontalPodAutoscaler',
);
export const podMetrics: ResourceRef<autoscaling.PodMetrics> = namespaced(
  'metrics.k8s.io/v1beta1',
  'pods',
  'PodMetrics',
);
export const certificateSigningRequests: ResourceRef<certificates.CertificateSigningRequest> = global(
  'certificates.k8s.io/v1',
  'certificatesigningrequests',
  'CertificateSigningRequest',
);
export const subjectAccessReviews: ResourceRef<certificates.SubjectAccessReview> = global(
  'authorization.k8s.io/v1',
  'subjectaccessreviews',
  'SubjectAccessReview',
);
export const tokenReviews: ResourceRef<certificates.TokenReview> = global(
  'authentication.k8s.io/v1',
  'tokenreviews',
  'TokenReview',
);

type UntypedRef = Omit<ResourceRef<ApiObject>, 'type'>;

function namespaced(apiVersion: string, resource: string, kind: string): UntypedRef {
  return { ...groupVersion(apiVersion), resource, kind, namespaced: true };
}

function global(apiVersion: string, resource: string, kind: string): UntypedRef {
  return { ...groupVersion(apiVersion), resource, kind, namespaced: false };
}

function groupVersion(apiVersion: string): Pick<UntypedRef, 'group' | 'version'> {
  const [group, version] = apiVersion.split('/') as [string, string?];
  return version === undefined ? { group: '', version: group } : { group, version };
}
