/**
 * The supervisor of a local cluster relays load balancers from the machine's loopback. A Service whose port is taken on
 * the nodes gets a loopback address of its own there, which leads to its node ports.
 */

import type { Node } from '../../api/types/node.ts';
import type { Service } from '../../api/types/service.ts';

/** 127.0.0.1 is the address of the nodes. */
const addresses = Array.from({ length: 253 }, (_, i) => `127.0.0.${i + 2}`);

/** Only the nodes of a local cluster in namespaces have this ExternalIP. */
export function hasRelays(nodes: readonly Node[]): boolean {
  return nodes.some(({ status }) =>
    status?.addresses?.some(({ type, address }) => type === 'ExternalIP' && address === '127.0.0.1'),
  );
}

export function relayIpOf({ status }: Service): string | undefined {
  const { ip = '', ipMode } = status?.loadBalancer?.ingress?.[0] ?? {};
  return ipMode === 'Proxy' && addresses.includes(ip) ? ip : undefined;
}

export class RelayIps {
  readonly #taken: Set<string | undefined>;

  constructor(services: readonly Service[]) {
    this.#taken = new Set(services.map(relayIpOf));
  }

  /** Returns undefined if a port has no node port, or if all addresses are taken. */
  claim(service: Service): string | undefined {
    if (service.spec.ports?.some(({ nodePort = 0 }) => nodePort === 0) === true) return undefined;
    const ip = relayIpOf(service) ?? addresses.find((each) => !this.#taken.has(each));
    this.#taken.add(ip);
    return ip;
  }
}
