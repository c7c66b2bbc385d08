/**
 * Lists the kinds and fields that a simulated part reads, or that cannot affect a run.
 *
 * Invariant: whatever is not listed is not simulated, so a new kind or field of the API is a gap until it is added here.
 * A field on a request's path is called simulated only if test/sim/scenario/field-pairs.ts shows that it changes a result.
 */

import { equalJson, listOf, mapOf, type JsonMap } from '../../../src/api/formats/json.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { annotationSetting, fieldSetting, type Setting } from './exercised-settings.ts';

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
const valueMatch = { simulated: 'name type=Exact value', assumed: 'type' };
const policyPorts = { simulated: 'protocol port endPort' };
const policyPeer = { simulated: 'podSelector namespaceSelector ipBlock' };
const metricTarget = { simulated: 'type value averageValue averageUtilization' };
const scalingRules = (path: string): KindFields => ({
  [path]: { simulated: 'stabilizationWindowSeconds selectPolicy policies tolerance' },
  [`${path}.policies`]: { simulated: 'type value periodSeconds' },
});

/** The kinds on the path of a request or of a scaling decision. Any other field is a gap if a run exercises it. */
export const pathFields: Readonly<Record<string, KindFields>> = {
  Service: {
    ...root,
    spec: {
      simulated: `type selector ports clusterIP externalName publishNotReadyAddresses sessionAffinity=None
        internalTrafficPolicy externalTrafficPolicy trafficDistribution`,
      irrelevant: 'sessionAffinityConfig clusterIPs',
      assumed: `externalIPs ipFamilies ipFamilyPolicy healthCheckNodePort
        loadBalancerIP loadBalancerClass loadBalancerSourceRanges allocateLoadBalancerNodePorts`,
    },
    'spec.ports': { simulated: 'name protocol port targetPort', assumed: 'appProtocol nodePort' },
  },
  EndpointSlice: {
    '': { simulated: 'endpoints ports', irrelevant: 'apiVersion kind metadata addressType=IPv4|IPv6' },
    endpoints: {
      simulated: 'addresses conditions nodeName hints',
      irrelevant: 'hostname zone targetRef deprecatedTopology',
    },
    'endpoints.conditions': { simulated: 'ready serving terminating' },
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
    'spec.listeners.allowedRoutes.kinds': { simulated: 'group kind' },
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

/** The annotations of a hop that are simulated or irrelevant. Any other is taken to configure a controller or load balancer. */
const coveredAnnotation = new RegExp(
  [
    /^(?:kubernetes\.io\/ingress\.class|.*\/is-default-class|service\.kubernetes\.io\/topology-.*)$/,
    toolAnnotation,
    /^app\.kubernetes\.io\/|(?:^|\/)(?:owner|team|contact|description|change-cause|version|revision)$/,
  ]
    .map(({ source }) => source)
    .join('|'),
);

type PathObject = Pick<NewObject<ApiObject>, 'metadata'> & {
  readonly kind?: string;
  readonly apiVersion?: string;
};
type FieldClass = keyof Classes | 'unread';

/** Returns the fields that an object sets, and that `pathFields` does not cover. */
export function unreadFields(object: PathObject): readonly Setting[] {
  return Object.entries(valuesOf(object, ['unread'])).map(([path, texts]) =>
    fieldSetting(
      path,
      texts.map((text): unknown => JSON.parse(text)),
    ),
  );
}

/** Returns the paths of the fields that are not simulated, and that differ between two versions. */
export function changedAssumptions(before: PathObject | undefined, after: PathObject): readonly string[] {
  const classes = ['assumed', 'unread'] as const;
  return changedKeys(before && valuesOf(before, classes), valuesOf(after, classes));
}

/** Annotations matter only to the controller or load balancer of a client outside the cluster. */
export function unreadAnnotations(object: PathObject): readonly Setting[] {
  return Object.entries(annotationsOf(object)).map(([key, value]) => annotationSetting(key, String(value)));
}

/** Returns the annotations that are not simulated, and that differ between two versions. */
export function changedAnnotations(before: PathObject | undefined, after: PathObject): readonly string[] {
  return changedKeys(before && annotationsOf(before), annotationsOf(after)).map(
    (key) => `the annotation ${key}`,
  );
}

function annotationsOf(object: PathObject): JsonMap {
  const all = Object.entries((pathFieldsOf(object) && object.metadata.annotations) ?? {});
  return Object.fromEntries(all.filter(([key]) => !coveredAnnotation.test(key)));
}

/** A custom resource can have the same kind, such as Service or NetworkPolicy, in another API group. */
function pathFieldsOf({ apiVersion = '', kind = '' }: PathObject): KindFields | undefined {
  return /^(?:v1$|autoscaling\/|policy\/|[\w.]+\.k8s\.io\/)/.test(apiVersion) ? pathFields[kind] : undefined;
}

/** Returns the distinct values of an object's fields in some classes, as sorted JSON texts by their path. */
function valuesOf(
  object: PathObject,
  wanted: readonly FieldClass[],
): Readonly<Record<string, readonly string[]>> {
  const found: Record<string, readonly string[]> = {};
  const fields = pathFieldsOf(object);
  const visit = (struct: unknown, path: string): void => {
    const classes = fields?.[path];
    if (classes === undefined) return;
    for (const field of changedKeys({}, struct)) {
      const [value, child] = [mapOf(struct)[field], path === '' ? field : `${path}.${field}`];
      const own = classOf(classes, field, value);
      if (wanted.includes(own))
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
