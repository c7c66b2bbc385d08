import { mutatingPolicyBindings, validatingPolicyBindings } from '../kinds/admissionpolicybindings.ts';
import { apiServices } from '../kinds/apiservices.ts';
import { certificateSigningRequests } from '../kinds/certificatesigningrequests.ts';
import { clusterRoles } from '../kinds/clusterroles.ts';
import { configMaps } from '../kinds/configmaps.ts';
import { controllerRevisions } from '../kinds/controllerrevisions.ts';
import { cronJobs } from '../kinds/cronjobs.ts';
import { csiDrivers } from '../kinds/csidrivers.ts';
import { csiNodes } from '../kinds/csinodes.ts';
import { csiStorageCapacities } from '../kinds/csistoragecapacities.ts';
import { customResourceDefinitions } from '../kinds/customresourcedefinitions.ts';
import { daemonSets } from '../kinds/daemonsets.ts';
import { deployments } from '../kinds/deployments.ts';
import { deviceClasses } from '../kinds/deviceclasses.ts';
import { endpoints } from '../kinds/endpoints.ts';
import { endpointSlices } from '../kinds/endpointslices.ts';
import { events, eventsV1 } from '../kinds/events.ts';
import { flowSchemas } from '../kinds/flowschemas.ts';
import { horizontalPodAutoscalers, horizontalPodAutoscalersV1 } from '../kinds/horizontalpodautoscalers.ts';
import { ingressClasses } from '../kinds/ingressclasses.ts';
import { ingresses } from '../kinds/ingresses.ts';
import { ipAddresses } from '../kinds/ipaddresses.ts';
import { jobs } from '../kinds/jobs.ts';
import { leases } from '../kinds/leases.ts';
import { limitRanges } from '../kinds/limitranges.ts';
import { mutatingPolicies } from '../kinds/mutatingadmissionpolicies.ts';
import { namespaces } from '../kinds/namespaces.ts';
import { networkPolicies } from '../kinds/networkpolicies.ts';
import { nodes } from '../kinds/nodes.ts';
import { persistentVolumeClaims } from '../kinds/persistentvolumeclaims.ts';
import { persistentVolumes } from '../kinds/persistentvolumes.ts';
import { podDisruptionBudgets } from '../kinds/poddisruptionbudgets.ts';
import { pods } from '../kinds/pods.ts';
import { podTemplates } from '../kinds/podtemplates.ts';
import { priorityClasses } from '../kinds/priorityclasses.ts';
import { priorityLevelConfigurations } from '../kinds/prioritylevelconfigurations.ts';
import { replicaSets } from '../kinds/replicasets.ts';
import { replicationControllers } from '../kinds/replicationcontrollers.ts';
import { resourceClaims, resourceClaimTemplates } from '../kinds/resourceclaims.ts';
import { resourceQuotas } from '../kinds/resourcequotas.ts';
import { resourceSlices } from '../kinds/resourceslices.ts';
import { clusterRoleBindings, roleBindings } from '../kinds/rolebindings.ts';
import { roles } from '../kinds/roles.ts';
import { runtimeClasses } from '../kinds/runtimeclasses.ts';
import { secrets } from '../kinds/secrets.ts';
import { serviceAccounts } from '../kinds/serviceaccounts.ts';
import { serviceCidrs } from '../kinds/servicecidrs.ts';
import { services } from '../kinds/services.ts';
import { statefulSets } from '../kinds/statefulsets.ts';
import { storageClasses } from '../kinds/storageclasses.ts';
import { validatingPolicies } from '../kinds/validatingadmissionpolicies.ts';
import { volumeAttachments } from '../kinds/volumeattachments.ts';
import { volumeAttributesClasses } from '../kinds/volumeattributesclasses.ts';
import { mutatingWebhooks, validatingWebhooks } from '../kinds/webhookconfigurations.ts';
import type { Resource } from './resource.ts';

/** All built-in resources, sorted by group and name as discovery lists them. */
export const builtinResources: readonly Resource[] = [
  configMaps,
  endpoints,
  events,
  limitRanges,
  namespaces,
  nodes,
  persistentVolumeClaims,
  persistentVolumes,
  pods,
  podTemplates,
  replicationControllers,
  resourceQuotas,
  secrets,
  serviceAccounts,
  services,
  apiServices,
  controllerRevisions,
  daemonSets,
  deployments,
  replicaSets,
  statefulSets,
  eventsV1,
  horizontalPodAutoscalers,
  horizontalPodAutoscalersV1,
  cronJobs,
  jobs,
  certificateSigningRequests,
  ingressClasses,
  ingresses,
  ipAddresses,
  networkPolicies,
  serviceCidrs,
  podDisruptionBudgets,
  clusterRoleBindings,
  clusterRoles,
  roleBindings,
  roles,
  csiDrivers,
  csiNodes,
  csiStorageCapacities,
  storageClasses,
  volumeAttachments,
  volumeAttributesClasses,
  mutatingPolicies,
  mutatingPolicyBindings,
  mutatingWebhooks,
  validatingPolicies,
  validatingPolicyBindings,
  validatingWebhooks,
  customResourceDefinitions,
  priorityClasses,
  leases,
  runtimeClasses,
  endpointSlices,
  deviceClasses,
  resourceClaims,
  resourceClaimTemplates,
  resourceSlices,
  flowSchemas,
  priorityLevelConfigurations,
];

/** Returns the resource with this group, version and plural name, if it is served. */
export function findResource(
  resources: readonly Resource[],
  group: string,
  version: string,
  resource: string,
): Resource | undefined {
  return resources.find((one) => one.group === group && one.version === version && one.resource === resource);
}
