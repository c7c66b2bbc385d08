/**
 * Lists the kinds and fields whose changes a simulated part reads, or that cannot affect a run.
 *
 * Invariant: whatever is not listed is not simulated, so a new kind or field of the API is a gap until it is added here.
 */

import { equalJson, listOf, mapOf, type JsonMap } from '../../../src/api/formats/json.ts';

const words = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));

/** ignored-objects.ts has further conditions for some of these. */
export const simulatedKinds = words(`
  Pod PodTemplate ReplicationController ReplicaSet Deployment StatefulSet DaemonSet Job CronJob ControllerRevision
  HorizontalPodAutoscaler PodDisruptionBudget PriorityClass LimitRange ResourceQuota Namespace Node Lease Event
  Service Endpoints EndpointSlice Ingress IngressClass NetworkPolicy ConfigMap Secret
  PersistentVolume PersistentVolumeClaim StorageClass CustomResourceDefinition APIService
  ServiceAccount Role RoleBinding ClusterRole ClusterRoleBinding CertificateSigningRequest
  FlowSchema PriorityLevelConfiguration MutatingWebhookConfiguration ValidatingWebhookConfiguration
  MutatingAdmissionPolicy MutatingAdmissionPolicyBinding ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding`);

/** By the name of the struct in the API schema. changed-fields.ts has further conditions for some of these. */
export const simulatedFields = {
  PodSpec: words(`
    containers initContainers volumes restartPolicy terminationGracePeriodSeconds activeDeadlineSeconds readinessGates
    nodeSelector nodeName affinity tolerations topologySpreadConstraints schedulerName schedulingGates schedulingGroup
    priority priorityClassName preemptionPolicy overhead resources os hostNetwork`),
  Container: words(`
    name image imagePullPolicy env envFrom ports volumeMounts resources resizePolicy restartPolicy restartPolicyRules
    startupProbe readinessProbe livenessProbe lifecycle terminationMessagePath terminationMessagePolicy stdin stdinOnce tty`),
  Probe: words(`
    initialDelaySeconds timeoutSeconds periodSeconds successThreshold failureThreshold terminationGracePeriodSeconds`),
  Volume: words('name emptyDir configMap secret projected downwardAPI persistentVolumeClaim ephemeral'),
  ServiceSpec: words(`
    type selector ports clusterIP clusterIPs externalName publishNotReadyAddresses
    internalTrafficPolicy externalTrafficPolicy trafficDistribution healthCheckNodePort`),
  PersistentVolumeSpec: words(
    'capacity accessModes claimRef persistentVolumeReclaimPolicy storageClassName nodeAffinity',
  ),
  NodeSpec: words('unschedulable taints'),
  ServiceAccount: words('apiVersion kind metadata secrets'),
};

/** The names of variables and annotations that only describe a version, or set how much it logs. */
export const descriptiveName =
  /(?:^|[_./-])(?:v|ver|version|rev|revision|release|build|commit|sha|tag|checksum|generation|rollout|restart(?:ed)?|deploy(?:ed)?|change-cause|log_?level)(?:[_-]?(?:id|at|number|time))?$/i;

/** The annotations for which no program outside the simulation changes how a pod runs. */
export const inertAnnotation =
  /^[^./]*(?:\/|$)|\b(?:kubectl\.kubernetes\.io|controller\.kubernetes\.io|prometheus\.io|helm\.sh|argoproj\.io|drydock\.dev|example\.com)\//;

/** Returns the keys whose values differ. An empty map or list equals an absent one. */
export function changedKeys(before: unknown, after: unknown): readonly string[] {
  const [old, next] = [mapOf(before), mapOf(after)];
  const valueOf = (map: JsonMap, key: string): unknown =>
    equalJson(map[key], {}) || equalJson(map[key], []) ? null : (map[key] ?? null);
  return Object.keys({ ...old, ...next }).filter((key) => !equalJson(valueOf(old, key), valueOf(next, key)));
}

export function unlistedChanges(
  struct: keyof typeof simulatedFields,
  before: unknown,
  after: unknown,
): readonly string[] {
  return changedKeys(before, after).filter((field) => !simulatedFields[struct].has(field));
}

/** Returns the items of a list by the value of their field `key`. */
export function keyedBy(key: string, list: unknown): JsonMap {
  return Object.fromEntries(listOf(list).map((item) => [String(mapOf(item)[key]), item]));
}
