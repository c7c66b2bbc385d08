import { relative } from 'node:path';

import { parseManifests } from '../../api/manifests/manifest.ts';
import { validateManifest } from '../../api/manifests/manifest-check.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { ReplicationController } from '../../api/types/core.ts';
import type { ApiObject, NewObject } from '../../api/types/meta.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Service } from '../../api/types/service.ts';
import type { ApiClient, ResourceRef } from '../../client/api-client.ts';
import { reflectorBackoff } from '../../client/backoff.ts';
import { getIfExists } from '../../client/get-if-exists.ts';
import { createInformer } from '../../client/shared-informer.ts';
import * as resources from '../../client/resources.ts';
import { isNodeReady } from '../../api/nodes/node-state.ts';
import { isPodReady } from '../../api/pods/state.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { sum } from '../../base/lists.ts';
import { listOf } from '../../base/text.ts';
import { UserError } from '../../base/user-error.ts';
import type { ClusterHosts } from './cluster-hosts.ts';
import type { Deadline } from './deadline.ts';
import { readInput } from '../files/input-file.ts';
import { httpGet, tryHttpGet } from '../../client/http-get.ts';

/** The longest delay before a failed watch is retried. It is short, because the startup has a deadline. */
const retryMillisMax = 1000;

/**
 * Reads the objects of a manifest, in order. Validates their fields as the API server will, so that errors
 * surface before anything starts.
 *
 * @throws UserError with exit code 2, naming the file, the object and the problem
 */
export function readManifest(file: string): readonly NewObject<ApiObject>[] {
  const displayPath = relative(process.cwd(), file);
  const reject = (message: string): never => {
    throw new UserError(message, { exitCode: 2 });
  };
  const text =
    readInput(file) ??
    reject(`--manifest ${displayPath} does not exist: specify a YAML file with Kubernetes objects`);
  const kinds = Object.values(applicable);
  const parsed = parseManifests(text, displayPath, (object) =>
    validateManifest(object, kinds, '`drydock up`'),
  );
  if (!parsed.ok) return reject(parsed.error);
  if (parsed.value.length === 0) {
    return reject(`${displayPath} contains no objects: put one Kubernetes object in each YAML document`);
  }
  return parsed.value;
}

/** Reports whether the API server at `address` passes /readyz. */
export async function isReady(platform: Platform, address: Address): Promise<boolean> {
  const response = await tryHttpGet(platform, address, '/readyz', {
    tls: 'mutual',
    timeoutMillis: 1000,
    isShared: true,
  });
  return response?.status === 200;
}

/** Reports whether a node is Ready and has none of the node.kubernetes.io taints. */
export function isNodeUsable(node: Node): boolean {
  return (
    isNodeReady(node) && !(node.spec.taints ?? []).some(({ key }) => key.startsWith('node.kubernetes.io/'))
  );
}

/** Waits until the plan's nodes are usable. It watches them, because polls would compete with the agents for CPU. */
export async function waitForNodes(
  platform: Platform,
  client: ApiClient,
  hosts: ClusterHosts,
  deadline: Deadline,
  detail: (text: string) => void,
): Promise<void> {
  const { agents } = hosts.plan;
  const informer = createInformer(client, platform, resources.nodes, {
    backoff: { ...reflectorBackoff, maxMillis: retryMillisMax },
  });
  informer.addHandler({ added: deadline.wake, updated: deadline.wake, deleted() {} });
  const stop = new AbortController();
  const watching = informer.run(stop.signal);
  try {
    await deadline.until('the nodes to be Ready', detail, () => {
      const usable = informer.lister.list().filter((node) => isNodeUsable(node) && hosts.isCurrent(node));
      const ready = agents.filter(({ nodeName }) =>
        usable.some(({ metadata }) => metadata.name === nodeName),
      );
      detail(`${ready.length} of ${agents.length} Ready`);
      return ready.length === agents.length;
    });
  } finally {
    stop.abort();
    await watching;
  }
}

/** The kinds that `drydock up` can apply. */
const applicable: Readonly<Record<string, ResourceRef<ApiObject>>> = {
  Namespace: resources.namespaces as ResourceRef<ApiObject>,
  Pod: resources.pods as ResourceRef<ApiObject>,
  ReplicationController: resources.replicationControllers as ResourceRef<ApiObject>,
  Service: resources.services as ResourceRef<ApiObject>,
  ConfigMap: resources.configMaps as ResourceRef<ApiObject>,
};

/**
 * Creates the objects that do not exist yet. Existing objects are left unchanged, so that a restart resumes.
 */
export async function applyAll(client: ApiClient, objects: readonly NewObject<ApiObject>[]): Promise<void> {
  for (const object of objects) {
    const resource = client.resource(applicable[object.kind]!);
    try {
      await resource.create(object, object.metadata.namespace ?? 'default');
    } catch (error) {
      if (isApiError(error, 'Invalid') || isApiError(error, 'BadRequest')) {
        throw new UserError(`the API server rejected the manifest: ${error.message}`, { cause: error });
      }
      if (!isApiError(error, 'AlreadyExists')) throw error;
    }
  }
}

