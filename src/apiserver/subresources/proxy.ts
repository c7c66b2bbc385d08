import { badRequest, serviceUnavailable } from '../../api/meta/errors.ts';
import { listOf, mapOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Service } from '../../api/types/service.ts';
import { emptyBytes } from '../../base/bytes.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { HttpRequest, HttpResponse } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import type { Dial } from '../../platform/streams.ts';
import { CachedObjects } from '../admission/cached-objects.ts';
import { findServiceTargets, pickServiceTarget, type ServiceTarget } from '../kubelets/service-routing.ts';
import { forwardRequest, upgradeOf, type Send } from '../forward-request.ts';
import type { ResourceRequest } from '../requests/request-info.ts';
import type { ResourceCall } from '../requests/resource-call.ts';
import { withProxiedLinks } from './proxied-links.ts';
import { requireCreate } from './streams.ts';
import type { SubresourceHandler } from './handler.ts';

interface Target {
  readonly address: Address;
  readonly tls: 'none' | 'foreign';
  /** The tunnel that leads to the address, if it is a pod's. */
  readonly dial?: Dial | undefined;
}

/** Handles `nodes/proxy`, `pods/proxy` and `services/proxy` by forwarding the HTTP request to the target. */
export const proxy: SubresourceHandler = async (call, { kind }) => {
  const { request, info } = call;
  const rest = restOf(info);
  const query = request.path.slice(info.path.length);
  const isUpgrade = upgradeOf(request.headers) !== undefined;
  // An upgraded connection to a kubelet can run commands.
  if (isUpgrade && info.resource === 'nodes') await requireCreate(call);
  await call.admit('CONNECT', { kind, apiVersion: 'v1', path: rest });
  const target = await targetOf(call);
  const { method, body } = request;
  // Redirect to the trailing slash, so that the page's relative links resolve correctly.
  if (rest === '' && !isUpgrade && (method === 'GET' || method === 'HEAD'))
    return { status: 301, headers: { location: `${info.path}/${query}` }, body: emptyBytes };
  const forwarded = { 'x-forwarded-for': request.remoteHost, 'x-forwarded-uri': info.path };
  // The links of a compressed page could not be rewritten.
  const { 'accept-encoding': _, ...plain } = request.headers;
  const wantsPage = request.headers['accept']?.includes('text/html') === true;
  try {
    const response = await forwardRequest(wantsPage ? plain : request.headers, (headers, accept) =>
      send(
        call,
        target,
        { method, path: `${rest || '/'}${query}`, headers: { ...headers, ...forwarded }, body },
        accept,
      ),
    );
    return withProxiedLinks(response, {
      prefix: info.path.slice(0, info.path.length - rest.length),
      address: 'metadata' in target ? call.parts.kubelets.addressOf(target) : target.address,
      outerHost: request.headers['host'],
    });
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    throw serviceUnavailable(`error trying to reach service: ${error.message}`);
  }
};

/**
 * Returns the raw path after `proxy`. It counts segments, because the namespace or the name may also be
 * `proxy`.
 */
function restOf({ path, namespace }: ResourceRequest): string {
  const segments = namespace === undefined ? 4 : 6;
  const rest = new RegExp(`^(?:/+[^/]+){${segments}}/+proxy(/.*)?$`).exec(path);
  if (rest === null)
    throw badRequest('invalid proxy path: the slashes and the segment "proxy" must not be percent-encoded');
  return rest[1] ?? '';
}

/** Sends the request to the target. After an upgrade, `accept` receives the connection. */
function send(
  { parts }: ResourceCall,
  target: Target | Node,
  request: HttpRequest,
  accept: Parameters<Send>[1],
): Promise<HttpResponse> {
  if ('metadata' in target) return parts.kubelets.request(target, request, accept && { accept });
  const { address, tls, dial } = target;
  // Skip verification as kube-apiserver does, because pods have no certificates for their IPs. No credentials
  // are sent.
  const options = {
    tls: tls === 'foreign' ? { ca: '', serverName: address.host, isUnchecked: true } : tls,
    ...(dial !== undefined && { dial }),
  } as const;
  return parts.platform.network.http.request(address, request, options, accept);
}

/**
 * Resolves a name that may include a scheme and a port, such as `https:web:8443` or `web:http`. A Node result
 * means its kubelet.
 */
async function targetOf(call: ResourceCall): Promise<Target | Node> {
  const { namespace, resource } = call.info;
  const parts = call.name.split(':');
  const [scheme, name, port] = parts.length === 3 ? parts : ['', parts[0] ?? '', parts[1] ?? ''];
  if (parts.length > 3 || !['', 'http', 'https'].includes(scheme!)) {
    throw badRequest(`invalid ${resource.replace(/s$/, '')} request ${JSON.stringify(call.name)}`);
  }
  const tls = scheme === 'https' ? 'foreign' : 'none';
  const object = await call.registry.get(namespace, name!);
  if (resource === 'nodes') {
    const kubelet = call.parts.kubelets.addressOf(object as Node);
    if (port === '' || Number(port) === kubelet.port) return object as Node;
    return { address: { host: kubelet.host, port: Number(port) }, tls };
  }
  if (resource === 'pods') {
    const { podIP } = (object as Pod).status ?? {};
    if (podIP === undefined || podIP === '') throw badRequest('address not allowed');
    const address = { host: podIP, port: Number(port) || firstPort(object as Pod) };
    return { address, tls, dial: call.parts.kubelets.tunnels.toPod(object as Pod) };
  }
  return { ...(await endpointOf(call, object as Service, port!)), tls };
}

function firstPort(pod: Pod): number {
  const [container] = listOf((pod.spec as unknown as JsonMap)['containers']).map(mapOf);
  return Number(mapOf(listOf(container?.['ports'])[0])['containerPort'] ?? 80);
}

/** Picks a random ready endpoint of the service. */
async function endpointOf(call: ResourceCall, service: Service, port: string): Promise<ServiceTarget> {
  const { registries, platform, kubelets } = call.parts;
  const { name } = service.metadata;
  const wanted = service.spec.ports?.find(
    (one) => port === '' || one.name === port || String(one.port) === port,
  );
  if (wanted === undefined)
    throw serviceUnavailable(`no service port ${JSON.stringify(port)} found for service "${name}"`);
  const targets = await findServiceTargets(
    new CachedObjects(registries),
    kubelets.tunnels,
    service,
    wanted.name ?? '',
  );
  const chosen = pickServiceTarget(platform, targets);
  if (chosen === undefined) throw serviceUnavailable(`no endpoints available for service "${name}"`);
  return chosen;
}
