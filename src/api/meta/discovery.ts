import { sha256 } from '@noble/hashes/sha2.js';

import { encodeUtf8 } from '../../base/bytes.ts';
import { compareStrings } from '../../base/order.ts';
import { compareVersions } from '../custom/version-order.ts';
import type { JsonMap } from '../formats/json.ts';
import { apiVersionOf } from './resource.ts';
import type { ServedResource, Subresource } from './resource.ts';
import { allResourceInfos } from '../schema/resource-info.ts';

export type Json = JsonMap;

/** Discovery documents are derived from the served resources, so the two cannot disagree. */

export type GroupVersion = Pick<ServedResource, 'group' | 'version'>;

/** Returns the response to GET /api. `serverAddress` is `host:port`. */
export function apiVersions(serverAddress: string): Json {
  return {
    kind: 'APIVersions',
    versions: ['v1'],
    serverAddressByClientCIDRs: [{ clientCIDR: '0.0.0.0/0', serverAddress }],
  };
}

/** Returns the response to GET /apis. */
export function apiGroupList(resources: readonly GroupVersion[]): Json {
  return {
    kind: 'APIGroupList',
    apiVersion: 'v1',
    groups: groupsOf(resources).map((group) => groupOf(resources, group)),
  };
}

/** Returns the response to GET /apis/GROUP, or undefined if the group is not served. */
export function apiGroup(resources: readonly GroupVersion[], group: string): Json | undefined {
  if (!groupsOf(resources).includes(group)) return undefined;
  return { kind: 'APIGroup', apiVersion: 'v1', ...groupOf(resources, group) };
}

/** Returns the response to GET /api/v1 or /apis/GROUP/VERSION, or undefined if the version is not served. */
export function apiResourceList(
  resources: readonly ServedResource[],
  group: string,
  version: string,
): Json | undefined {
  const served = resources.filter((one) => one.group === group && one.version === version);
  const [first] = served;
  if (first === undefined) return undefined;
  return {
    kind: 'APIResourceList',
    // The core group predates the field.
    ...(group === '' ? {} : { apiVersion: 'v1' }),
    groupVersion: apiVersionOf(first),
    resources: byName(served).flatMap((resource) => [
      {
        name: resource.resource,
        singularName: resource.singular,
        namespaced: resource.namespaced,
        kind: resource.kind,
        verbs: resource.verbs,
        ...unlessEmpty('shortNames', resource.shortNames),
        ...unlessEmpty('categories', resource.categories),
        ...storageVersion(resource, resources),
      },
      ...sortedSubresources(resource).map((subresource) => ({
        name: `${resource.resource}/${subresource.name}`,
        singularName: '',
        namespaced: resource.namespaced,
        ...foreignKind(resource, subresource),
        kind: subresource.kind,
        verbs: subresource.verbs,
      })),
    ]),
  };
}

/** The versions of aggregated discovery. They have the same fields. */
export type AggregatedVersion = 'v2' | 'v2beta1';

/**
 * Returns the aggregated discovery document (APIGroupDiscoveryList) for /api or /apis. `stale` lists the
 * group versions whose extension API servers are unavailable.
 */
export function aggregatedDiscovery(
  resources: readonly ServedResource[],
  root: 'api' | 'apis',
  formVersion: AggregatedVersion = 'v2',
  stale: readonly GroupVersion[] = [],
): Json {
  const groupVersions = [...resources, ...stale];
  const groups = root === 'api' ? [''] : groupsOf(groupVersions);
  return {
    kind: 'APIGroupDiscoveryList',
    apiVersion: `apidiscovery.k8s.io/${formVersion}`,
    metadata: {},
    items: groups.map((group) => ({
      metadata: group === '' ? {} : { name: group },
      versions: versionsOf(groupVersions, group).map((version) => {
        const served = resources.filter((one) => one.group === group && one.version === version);
        if (served.length === 0) return { version, freshness: 'Stale' };
        return { version, resources: byName(served).map(aggregated), freshness: 'Current' };
      }),
    })),
  };
}

/**
 * Returns `storageVersionHash`, a hash of the group, version and kind in which objects are stored. Clients
 * use it to detect resources that share storage.
 */
function storageVersion(resource: ServedResource, resources: readonly ServedResource[]): Json {
  if (resource.storagePrefix === undefined) return {};
  const stored = resources.find(
    (one) => one.storagePrefix === resource.storagePrefix && one.storedAs === undefined,
  );
  const { group, version, kind } = stored ?? resource;
  const hash = sha256(encodeUtf8(`${group}/${resource.storageVersion ?? version}/${kind}`)).subarray(0, 8);
  return { storageVersionHash: hash.toBase64() };
}

function aggregated(resource: ServedResource): Json {
  const place = resource.isCustom === true ? placeOf(resource) : inContainingGroup;
  const subresources = sortedSubresources(resource).map((subresource) => ({
    subresource: subresource.name,
    responseKind: { ...(foreignKind(resource, subresource) ?? place), kind: subresource.kind },
    verbs: subresource.verbs,
  }));
  return {
    resource: resource.resource,
    responseKind: { ...place, kind: resource.kind },
    scope: resource.namespaced ? 'Namespaced' : 'Cluster',
    singularResource: resource.singular,
    verbs: resource.verbs,
    ...unlessEmpty('shortNames', resource.shortNames),
    ...unlessEmpty('categories', resource.categories),
    ...unlessEmpty('subresources', subresources),
  };
}

function placeOf({ group, version }: ServedResource): Json {
  return { group, version };
}

/** Empty strings mean the group and version that contain the entry. */
const inContainingGroup = { group: '', version: '' };

/** Returns the group and version of a subresource's kind if they differ from those of its parent. */
function foreignKind(
  resource: ServedResource,
  subresource: Subresource,
): { group: string; version: string } | undefined {
  const { group, version } = subresource;
  return group === resource.group && version === resource.version ? undefined : { group, version };
}

function groupOf(resources: readonly GroupVersion[], name: string): Json {
  const versions = versionsOf(resources, name).map((version) => ({
    groupVersion: `${name}/${version}`,
    version,
  }));
  return { name, versions, preferredVersion: versions[0] };
}

let builtinGroups: readonly string[] | undefined;

/** Returns the built-in groups in the order that Kubernetes uses, followed by all others sorted by name. */
function groupsOf(resources: readonly GroupVersion[]): readonly string[] {
  const own = (builtinGroups ??= [...new Set(allResourceInfos().map((one) => one.group))]);
  const placeOf = (group: string): number => (own.includes(group) ? own.indexOf(group) : own.length);
  return [...new Set(resources.map((one) => one.group))]
    .filter((group) => group !== '')
    .toSorted((a, b) => placeOf(a) - placeOf(b) || compareStrings(a, b));
}

/** Returns the versions of a group in priority order: v2 before v1. */
function versionsOf(resources: readonly GroupVersion[], group: string): readonly string[] {
  const versions = new Set(resources.filter((one) => one.group === group).map((one) => one.version));
  return [...versions].toSorted(compareVersions);
}

function byName(resources: readonly ServedResource[]): readonly ServedResource[] {
  return resources.toSorted((a, b) => compareStrings(a.resource, b.resource));
}

/** Sorts subresources by name. Those of custom resources keep their order, with `status` first. */
function sortedSubresources(resource: ServedResource): readonly Subresource[] {
  if (resource.isCustom === true) return resource.subresources;
  return resource.subresources.toSorted((a, b) => compareStrings(a.name, b.name));
}

function unlessEmpty(name: string, values: readonly unknown[]): Json {
  return values.length === 0 ? {} : { [name]: values };
}
