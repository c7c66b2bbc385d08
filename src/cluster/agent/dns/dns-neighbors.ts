import type { Node } from '../../../api/types/node.ts';
import { compareStrings } from '../../../base/order.ts';
import { AddressBlock, podCidrProblem } from '../../../kubelet/network/address-block.ts';
import { routesTo } from '../../../kubelet/network/node-routes.ts';
import { dnsConditionType } from '../../../kubelet/node/dns-health.ts';
import { hostPrefixOf, isIpv6 } from '../../../linux/command-values.ts';
import type { DnsLink } from './dns-link.ts';
import type { DnsNeighbors } from './dns-tables.ts';

/** Each peer gets a copy of every query while the agent is stopped. Names resolve if one of them responds. */
const peersMax = 3;

/** Chooses the nodes that serve this node's pods while its agent is stopped, and lists those that may query it. */
export function findDnsNeighbors(nodes: readonly Node[], ownName: string, link: DnsLink): DnsNeighbors {
  const { isOnBridge, gateway, localClients } = link;
  const sorted = nodes.toSorted((a, b) => compareStrings(a.metadata.name, b.metadata.name));
  // Each node starts with its successor, which spreads the load.
  const start = sorted.findIndex(({ metadata }) => metadata.name === ownName) + 1;
  const others = [...sorted.slice(start), ...sorted.slice(0, start)].flatMap((node) =>
    routesTo(node, ownName, isOnBridge ? localClients : [])
      .filter(({ podCidr }) => isIpv6(podCidr) === isIpv6(gateway) && podCidrProblem(podCidr) === undefined)
      .map((route) => ({
        ...route,
        dns: statusOf(node, dnsConditionType),
        isReady: statusOf(node, 'Ready') === 'True',
      })),
  );
  const serving = others.filter(({ dns }) => dns === 'False');
  const ready = serving.filter(({ isReady }) => isReady);
  return {
    peers: [...ready, ...serving.filter(({ isReady }) => !isReady)]
      .slice(0, peersMax)
      .map(({ podCidr, via }) => (isOnBridge ? new AddressBlock(podCidr).gateway : via)),
    remoteClients: others.map(({ podCidr, via }) => (isOnBridge ? podCidr : hostPrefixOf(via))),
  };
}

function statusOf({ status }: Node, type: string): string | undefined {
  return status?.conditions?.find((condition) => condition.type === type)?.status;
}
