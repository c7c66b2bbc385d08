import { listOf, mapOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { matchesLabelSelector } from '../../../api/meta/selector.ts';
import type { ApiObject, LabelSelector } from '../../../api/types/meta.ts';
import type { Resource } from '../../../api/meta/resource.ts';
import type { AdmissionContext } from '../plugin.ts';
import type { AdmissionRequest } from '../attributes.ts';
import { namespaces } from '../cached-objects.ts';
import type { CachedObjects, GroupVersionResource } from '../cached-objects.ts';

const group = 'admissionregistration.k8s.io';

/** Identifies a resource of admissionregistration.k8s.io. */
export function registrationResource(resource: string): GroupVersionResource {
  return { group, version: 'v1', resource };
}

/** Webhooks do not apply to admission configuration, so that an administrator cannot be locked out. */
export function isExempt({ resource }: AdmissionRequest): boolean {
  return resource.group === group;
}

/** Policies may guard webhook configurations, because a policy cannot be unavailable. */
export function isExemptFromPolicies(request: AdmissionRequest): boolean {
  return isExempt(request) && !request.resource.resource.endsWith('webhookconfigurations');
}

/**
 * Matches a request against `constraints`, which are a webhook or a policy's MatchResources. Returns the
 * version of the resource that matched, or undefined.
 */
export async function matchedVersion(
  { objects, registries }: Pick<AdmissionContext, 'objects' | 'registries'>,
  request: AdmissionRequest,
  constraints: JsonMap,
): Promise<Resource | undefined> {
  const others = (): readonly Resource[] =>
    constraints['matchPolicy'] === 'Exact' ? [] : versionsOf(registries.resources, request.resource);
  const inRules = (rules: unknown): Resource | undefined => {
    const isNamed = (resource: Resource): boolean =>
      listOf(rules).some((rule) => isInRule({ ...request, resource }, mapOf(rule)));
    return isNamed(request.resource) ? request.resource : others().find(isNamed);
  };
  const rules = constraints['rules'] ?? constraints['resourceRules'];
  // A binding without rules matches whatever its policy matches.
  const version = rules === undefined ? request.resource : inRules(rules);
  if (version === undefined || inRules(constraints['excludeResourceRules']) !== undefined) return undefined;
  return (await isSelected(objects, request, constraints)) ? version : undefined;
}

/** Returns the other versions and groups that serve the same objects (matchPolicy Equivalent). */
function versionsOf(resources: readonly Resource[], resource: Resource): readonly Resource[] {
  const { storagePrefix } = resource;
  return resources.filter((one) => one !== resource && one.storagePrefix === storagePrefix);
}

async function isSelected(
  objects: CachedObjects,
  request: AdmissionRequest,
  constraints: JsonMap,
): Promise<boolean> {
  const { namespaceSelector, objectSelector } = constraints as Readonly<Record<string, LabelSelector>>;
  if (!isEmpty(objectSelector)) {
    // The options object of a CONNECT has no labels.
    const labelled = request.operation === 'CONNECT' ? [] : [request.object, request.old];
    const isLabelled = labelled.some(
      (object) => object !== undefined && matchesLabelSelector(objectSelector!, object.metadata.labels),
    );
    if (!isLabelled) return false;
  }
  if (isEmpty(namespaceSelector)) return true;
  const namespace = await namespaceOf(objects, request);
  return namespace === undefined || matchesLabelSelector(namespaceSelector!, namespace.metadata.labels);
}

/**
 * Returns the Namespace that the request is in or is about, or undefined for other cluster-scoped objects.
 */
export async function namespaceOf(
  objects: CachedObjects,
  request: AdmissionRequest,
): Promise<ApiObject | undefined> {
  const { resource, subresource, namespace, object, old } = request;
  if (resource.group === '' && resource.resource === 'namespaces') {
    return subresource === '' ? (object ?? old) : old;
  }
  return namespace === undefined ? undefined : objects.find(namespaces, undefined, namespace);
}

function isEmpty(selector: LabelSelector | undefined): boolean {
  const { matchLabels = {}, matchExpressions = [] } = selector ?? {};
  return Object.keys(matchLabels).length === 0 && matchExpressions.length === 0;
}

function isInRule(request: AdmissionRequest, rule: JsonMap): boolean {
  const { operation, resource, subresource, namespace, name } = request;
  const names = listOf(rule['resourceNames']);
  return (
    isListed(rule['operations'], operation) &&
    isListed(rule['apiGroups'], resource.group) &&
    isListed(rule['apiVersions'], resource.version) &&
    (names.length === 0 || names.includes(name)) &&
    isInScope(rule['scope'], namespace) &&
    listOf(rule['resources']).some((text) => {
      const [one, below = ''] = String(text).split('/');
      return (one === '*' || one === resource.resource) && (below === '*' || below === subresource);
    })
  );
}

function isListed(list: unknown, value: string): boolean {
  return listOf(list).some((one) => one === '*' || one === value);
}

function isInScope(scope: unknown, namespace: string | undefined): boolean {
  if (scope === 'Cluster') return namespace === undefined;
  return scope !== 'Namespaced' || namespace !== undefined;
}
