/** Finds the faults that make this host a worse holder of an address, in its links and in the cluster's objects. */

import { podPathFaultOf } from '../../../api/nodes/node-state.ts';
import { acceptsHolder, grantedIpOf, poolAddressesMax } from '../../../api/services/virtual-ips.ts';
import type { Node } from '../../../api/types/node.ts';
import type { Service } from '../../../api/types/service.ts';
import type { ApiClient } from '../../../client/api-client.ts';
import type { Informer } from '../../../client/informer.ts';
import { nodes, services } from '../../../client/resources.ts';
import { createInformer } from '../../../client/shared-informer.ts';
import type { HostState } from '../../../cluster/virtual-ip/address-host.ts';
import { ranks, type Fault } from '../../../cluster/virtual-ip/fitness.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ServerConfig } from '../../supervisor/cluster-plan.ts';
import { parseVirtualIp, virtualIpOf, type ApiAccess } from './api-access.ts';
import type { HostLinks } from './host-links.ts';

export interface FitnessSources {
  readonly config: Pick<ServerConfig, 'name' | 'apiListen'>;
  readonly access: ApiAccess;
  readonly links: HostLinks;
  readonly services: Informer<Service>;
  readonly nodes: Informer<Node>;
}

/** Returns an informer that calls `changed` after each event. The caller runs it. */
export function followLoadBalancers(
  platform: Platform,
  client: ApiClient,
  changed: () => void,
): Informer<Service> {
  const informer = createInformer(client, platform, services, { fieldSelector: 'spec.type=LoadBalancer' });
  informer.addHandler({ added: changed, updated: changed, deleted: changed });
  return informer;
}

/** Returns an informer that calls `changed` when a node's path to pods fails or recovers. The caller runs it. */
export function followNodeFaults(platform: Platform, client: ApiClient, changed: () => void): Informer<Node> {
  const informer = createInformer(client, platform, nodes);
  informer.addHandler({
    updated(before, node) {
      if (podPathFaultOf(before) !== podPathFaultOf(node)) changed();
    },
  });
  return informer;
}

/** Returns the addresses that load balancers have from the pool. */
export function listPoolAddresses({ lister }: Informer<Service>, access: ApiAccess): readonly string[] {
  return [...new Set(lister.list().flatMap(byVirtualIp))]
    .filter((ip) => ip !== virtualIpOf(access) && !access.members.some(({ host }) => host === ip))
    .slice(0, poolAddressesMax);
}

export function inspectHost(sources: FitnessSources): HostState {
  const { name, apiListen } = sources.config;
  const assigned = sources.links.read();
  const [node] = [name, apiListen.host].flatMap((key) => sources.nodes.lister.byIndex(byFaultyHost, key));
  const remedy = 'run `drydock check` on this host, and check its firewall and its network';
  const podFault = node && {
    rank: ranks.impaired,
    report: { object: 'path to pods', cause: `on its node, ${podPathFaultOf(node)}`, remedy },
  };
  return {
    macs: [...new Set(assigned.map(({ mac }) => mac))],
    assigned: new Set(assigned.map(({ address }) => address)),
    faultsOf(ip) {
      const isCandidate = sources.services.lister
        .byIndex(byVirtualIp, ip)
        .every((each) => acceptsHolder(each, name));
      const faults = [
        findLinkFault(sources, ip),
        podFault,
        isCandidate ? undefined : { rank: ranks.noCandidate },
      ];
      return faults.filter((fault) => fault !== undefined);
    },
  };
}

function findLinkFault({ links, access }: FitnessSources, ip: string): Fault | undefined {
  const located = links.locate(ip);
  if (typeof located !== 'string') return links.findGatewayFault(located.device);
  const [rank, link] = [ranks.unable, links.findDownLink(ip)];
  if (link !== undefined) {
    const remedy = `check the cable and the switch port, and \`ip link show ${link}\``;
    return { rank, report: { object: `link ${link}`, cause: `${link} is down or has no carrier`, remedy } };
  }
  // A server on another subnet than the API's address is usual, and logs a warning.
  if (ip === virtualIpOf(access)) return { rank };
  const remedy = 'remove that cause, or give the Service an address on the subnet of all servers';
  return { rank, report: { object: ip, cause: `it cannot have the address: ${located}`, remedy } };
}

function byVirtualIp(service: Service): readonly string[] {
  const ip = parseVirtualIp(grantedIpOf(service) ?? '');
  return ip === undefined ? [] : [ip];
}

/** Indexes the nodes that reach no pods by their names and addresses. */
function byFaultyHost(node: Node): readonly string[] {
  if (podPathFaultOf(node) === undefined) return [];
  return [...new Set([node.metadata.name, ...(node.status?.addresses ?? []).map(({ address }) => address)])];
}
