/** Resolves the hosts of a guest's URLs to pods, as DNS and a proxy would. */

import type { Service } from '../../../src/api/types/service.ts';
import { isPodReady } from '../../../src/api/pods/state.ts';
import { parseIpv4 } from '../../../src/base/ipv4.ts';
import { services } from '../../../src/client/resources.ts';
import { serviceBlockDefault, serviceCidrDefault } from '../../../src/cluster/settings.ts';
import { mapServiceAddress } from '../../../src/proxy/service-address.ts';
import type { Call } from '../traffic/dependencies.ts';
import type { ServiceNetwork } from '../traffic/service-network.ts';

interface PodAddress {
  readonly ip: string;
  readonly port: number;
}

interface Destination {
  readonly addresses: readonly PodAddress[];
  /** Set if a proxy selects the address. */
  readonly service?: Call;
}

/** Returns undefined if `host` is neither a Service nor a running pod. `namespace` is that of the client. */
export function resolvePods(
  network: ServiceNetwork,
  host: string,
  port: number,
  namespace: string,
): Destination | undefined {
  const { state } = network;
  const ip = /^([\d-]+)\.[^.]+\.pod(\.cluster\.local\.?)?$/.exec(host)?.[1]?.replaceAll('-', '.') ?? host;
  if (parseIpv4(ip) !== undefined) {
    // A container's variables have the address at which its node's proxy listens.
    const clusterIP = mapServiceAddress(ip, serviceBlockDefault, serviceCidrDefault);
    const service = state.list(services).find(({ spec }) => spec.clusterIP === clusterIP);
    if (service !== undefined) return addressesOf(network, service, port);
    return network.containersAt(ip).length > 0 ? { addresses: [{ ip, port }] } : undefined;
  }
  const labels = host.replace(/\.svc(\.cluster\.local\.?)?$/, '').split('.');
  for (const name of [[...labels, namespace], labels]) {
    const [inNamespace, serviceName = '', hostname] = name.toReversed();
    const service = name.length > 3 ? undefined : state.get(services, inNamespace, serviceName);
    if (service !== undefined) return addressesOf(network, service, port, hostname);
  }
  return undefined;
}

function addressesOf(
  { endpoints }: ServiceNetwork,
  service: Service,
  port: number,
  hostname?: string,
): Destination {
  const { clusterIP, ports = [], publishNotReadyAddresses = false } = service.spec;
  const { name, namespace = 'default' } = service.metadata;
  if (clusterIP !== 'None' && hostname === undefined)
    return {
      addresses: ports.filter((one) => one.port === port).flatMap((one) => endpoints.published(service, one)),
      service: { service: name, namespace, port },
    };
  const addresses = endpoints
    .members(service)
    .filter((pod) => publishNotReadyAddresses || isPodReady(pod))
    .filter(({ spec }) => hostname === undefined || spec.hostname === hostname)
    .map(({ status }) => ({ ip: status?.podIP ?? '', port }));
  return { addresses };
}
