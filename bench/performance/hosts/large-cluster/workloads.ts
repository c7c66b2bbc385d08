/** The applications of a large cluster: one DaemonSet, and as many Deployments with Services as there are nodes. */

import { isApiError } from '../../../../src/api/meta/status.ts';
import { apiVersionOf } from '../../../../src/api/meta/resource.ts';
import { privilegedLabels } from '../../../../src/api/pod-security/policy.ts';
import type { ApiObject, NewObject } from '../../../../src/api/types/meta.ts';
import type { ApiClient, ResourceRef } from '../../../../src/client/api-client.ts';
import {
  clusterRoles,
  daemonSets,
  deployments,
  namespaces,
  services,
} from '../../../../src/client/resources.ts';
import { waitUntil } from './wait-until.ts';

export const podsPerNode = 30;
/** Their number is fixed, so that work that grows with a namespace shows in the results. */
const namespaceNames = Array.from({ length: 10 }, (_, i) => `team-${i}`);
/** Each node also has a pod of the DaemonSet. */
const replicas = podsPerNode - 1;
const rolloutsInFlight = 10;

/** Creates the applications, and resolves once all their pods are ready. */
export async function createWorkloads(client: ApiClient, nodeCount: number): Promise<void> {
  for (const name of namespaceNames)
    await create(client, namespaces, { metadata: { name, labels: privilegedLabels } });
  const daemon = { name: 'daemon', namespace: 'default' };
  await create(client, daemonSets, { metadata: daemon, spec: specOf(daemon.name) });
  await waitUntil('the DaemonSet is ready', async () => {
    const { status } = await client.resource(daemonSets).get(daemon.name, daemon.namespace);
    return status?.numberReady === nodeCount;
  });
  let next = 0;
  const rollOutNext = async (): Promise<void> => {
    for (let i = next++; i < nodeCount; i = next++) {
      if (i % 100 === 0) console.error(`creating Deployment ${i + 1} of ${nodeCount}`);
      await rollOut(client, `app-${i}`, namespaceNames[i % namespaceNames.length]!);
    }
  };
  await Promise.all(Array.from({ length: rolloutsInFlight }, rollOutNext));
}

/** Creates a Deployment, and its Service once the pods are ready. */
export async function rollOut(client: ApiClient, name: string, namespace: string): Promise<void> {
  const metadata = { name, namespace };
  await create(client, deployments, { metadata, spec: { replicas, ...specOf(name) } });
  await waitUntil(`the Deployment ${name} is ready`, async () => {
    const options = { namespace, fieldSelector: `metadata.name=${name}`, resourceVersion: '0' };
    for await (const { object } of client.resource(deployments).watch({ ...options, timeoutSeconds: 30 }))
      if (object.status?.readyReplicas === replicas) return true;
    return false;
  });
  await create(client, services, { metadata, spec: { selector: { app: name }, ports: [{ port: 80 }] } });
}

/** Lets Kubernetes' kube-proxy user read what an agent reads for NetworkPolicies. */
export function allowAgentWatches(client: ApiClient): Promise<void> {
  const resources = ['networkpolicies', 'pods', 'namespaces'];
  const patch = [{ op: 'add', path: '/rules/-', value: { apiGroups: ['*'], resources, verbs: ['watch'] } }];
  return waitUntil('kube-apiserver has created its roles', async () => {
    await client.resource(clusterRoles).patch('system:node-proxier', patch, { type: 'json' });
    return true;
  });
}

/** Creates an object, with retries. */
export function create(
  client: ApiClient,
  ref: ResourceRef<ApiObject>,
  fields: Pick<NewObject<ApiObject>, 'metadata'> & { readonly spec?: object },
): Promise<void> {
  return waitUntil(`the ${ref.kind} ${fields.metadata.name} is created`, async () => {
    try {
      await client.resource(ref).create({ apiVersion: apiVersionOf(ref), kind: ref.kind, ...fields });
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) throw error;
    }
    return true;
  });
}

function specOf(app: string): object {
  const resources = { requests: { cpu: '100m', memory: '128Mi' } };
  const containers = [{ name: 'main', image: 'host', ports: [{ containerPort: 80 }], resources }];
  const labels = { app };
  return { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } };
}
