/**
 * The admission and conversion webhooks that the controller serves. The manifests are installed without webhooks
 * (sim/manifests/adapt.ts). If the controller turns out to listen, they are restored with its URL, as in envtest.
 */

import { listOf, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { builtinResources } from '../../../src/api/meta/resources.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { must } from '../../../src/base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import type { HttpRequest } from '../../../src/platform/http.ts';
import type { Address } from '../../../src/platform/network.ts';
import { specOf, workloadsOf, type Workload } from '../../manifests/workloads.ts';
import { webhooksOf } from '../../manifests/adapt.ts';
import { isDefinition } from '../../manifests/kinds.ts';
import { namespaceOf, titleOf, type Manifest } from '../../manifests/manifest.ts';
import { patchObject } from '../../cluster/admin/requests.ts';
import type { ControllerWebhooks } from './controller-test.ts';
import type { TestCluster } from './executor.ts';
import { operatorOf } from './prepare-test.ts';

/** controller-runtime's default. */
const webhookPortDefault = 9443;
/** The time until the API server has seen the restored webhooks. */
const propagationMillis = 500;

/** Finds the webhooks whose Service leads to the container with `image`, or to no workload if that is undefined. */
export function findWebhooks(
  manifests: readonly Manifest[],
  image: string | undefined,
): { readonly webhooks: ControllerWebhooks | undefined; readonly notices: readonly string[] } {
  const workloads = workloadsOf(manifests);
  const portOf = (webhook: JsonMap) => containerPortOf(webhook, manifests, workloads, image);
  const port = manifests
    .flatMap(({ original }) => (original === undefined ? [] : webhooksOf(original)))
    .map(portOf)
    .find((one) => one !== undefined);
  const objects: NewObject<ApiObject>[] = [];
  const notices: string[] = [];
  for (const { original, location } of manifests) {
    if (original === undefined) continue;
    const all = webhooksOf(original);
    const served = all.filter((webhook) => port !== undefined && portOf(webhook) === port);
    if (served.length < all.length) {
      const which = served.length === 0 ? 'the webhooks' : 'some webhooks';
      notices.push(
        `${location}: ${which} of ${titleOf(original)} are not called, because the controller does not serve them`,
      );
    }
    const { apiVersion, kind, metadata } = original;
    if (served.length > 0)
      objects.push({
        apiVersion,
        kind,
        metadata: { name: metadata.name ?? '' },
        ...fieldsWith(original, served),
      });
  }
  return { webhooks: port === undefined ? undefined : { port, objects }, notices };
}

/** The inverse of `webhooksOf`. */
function fieldsWith(object: NewObject<ApiObject>, webhooks: readonly JsonMap[]): JsonMap {
  return isDefinition(object)
    ? { spec: { conversion: { strategy: 'Webhook', webhook: webhooks[0] } } }
    : { webhooks };
}

function containerPortOf(
  webhook: JsonMap,
  manifests: readonly Manifest[],
  workloads: readonly Workload[],
  image: string | undefined,
): number | undefined {
  const { namespace, name, port = 443 } = mapOf(mapOf(webhook['clientConfig'])['service']);
  if (name === undefined) return undefined;
  const service = manifests.findLast(
    (one) =>
      one.object.kind === 'Service' && one.object.metadata.name === name && namespaceOf(one) === namespace,
  );
  if (service === undefined) return image === undefined ? webhookPortDefault : undefined;
  const { selector, ports } = specOf(service);
  const containers = workloads
    .filter((one) => one.namespace === namespace)
    .filter(({ labels }) => Object.entries(mapOf(selector)).every(([key, value]) => labels[key] === value))
    .flatMap(({ spec }) => spec.containers);
  const own = containers.find((one) => one.image === image);
  if (image === undefined ? containers.length > 0 : own === undefined) return undefined;
  const { targetPort = port } = mapOf(listOf(ports).find((one) => mapOf(one)['port'] === port));
  if (typeof targetPort === 'number') return targetPort;
  return own?.ports?.find((one) => one.name === targetPort)?.containerPort ?? webhookPortDefault;
}

/** Where the API server reaches the controller's webhook server. */
export interface WebhookServer {
  readonly address: Address;
  /** The CA of its certificate, in PEM. The simulated network has no certificates. */
  readonly ca?: string;
}

/** Restores the webhooks, or returns a notice if the controller has no server for them. @throws ScenarioError */
export async function connectWebhooks(
  { objects, port }: ControllerWebhooks,
  server: WebhookServer | undefined,
  cluster: Pick<TestCluster, 'clock' | 'api'>,
): Promise<string | undefined> {
  if (server === undefined)
    return `the webhooks of ${objects.map(titleOf).join(', ')} are not called, because no server of the controller was found on port ${port}; a .wasm file cannot serve them`;
  const withUrl = (webhook: JsonMap): JsonMap => ({
    ...webhook,
    clientConfig: urlConfig(webhook['clientConfig'], server),
  });
  for (const object of objects)
    await mergeInto(object, fieldsWith(object, webhooksOf(object).map(withUrl)), cluster);
  await cluster.clock.sleep(propagationMillis);
  return undefined;
}

function urlConfig(clientConfig: unknown, { address, ca }: WebhookServer): JsonMap {
  return {
    service: null,
    url: `https://${address.host}:${address.port}${textOf(mapOf(mapOf(clientConfig)['service'])['path'])}`,
    ...(ca !== undefined && { caBundle: encodeUtf8(ca).toBase64() }),
  };
}

/**
 * Some controllers write their Service into their webhooks at each start. That is invalid next to a URL, so in a
 * request with a JSON body, the URL replaces the Service.
 */
export function keepingUrls(
  request: HttpRequest,
  { objects }: ControllerWebhooks,
  server: WebhookServer,
): HttpRequest {
  const name = /(?:definitions|webhookconfigurations)\/([^/?]+)/.exec(request.path)?.[1];
  if (!objects.some(({ metadata }) => metadata.name === name)) return request;
  try {
    const body: unknown = JSON.parse(decodeUtf8(request.body), (key, value: unknown) =>
      key === 'clientConfig' && mapOf(value)['service'] ? urlConfig(value, server) : value,
    );
    const { 'content-length': _, ...headers } = request.headers;
    return { ...request, headers, body: encodeUtf8(JSON.stringify(body)) };
  } catch {
    return request;
  }
}

/**
 * Gives the definitions their conversion webhooks while `findServer` waits, because a controller may listen only
 * after it has written its CA into them. @throws ScenarioError
 */
export async function withConversions(
  { objects }: ControllerWebhooks,
  cluster: Pick<TestCluster, 'clock' | 'api'>,
  findServer: () => Promise<Address | undefined>,
): Promise<Address | undefined> {
  const definitions = objects.filter(isDefinition);
  for (const one of definitions) await mergeInto(one, fieldsWith(one, webhooksOf(one)), cluster);
  const address = await findServer();
  if (address !== undefined) return address;
  for (const one of definitions)
    await mergeInto(one, { spec: { conversion: { strategy: 'None', webhook: null } } }, cluster);
  return undefined;
}

async function mergeInto(
  object: NewObject<ApiObject>,
  patch: JsonMap,
  cluster: Pick<TestCluster, 'clock' | 'api'>,
): Promise<void> {
  const resource = must(builtinResources.find(({ kind }) => kind === object.kind));
  const ref = { resource, name: object.metadata.name ?? '', namespace: undefined };
  await patchObject(ref, { type: 'merge' }, () => patch, operatorOf(cluster, 0));
}
