/**
 * Lists the kinds and fields that a simulated part reads, or that cannot affect a run.
 *
 * Invariant: whatever is not listed is not simulated, so a new kind or field of the API is a gap until it is added here.
 */

import { equalJson, listOf, mapOf, type JsonMap } from '../../../src/api/formats/json.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';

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
  PersistentVolumeSpec: words(
    'capacity accessModes claimRef persistentVolumeReclaimPolicy storageClassName nodeAffinity',
  ),
  NodeSpec: words('unschedulable taints'),
  ServiceAccount: words('apiVersion kind metadata secrets'),
};

/**
 * The fields of one struct. `name=a|b` covers only those values. An `assumed` field is irrelevant while it keeps its value,
 * because a client is assumed to fit the address, protocol or controller with which it starts.
 */
type Classes = Readonly<Partial<Record<(typeof fieldClasses)[number], string>>>;
const fieldClasses = ['simulated', 'irrelevant', 'assumed'] as const;
/** By the path of a struct in its object, without list indexes. A label selector has no entry. */
type KindFields = Readonly<Record<string, Classes>>;

const root = { '': { simulated: 'spec', irrelevant: 'apiVersion kind metadata status' } };
const ingressBackend = (path: string): KindFields => ({
  [path]: { simulated: 'service' },
  [`${path}.service`]: { simulated: 'name port' },
  [`${path}.service.port`]: { simulated: 'name number' },
});
const route = (spec: string, rule: string): KindFields => ({
  ...root,
  spec: { simulated: `parentRefs rules useDefaultGateways=None ${spec}` },
  'spec.parentRefs': { simulated: 'group kind=Gateway name namespace port sectionName' },
  'spec.rules': { simulated: `backendRefs ${rule}`, irrelevant: 'name' },
  'spec.rules.backendRefs': { simulated: 'group= kind=Service name namespace port weight' },
});
const valueMatch = { simulated: 'name type value' };
const policyPorts = { simulated: 'protocol port endPort' };
const policyPeer = { simulated: 'podSelector namespaceSelector ipBlock' };
const metricTarget = { simulated: 'type value averageValue averageUtilization' };
const scalingRules = (path: string): KindFields => ({
  [path]: { simulated: 'stabilizationWindowSeconds selectPolicy policies tolerance' },
  [`${path}.policies`]: { simulated: 'type value periodSeconds' },
});

