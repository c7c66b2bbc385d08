import { listOf, mapOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { matchesLabelSelector } from '../../../api/meta/selector.ts';
import type { ApiObject, LabelSelector } from '../../../api/types/meta.ts';
import type { Resource } from '../../../api/meta/resource.ts';
import type { AdmissionContext, AdmissionRequest } from '../admission.ts';
import { namespaces } from '../cached-objects.ts';
import type { CachedObjects, KindPlace } from '../cached-objects.ts';

const group = 'admissionregistration.k8s.io';

/** Where webhooks, policies and their bindings are. */
export function registrationPlace(resource: string): KindPlace {
  return { group, version: 'v1', resource };
}

/** Nobody can lock himself out of what decides over requests. */
export function isExempt({ resource }: AdmissionRequest): boolean {
  return resource.group === group;
}

/** Policies cannot be down, so they may guard webhooks. */
export function isExemptFromPolicies(request: AdmissionRequest): boolean {
  return isExempt(request) && !request.resource.resource.endsWith('webhookconfigurations');
}

/**
 * The version of its kind in which a request is among those that `constraints` are about: a webhook, or the MatchResources of a policy.
 * undefined: it is not.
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
  // Who names no resources takes what the policy takes.
  const version = rules === undefined ? request.resource : inRules(rules);
  if (version === undefined || inRules(constraints['excludeResourceRules']) !== undefined) return undefined;
  return (await isSelected(objects, request, constraints)) ? version : undefined;
}

/** The same objects in other versions, or groups (Equivalent). */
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
    // The options of a connection have no labels.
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

/** The namespace that a request is in, or about; undefined for what is in none. */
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