/** Returns the objects that still exist, or none if they no longer have pods to verify. */
export async function findRemaining(
  client: ApiClient,
  objects: readonly NewObject<ApiObject>[],
): Promise<readonly NewObject<ApiObject>[]> {
  const remaining: NewObject<ApiObject>[] = [];
  for (const object of objects) {
    const { name, namespace = 'default' } = object.metadata;
    const found = await getIfExists(client.resource(applicable[object.kind]!), name!, namespace);
    if (found !== undefined && found.metadata.deletionTimestamp === undefined) remaining.push(object);
  }
  return sum((await demandsOf(client, remaining)).map(({ count }) => count)) === 0 ? [] : remaining;
}

/** The pods that one object of the manifest needs. */
interface Demand {
  readonly title: string;
  readonly count: number;
  readonly includes: (pod: Pod) => boolean;
}

/** Waits until each workload of the manifest has enough pods that are ready or have succeeded, and returns all pods. */
export async function waitForPods(
  client: ApiClient,
  objects: readonly NewObject<ApiObject>[],
  deadline: Pick<Deadline, 'until'>,
  detail: (text: string) => void,
): Promise<readonly Pod[]> {
  let pods: readonly Pod[] = [];
  let known: readonly Demand[] | undefined;
  await deadline.until('the pods to run', detail, async () => {
    const demands = (known ??= await demandsOf(client, objects));
    // A consistent read involves all servers, so it only confirms what a server's cache shows.
    const hasEnough = async (resourceVersion?: '0'): Promise<boolean> => {
      const { items } = await client.resource(resources.pods).list(resourceVersion && { resourceVersion });
      pods = items.filter((pod) => pod.metadata.deletionTimestamp === undefined);
      const working = pods.filter((pod) => isPodReady(pod) || pod.status?.phase === 'Succeeded');
      const readyOf = ({ count, includes }: Demand): number =>
        Math.min(count, working.filter(includes).length);
      const lacking = demands.filter((one) => readyOf(one) < one.count).map(({ title }) => title);
      const counts = `${sum(demands.map(readyOf))} of ${sum(demands.map(({ count }) => count))} ready`;
      detail(lacking.length === 0 ? counts : `${counts}; waiting for ${listOf(lacking)}`);
      return lacking.length === 0;
    };
    return (await hasEnough('0')) && (await hasEnough());
  });
  return pods;
}

/** Reads the replica counts from the live objects, which may have been scaled since the manifest was applied. */
async function demandsOf(
  client: ApiClient,
  objects: readonly NewObject<ApiObject>[],
): Promise<readonly Demand[]> {
  const demands: Demand[] = [];
  for (const { kind, metadata } of objects) {
    const { name = '', namespace = 'default' } = metadata;
    const title = `${kind} ${name}`;
    if (kind === 'Pod') {
      const includes = (pod: Pod) => pod.metadata.namespace === namespace && pod.metadata.name === name;
      demands.push({ title, count: 1, includes });
    } else if (kind === 'ReplicationController') {
      const controller: ReplicationController = await client
        .resource(resources.replicationControllers)
        .get(name, namespace);
      const includes = (pod: Pod) =>
        isPodReady(pod) &&
        (pod.metadata.ownerReferences ?? []).some(({ uid }) => uid === controller.metadata.uid);
      demands.push({ title, count: controller.spec.replicas ?? 1, includes });
    }
  }
  return demands;
}

/** Waits until each Service in the manifest responds to HTTP through every agent's proxy. */
export async function waitForServices(
  platform: Platform,
  client: ApiClient,
  objects: readonly NewObject<ApiObject>[],
  hosts: ClusterHosts,
  deadline: Deadline,
  detail: (text: string) => void,
): Promise<void> {
  for (const { kind, metadata } of objects) {
    if (kind !== 'Service') continue;
    for (const agent of hosts.plan.agents) {
      const { nodeName } = agent;
      await deadline.until(`${metadata.name} to respond through ${nodeName}`, detail, async () => {
        const { spec }: Service = await client
          .resource(resources.services)
          .get(metadata.name!, metadata.namespace ?? 'default');
        // The timeout is short, so that a request which a new proxy loses is repeated within the deadline.
        const response = await hosts.withService(agent, spec, (address) =>
          httpGet(platform, address, '/', { tls: 'none', timeoutMillis: 2000 }),
        );
        detail(`${nodeName}: ${response.text.trim().slice(0, 60)}`);
        return response.status === 200;
      });
    }
  }
}

/** Waits until the API responds, with a valid certificate, at the address that each agent gives to its pods. */
export async function waitForApiService(
  platform: Platform,
  client: ApiClient,
  hosts: ClusterHosts,
  deadline: Deadline,
  detail: (text: string) => void,
): Promise<void> {
  for (const agent of hosts.plan.agents) {
    await deadline.until(`the Service kubernetes to respond through ${agent.nodeName}`, detail, async () => {
      const { spec } = await client.resource(resources.services).get('kubernetes', 'default');
      const { status } = await hosts.withService(agent, spec, (address) =>
        httpGet(platform, address, '/api', { tls: 'mutual', timeoutMillis: 2000 }),
      );
      detail(`${agent.nodeName}: ${spec.clusterIP}:${spec.ports![0]!.port}`);
      return status === 200;
    });
  }
}