/** The kinds on the path of a request or of a scaling decision. Any other field that is set there is a gap. */
export const pathFields: Readonly<Record<string, KindFields>> = {
  Service: {
    ...root,
    spec: {
      simulated: `type selector ports clusterIP clusterIPs externalName publishNotReadyAddresses sessionAffinity=None
        internalTrafficPolicy externalTrafficPolicy trafficDistribution healthCheckNodePort`,
      irrelevant: 'sessionAffinityConfig',
      assumed: `externalIPs ipFamilies ipFamilyPolicy
        loadBalancerIP loadBalancerClass loadBalancerSourceRanges allocateLoadBalancerNodePorts`,
    },
    'spec.ports': { simulated: 'name protocol port targetPort', assumed: 'appProtocol nodePort' },
  },
  EndpointSlice: {
    '': { simulated: 'addressType=IPv4|IPv6 endpoints ports', irrelevant: 'apiVersion kind metadata' },
    endpoints: {
      simulated: 'addresses conditions targetRef nodeName hints',
      irrelevant: 'hostname zone deprecatedTopology',
    },
    'endpoints.conditions': { simulated: 'ready serving terminating' },
    'endpoints.targetRef': {
      simulated: 'uid',
      irrelevant: 'apiVersion kind namespace name resourceVersion fieldPath',
    },
    'endpoints.hints': { simulated: 'forZones forNodes' },
    'endpoints.hints.forZones': { simulated: 'name' },
    'endpoints.hints.forNodes': { simulated: 'name' },
    ports: { simulated: 'name protocol port', irrelevant: 'appProtocol' },
  },
  Ingress: {
    ...root,
    spec: { simulated: 'ingressClassName defaultBackend tls rules' },
    'spec.tls': { simulated: 'hosts secretName' },
    'spec.rules': { simulated: 'host http' },
    'spec.rules.http': { simulated: 'paths' },
    'spec.rules.http.paths': { simulated: 'path pathType backend' },
    ...ingressBackend('spec.rules.http.paths.backend'),
    ...ingressBackend('spec.defaultBackend'),
  },
  IngressClass: {
    '': { simulated: 'spec', irrelevant: 'apiVersion kind metadata' },
    spec: { assumed: 'controller' },
  },
  Gateway: {
    ...root,
    spec: {
      simulated: 'listeners',
      irrelevant: 'allowedListeners defaultScope',
      assumed: 'gatewayClassName addresses',
    },
    'spec.listeners': { simulated: 'name hostname port allowedRoutes tls', assumed: 'protocol' },
    'spec.listeners.allowedRoutes': { simulated: 'kinds namespaces' },
    'spec.listeners.allowedRoutes.kinds': { simulated: 'kind', irrelevant: 'group' },
    'spec.listeners.allowedRoutes.namespaces': { simulated: 'from selector' },
    'spec.listeners.tls': { simulated: 'certificateRefs mode=Terminate', assumed: 'mode' },
    'spec.listeners.tls.certificateRefs': { simulated: 'group= kind=Secret name', assumed: 'namespace' },
  },
  HTTPRoute: {
    ...route('hostnames', 'matches timeouts'),
    'spec.rules.matches': { simulated: 'path method headers queryParams' },
    'spec.rules.matches.path': { simulated: 'type=Exact|PathPrefix value' },
    'spec.rules.matches.headers': valueMatch,
    'spec.rules.matches.queryParams': valueMatch,
    'spec.rules.timeouts': { simulated: 'request backendRequest' },
  },
  GRPCRoute: {
    ...route('hostnames', 'matches'),
    'spec.rules.matches': { simulated: 'method headers' },
    'spec.rules.matches.method': { simulated: 'type=Exact service method' },
    'spec.rules.matches.headers': valueMatch,
  },
  TLSRoute: route('hostnames', ''),
  TCPRoute: route('', ''),
  UDPRoute: route('', ''),
  NetworkPolicy: {
    '': { simulated: 'spec', irrelevant: 'apiVersion kind metadata' },
    spec: { simulated: 'podSelector policyTypes ingress egress' },
    'spec.ingress': { simulated: 'ports from' },
    'spec.ingress.ports': policyPorts,
    'spec.ingress.from': policyPeer,
    'spec.ingress.from.ipBlock': { simulated: 'cidr=0.0.0.0/0', assumed: 'cidr except' },
    'spec.egress': { simulated: 'ports to' },
    'spec.egress.ports': policyPorts,
    'spec.egress.to': policyPeer,
    'spec.egress.to.ipBlock': { simulated: 'cidr except' },
  },
  HorizontalPodAutoscaler: {
    ...root,
    spec: { simulated: 'scaleTargetRef minReplicas maxReplicas metrics behavior' },
    'spec.scaleTargetRef': { simulated: 'apiVersion kind name' },
    'spec.metrics': { simulated: 'type resource containerResource' },
    'spec.metrics.resource': { simulated: 'name target' },
    'spec.metrics.resource.target': metricTarget,
    'spec.metrics.containerResource': { simulated: 'name container target' },
    'spec.metrics.containerResource.target': metricTarget,
    'spec.behavior': { simulated: 'scaleUp scaleDown' },
    ...scalingRules('spec.behavior.scaleUp'),
    ...scalingRules('spec.behavior.scaleDown'),
  },
  PodDisruptionBudget: {
    ...root,
    spec: { simulated: 'selector minAvailable maxUnavailable unhealthyPodEvictionPolicy' },
  },
};

/** The names of variables and annotations that only describe a version, or set how much it logs. */
export const descriptiveName =
  /(?:^|[_./-])(?:v|ver|version|rev|revision|release|build|commit|sha|tag|checksum|generation|rollout|restart(?:ed)?|deploy(?:ed)?|change-cause|log_?level)(?:[_-]?(?:id|at|number|time))?$/i;

const toolAnnotation =
  /\b(?:kubectl\.kubernetes\.io|controller\.kubernetes\.io|prometheus\.io|helm\.sh|argoproj\.io|drydock\.dev)\//;

