/** Reads the objects and the nodes' volume directories in which `drydock status` looks for problems. */

import { resolve } from 'node:path';

import { ApiError, isApiError } from '../../api/meta/status.ts';
import { isNodeReady, isNodeSuspect } from '../../api/nodes/node-state.ts';
import { nodePathOf } from '../../api/storage/binding.ts';
import { unusedK3sObject } from '../../api/support/k3s-objects.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import { compareStrings } from '../../base/order.ts';
import { inParallel } from '../../base/parallel.ts';
import { listOf } from '../../base/text.ts';
import type { ApiClient, ListOptions, ResourceRef } from '../../client/api-client.ts';
import { discoverResources } from '../../client/discovery.ts';
import { keyOf } from '../../client/informer.ts';
import * as resources from '../../client/resources.ts';
import { Causes, isNodeSilent, type Evidence } from '../../diagnosis/causes.ts';
import { NetworkError } from '../../platform/errors.ts';
import { printable, type Finding } from './finding.ts';
import { findLostHostProblems } from './lost-hosts.ts';
import { ObjectProblems, type ClusterObjects } from './object-problems.ts';

const concurrentRequestsMax = 16;
/** No further kind or node is queried after this time. */
const examinationMillisMax = 10_000;
const namedGapsMax = 5;

/** Runs a query. If it fails, returns undefined and reports that `subject` was not examined. */
type Attempt = <T>(subject: string, query: () => Promise<T>) => Promise<T | undefined>;

export async function examineObjects(
  client: ApiClient,
  nodes: readonly Node[],
  pods: readonly Pod[],
): Promise<{ readonly problems: readonly Finding[]; readonly causes: Causes }> {
  const deadline = AbortSignal.timeout(examinationMillisMax);
  const gaps = new Map<string, string>();
  const attempt: Attempt = async (subject, query) => {
    try {
      if (!deadline.aborted) return await query();
      gaps.set(subject, 'the earlier requests took too long');
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
      // A kind can be removed at any time.
      if (!isApiError(error, 'NotFound')) gaps.set(subject, error.message);
    }
    return undefined;
  };
  const [objects, attached, operators, { terminating, unused }, orphans = []] = await Promise.all([
    attempt('Services, storage and workloads', () => listObjects(client)),
    attempt('VolumeAttachments', () => client.resource(resources.volumeAttachments).list()),
    nodes.some(isNodeSilent) ? attempt('Leases and webhooks', () => listOperatorObjects(client)) : undefined,
    scanMetadata(client, pods, attempt),
    attempt('local volumes', () => findOrphanedVolumes(client, nodes, attempt)),
  ]);
  const { leases = [], webhookKeys = [] } = operators ?? {};
  const webhookServices = objects?.services.filter((service) => webhookKeys.includes(keyOf(service))) ?? [];
  const causes = new Causes({ claims: [], classes: [], warnings: [], ...objects, nodes, pods }, Date.now());
  const examined = objects && new ObjectProblems({ ...objects, pods, terminating }, causes, Date.now());
  const lost =
    objects &&
    findLostHostProblems({
      ...objects,
      nodes,
      pods,
      leases,
      webhookServices,
      attachments: attached?.items ?? [],
    });
  const problems = [...(lost ?? []), ...orphans, ...unused, ...(examined?.list() ?? [])];
  if (gaps.size > 0) {
    problems.unshift({
      what: 'objects',
      verdict: 'lacking',
      found: printable(`not examined: ${listOf([...gaps.keys()], namedGapsMax)}: ${[...gaps.values()][0]}`),
      remedy: 'remove that cause, and run this command again',
    });
  }
  return { problems, causes };
}

interface WebhookConfiguration extends ApiObject {
  readonly webhooks?: readonly {
    readonly clientConfig: { readonly service?: { readonly namespace: string; readonly name: string } };
  }[];
}

/** Returns the Leases, and the keys of the Services that serve admission webhooks. */
async function listOperatorObjects(
  client: ApiClient,
): Promise<{ readonly leases: readonly Lease[]; readonly webhookKeys: readonly string[] }> {
  const webhookKeys: string[] = [];
  for (const kind of ['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration']) {
    const ref = {
      group: 'admissionregistration.k8s.io',
      version: 'v1',
      resource: `${kind.toLowerCase()}s`,
      kind,
      namespaced: false,
    };
    const { items } = await client.resource<WebhookConfiguration>(ref).list();
    for (const {
      clientConfig: { service },
    } of items.flatMap(({ webhooks = [] }) => webhooks))
      if (service !== undefined) webhookKeys.push(`${service.namespace}/${service.name}`);
  }
  return { leases: (await client.resource(resources.leases).list()).items, webhookKeys };
}

