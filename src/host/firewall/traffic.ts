/** The connections that a host's firewall must allow, each as its first packet. */

import { networkInterfaces } from 'node:os';

import type { AddressBlock } from '../../kubelet/network/address-block.ts';
import type { BaseChain, Packet } from './filter-rules.ts';

export const bridge = 'drydock0';
/** Stands for any port that no rule names. */
const otherPort = 54_321;

export interface Port {
  readonly protocol: Packet['protocol'];
  readonly port: number;
  /** Whether pods connect to it too. */
  readonly isForPods?: boolean;
}

export interface HostPorts {
  readonly address: string;
  readonly ports: readonly Port[];
  /** The addresses of other hosts. Without any, the host's own stands for its subnet. */
  readonly peers: readonly string[];
}

export interface Flow {
  /** `forwarded` is from or to a pod. The others go to this host itself. */
  readonly kind: 'forwarded' | 'from-pods' | 'from-hosts';
  readonly hook: BaseChain['hook'];
  readonly packet: Packet;
}

function familyOf(address: string): Packet['family'] {
  return address.includes(':') ? 'ipv6' : 'ipv4';
}

export function requiredFlows(pods: AddressBlock, host: HostPorts | undefined): readonly Flow[] {
  const [device = ''] =
    Object.entries(networkInterfaces()).find(([, assigned = []]) =>
      assigned.some(({ address }) => address === host?.address),
    ) ?? [];
  const between = { saddr: pods.at(2), daddr: pods.at(pods.lastHost) };
  const podPorts: readonly Port[] = [
    { protocol: 'tcp', port: otherPort },
    { protocol: 'tcp', port: 53 },
    { protocol: 'udp', port: 53 },
  ];
  const flows = podPorts.flatMap((port) => [
    flowOf('forwarded', port, { ...between, iifname: bridge, oifname: device }),
    flowOf('forwarded', port, { ...between, iifname: device, oifname: bridge }),
  ]);
  if (host === undefined) return flows;
  const toHost = { daddr: host.address, oifname: '' };
  for (const port of host.ports) {
    for (const saddr of host.peers.length === 0 ? [host.address] : host.peers)
      flows.push(flowOf('from-hosts', port, { ...toHost, saddr, iifname: device }));
    if (port.isForPods === true)
      flows.push(flowOf('from-pods', port, { ...toHost, saddr: between.saddr, iifname: bridge }));
  }
  return flows.filter(({ packet }) => packet.family === familyOf(packet.daddr));
}

function flowOf(
  kind: Flow['kind'],
  { protocol, port }: Port,
  path: Pick<Packet, 'saddr' | 'daddr' | 'iifname' | 'oifname'>,
): Flow {
  const packet: Packet = {
    ...path,
    family: familyOf(path.saddr),
    daddrType: kind === 'forwarded' ? 'unicast' : 'local',
    protocol,
    sport: String(otherPort),
    dport: String(port),
    state: 'new',
  };
  return { kind, hook: kind === 'forwarded' ? 'forward' : 'input', packet };
}