/** The annotations for which no program outside the simulation changes how a pod runs. */
export const inertAnnotation = new RegExp(`^[^./]*(?:/|$)|\\bexample\\.com/|${toolAnnotation.source}`);

/** The annotations of a hop, in the classes of `pathFields`. Any other is taken to configure a controller or load balancer. */
const hopAnnotations = {
  simulated: /^(?:kubernetes\.io\/ingress\.class|.*\/is-default-class|service\.kubernetes\.io\/topology-.*)$/,
  irrelevant: new RegExp(
    `${toolAnnotation.source}|^app\\.kubernetes\\.io/|(?:^|/)(?:owner|team|contact|description|change-cause|version|revision)$`,
  ),
  // These select the delays of a route at the start, or request a certificate or a DNS record.
  assumed:
    /^[^./]*(?:\/|$)|target-type$|load-balancer-type$|^cloud\.google\.com\/neg|cert-manager|tls-acme|external-dns/,
};

type PathObject = Pick<NewObject<ApiObject>, 'metadata'> & {
  readonly kind?: string;
  readonly apiVersion?: string;
};
type FieldClass = keyof Classes | 'unread';

/** Returns the paths of the fields that an object sets, and that `pathFields` does not cover. */
export function unreadFields(object: PathObject): readonly string[] {
  return Object.keys(valuesOf(object, 'unread'));
}

/** Returns the paths of the `assumed` fields that differ between two versions. */
export function changedAssumptions(before: PathObject | undefined, after: PathObject): readonly string[] {
  return changedKeys(before && valuesOf(before, 'assumed'), valuesOf(after, 'assumed'));
}

/** Annotations matter only to the controller or load balancer of a client outside the cluster. */
export function unreadAnnotations(object: PathObject): readonly string[] {
  return Object.keys((pathFieldsOf(object) && object.metadata.annotations) ?? {})
    .filter((key) => annotationClassOf(key) === 'unread')
    .map((key) => `the annotation ${key}`);
}

/** Returns the `assumed` annotations that differ between two versions. */
export function changedAnnotations(before: PathObject, after: PathObject): readonly string[] {
  return changedKeys(before.metadata.annotations, after.metadata.annotations)
    .filter((key) => pathFieldsOf(after) !== undefined && annotationClassOf(key) === 'assumed')
    .map((key) => `the annotation ${key}`);
}

/** A custom resource can have the same kind, such as Service or NetworkPolicy, in another API group. */
function pathFieldsOf({ apiVersion = '', kind = '' }: PathObject): KindFields | undefined {
  return /^(?:v1$|autoscaling\/|policy\/|[\w.]+\.k8s\.io\/)/.test(apiVersion) ? pathFields[kind] : undefined;
}

function annotationClassOf(key: string): FieldClass {
  return fieldClasses.find((name) => hopAnnotations[name].test(key)) ?? 'unread';
}

/** Returns the distinct values of an object's fields in one class, as sorted JSON texts by their path. */
function valuesOf(object: PathObject, wanted: FieldClass): Readonly<Record<string, readonly string[]>> {
  const found: Record<string, readonly string[]> = {};
  const fields = pathFieldsOf(object);
  const visit = (struct: unknown, path: string): void => {
    const classes = fields?.[path];
    if (classes === undefined) return;
    for (const field of changedKeys({}, struct)) {
      const [value, child] = [mapOf(struct)[field], path === '' ? field : `${path}.${field}`];
      const own = classOf(classes, field, value);
      if (own === wanted)
        found[child] = [...new Set([...(found[child] ?? []), JSON.stringify(value)])].toSorted();
      if (own === 'simulated') for (const item of Array.isArray(value) ? value : [value]) visit(item, child);
    }
  };
  visit(object, '');
  return found;
}

function classOf(classes: Classes, field: string, value: unknown): FieldClass {
  const covers = (word: string): boolean =>
    word === field ||
    (word.startsWith(`${field}=`) &&
      word
        .slice(field.length + 1)
        .split('|')
        .includes(String(value)));
  return fieldClasses.find((name) => classes[name]?.split(/\s+/).some(covers)) ?? 'unread';
}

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