async function listObjects(
  client: ApiClient,
): Promise<Omit<ClusterObjects & Evidence, 'nodes' | 'pods' | 'terminating'>> {
  const list = async <T extends ApiObject>(
    ref: ResourceRef<T>,
    options?: ListOptions,
  ): Promise<readonly T[]> => (await client.resource(ref).list(options)).items;
  const [services, claims, volumes, classes, jobs, autoscalers, warnings] = await Promise.all([
    list(resources.services),
    list(resources.persistentVolumeClaims),
    list(resources.persistentVolumes),
    list(resources.storageClasses),
    list(resources.jobs),
    list(resources.horizontalPodAutoscalers),
    list(resources.events, { fieldSelector: 'type=Warning' }),
  ]);
  return { services, claims, volumes, classes, jobs, autoscalers, warnings };
}

/** Reads the metadata of every kind, because the finalizer of a removed operator can be on any object. */
async function scanMetadata(
  client: ApiClient,
  pods: readonly Pod[],
  attempt: Attempt,
): Promise<Pick<ClusterObjects, 'terminating'> & { readonly unused: readonly Finding[] }> {
  const { served = [], stale = [] } = (await attempt('deletions', () => discoverResources(client))) ?? {};
  // The servers themselves report an unavailable APIService.
  const kinds = served
    .filter(({ group, version, kind }) => kind !== 'Event' && !stale.includes(`${group}/${version}`))
    .filter(({ verbs }) => verbs.includes('list') && verbs.includes('delete'));
  const found: Pick<ApiObject, 'kind' | 'metadata'>[] = [];
  const unused: Finding[] = [];
  await inParallel(kinds, concurrentRequestsMax, async (ref) => {
    const list = await attempt(ref.resource, () =>
      client.resource({ ...ref, isPartial: true }).list({ resourceVersion: '0' }),
    );
    for (const { metadata } of list?.items ?? []) {
      if (metadata.deletionTimestamp !== undefined) found.push({ kind: ref.kind, metadata });
      else unused.push(...findUnused(ref, metadata, pods));
    }
  });
  return { terminating: found.toSorted((a, b) => compareStrings(a.kind, b.kind)), unused };
}

function findUnused(
  { group, kind }: ResourceRef<ApiObject>,
  metadata: ApiObject['metadata'],
  pods: readonly Pod[],
): readonly Finding[] {
  const unused = unusedK3sObject(group, kind, metadata);
  if (unused === undefined) return [];
  if (pods.some(({ spec }) => spec.containers.some(({ image = '' }) => unused.reader.test(image)))) return [];
  const found = `${metadata.namespace}/${metadata.name}: it is unused, because ${unused.cause}`;
  return [{ what: kind, verdict: 'lacking', found, remedy: `${unused.remedy}; then delete this object` }];
}

/** Finds provisioned directories without a PersistentVolume. An agent cannot, because it may read only its pods' volumes. */
async function findOrphanedVolumes(
  client: ApiClient,
  nodes: readonly Node[],
  attempt: Attempt,
): Promise<readonly Finding[]> {
  const listPaths = async (): Promise<readonly string[]> =>
    (await client.resource(resources.persistentVolumes).list()).items.flatMap(
      (each) => nodePathOf(each) ?? [],
    );
  const before = await listPaths();
  // The agents of `drydock up` share one directory, so each path is reported for one node.
  const hosts = new Map<string, string>();
  const live = nodes.filter((node) => isNodeReady(node) && !isNodeSuspect(node));
  await inParallel(live, concurrentRequestsMax, async ({ metadata: { name } }) => {
    const paths = await attempt(`the volumes of ${name}`, () =>
      client.read(`/api/v1/nodes/${name}/proxy/localvolumes`),
    );
    for (const path of Array.isArray(paths) ? paths : []) hosts.set(String(path), name);
  });
  // A volume that was created or deleted meanwhile is in one of the two lists.
  const known = new Set([...before, ...(await listPaths())].map((path) => resolve(path)));
  return [...hosts]
    .filter(([path]) => !known.has(resolve(path)))
    .map(([path, host]) => ({
      what: 'local volume',
      host,
      verdict: 'lacking',
      found: printable(
        `${path} has no PersistentVolume: it is newer than a restored snapshot, or its object was deleted`,
      ),
      remedy:
        'to use its data, create a PersistentVolume with that path on that node; otherwise move the directory elsewhere',
    }));
}
