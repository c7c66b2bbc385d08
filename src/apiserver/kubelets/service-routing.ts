/**
 * Lets a server reach Services without a proxy or a pod network on its own host. Like kube-apiserver with
 * `--enable-aggregator-routing`, it chooses an endpoint itself, and it reaches a pod through its node's tunnel.
 */

import type { Pod } from '../../api/types/pod.ts';
import type { Endpoint, EndpointSlice, Service } from '../../api/types/service.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Http } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type { Dial } from '../../platform/streams.ts';
import type { CachedObjects } from '../admission/cached-objects.ts';
import type { Tunnels } from './tunnels.ts';

const services = { group: '', version: 'v1', resource: 'services' } as const;
const pods = { group: '', version: 'v1', resource: 'pods' } as const;
const endpointSlices = { group: 'discovery.k8s.io', version: 'v1', resource: 'endpointslices' } as const;

/** An endpoint of a Service, and the tunnel that leads to it, if there is one. */
export interface ServiceTarget {
  readonly address: Address;
  readonly dial: Dial | undefined;
  /** Whether it is a pod on the pod network, which a host without an agent cannot reach directly. */
  readonly isOnPodNetwork: boolean;
}

/**
 * Returns the ready endpoints of a Service's port. An endpoint has a tunnel only if it is a pod of the Service's
 * namespace, because a user who may write EndpointSlices could otherwise reach any pod, past its NetworkPolicies.
 */
export async function findServiceTargets(
  objects: CachedObjects,
  tunnels: Tunnels,
  { metadata: { namespace, name } }: Service,
  portName: string,
): Promise<readonly ServiceTarget[]> {
  const targetOf = ({ addresses: [host = ''], targetRef }: Endpoint, port: number): ServiceTarget => {
    const pod =
      targetRef?.kind === 'Pod' ? objects.peek<Pod>(pods, namespace, targetRef.name ?? '') : undefined;
    const { podIP, podIPs = [] } = pod?.status ?? {};
    const isPod = pod !== undefined && (podIP === host || podIPs.some(({ ip }) => ip === host));
    const isOnPodNetwork = targetRef?.kind === 'Pod' && pod?.spec.hostNetwork !== true;
    return { address: { host, port }, dial: isPod ? tunnels.toPod(pod) : undefined, isOnPodNetwork };
  };
  return (await objects.list<EndpointSlice>(endpointSlices, namespace))
    .filter(({ metadata }) => metadata.labels?.['kubernetes.io/service-name'] === name)
    .flatMap(({ ports, endpoints }) => {
      const port = ports?.find((each) => (each.name ?? '') === portName)?.port;
      const ready = (endpoints ?? []).filter(({ conditions }) => conditions?.ready !== false);
      return port === undefined ? [] : ready.map((endpoint) => targetOf(endpoint, port));
    });
}

/** Picks a random target, if possible one that this server can reach without an agent on its host. */
export function pickServiceTarget(
  { random }: Pick<Platform, 'random'>,
  targets: readonly ServiceTarget[],
): ServiceTarget | undefined {
  const reachable = targets.filter(({ dial, isOnPodNetwork }) => dial !== undefined || !isOnPodNetwork);
  const candidates = reachable.length > 0 ? reachable : targets;
  return candidates.length === 0 ? undefined : candidates[random.integer(candidates.length)];
}

/**
 * Returns a Platform that sends the requests of webhooks and aggregated APIs to an endpoint instead of a
 * ClusterIP. It recognizes them by their TLS server name, `NAME.NAMESPACE.svc`, which is verified as before.
 */
export function withServiceRouting(
  platform: Platform,
  objects: () => CachedObjects,
  tunnels: Tunnels,
): Platform {
  const { network } = platform;
  const http: Http = {
    serve: (...args) => network.http.serve(...args),
    async request(address, request, options, accept) {
      const serverName = typeof options.tls === 'object' ? options.tls.serverName : '';
      const [, name, namespace] = /^([^.]+)\.([^.]+)\.svc$/.exec(serverName) ?? [];
      const service = name === undefined ? undefined : objects().peek<Service>(services, namespace, name);
      if (service?.spec.clusterIP !== address.host)
        return network.http.request(address, request, options, accept);
      const port = service.spec.ports?.find((each) => each.port === address.port && each.protocol === 'TCP');
      if (port === undefined)
        throw new NetworkError('ECONNREFUSED', `no service port ${address.port} found for service "${name}"`);
      const target = pickServiceTarget(
        platform,
        await findServiceTargets(objects(), tunnels, service, port.name ?? ''),
      );
      if (target === undefined)
        throw new NetworkError('ECONNREFUSED', `no endpoints available for service "${name}"`);
      const { dial } = target;
      return network.http.request(target.address, request, { ...options, ...(dial && { dial }) }, accept);
    },
  };
  return { ...platform, network: { ...network, http } };
}
