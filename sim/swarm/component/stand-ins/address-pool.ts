/** The servers and the pool of virtual IPs of a load balancer controller's run, with the rules for its grants. */

import { grantedIpOf } from '../../../../src/api/services/virtual-ips.ts';
import type { Service } from '../../../../src/api/types/service.ts';
import type { ConfigMap } from '../../../../src/api/types/core.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { configMaps, services } from '../../../../src/client/resources.ts';
import type { VirtualIpHosts } from '../../../../src/controllers/controller.ts';
import { poolConfigMap } from '../../../../src/controllers/network/address-pool.ts';
import { discrepancy } from '../../../checks/checkers/cluster/convergence/snapshot.ts';
import { reasonOf } from '../../../checks/rules/load-balancers.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { populate, type Operation } from '../objects/population.ts';
import type { Plan } from '../plan.ts';
import type { Run } from '../run.ts';

const rules = defineRules('service-lb', {
  'virtual-ips-granted':
    'A load balancer gets the free virtual IP that it requests, waits only if none is free, and shares one only on request and within its namespace.',
  'keeps-virtual-ips':
    'A load balancer gets only an address of the API or the pool that no other machine has, and loses it only to its own request or to a conflict.',
});

const ip = (host: number): string => `192.0.2.${host}`;
const apiIp = ip(100);
/** A machine outside the cluster has this address, so it is not usable in any pool. */
const strangerIp = ip(199);
/** The addresses that Services request, and that other load balancers use. */
export const virtualIps = [apiIp, ip(200), ip(200), ip(201), ip(202), ip(1), strangerIp];
/** The texts of pools, each with its usable addresses. The first server has the address 192.0.2.1. */
const pools: Readonly<Record<string, readonly number[]>> = {
  '192.0.2.200': [200],
  '192.0.2.199-192.0.2.200': [200],
  '192.0.2.200/31': [200, 201],
  '192.0.2.201 - 192.0.2.202, 192.0.2.100': [201, 202, 100],
  '192.0.2.1\n198.51.100.1 none 192.0.2.202': [1, 202],
  '192.0.2.202-192.0.2.200': [],
};
const poolKey = `${poolConfigMap.namespace}/${poolConfigMap.name}`;
const poolOf = (map: ConfigMap | undefined) => (pools[map?.data?.['addresses'] ?? ''] ?? []).map(ip);
const hosts: VirtualIpHosts = {
  apiIp,
  servers: [1, 2].map((host) => ({ name: `node-${host}`, host: ip(host) })),
  occupiedIps: [],
  findOccupied: (ips) => Promise.resolve(ips.filter((each) => each === strangerIp)),
  problemOf: (address) => (address.startsWith('192.0.2.') ? undefined : 'it is in no subnet of the servers'),
};

export function populatePool(plan: Plan): Operation[] {
  const base = () => ({ data: { addresses: plan.random.pick(Object.keys(pools)) } });
  const edits = ['data', 'data', 'data'];
  return populate(plan, {
    ref: configMaps,
    names: [poolKey],
    base,
    edits,
    focus: ['metadata.labels'],
    isSparse: true,
  });
}

const requestOf = ({ spec }: Service) => spec.loadBalancerIP || undefined;
const isHostIp = (address: string): boolean => hosts.servers.some(({ host }) => host === address);
const holdersOf = (address: string, service: Service, all: readonly Service[]) =>
  all.filter((one) => keyOf(one) !== keyOf(service) && grantedIpOf(one) === address);

function hasRival(address: string, service: Service, all: readonly Service[]): boolean {
  const mayShare = (one: Service): boolean =>
    one.metadata.namespace === service.metadata.namespace &&
    (requestOf(one) ?? requestOf(service)) !== undefined;
  return address !== apiIp && !holdersOf(address, service, all).every(mayShare);
}

/** Subscribes the rules, and returns the servers. */
export function checkVirtualIps(run: Run): VirtualIpHosts {
  run.rules.addGoal({
    ...rules['virtual-ips-granted'],
    appliesTo: ({ kind }) => kind === 'Service',
    *find() {
      const [all, pool] = [run.api.list(services), poolOf(run.api.find(configMaps, poolKey))];
      const isFree = (address: string): boolean =>
        address !== apiIp && !isHostIp(address) && !JSON.stringify(all).includes(`"${address}"`);
      for (const service of all.filter((one) => reasonOf(one) !== undefined)) {
        const [granted, request] = [grantedIpOf(service), requestOf(service)];
        if (granted !== undefined && (isHostIp(granted) || hasRival(granted, service, all)))
          yield discrepancy(service, `shares ${granted}`);
        if (service.spec.ipFamilies?.includes('IPv4') === false) continue;
        if (request === undefined) {
          if (reasonOf(service) === 'AddressUnavailable' && pool.some(isFree))
            yield discrepancy(service, 'waits although an address is free');
        } else if (request !== granted && [apiIp, ...pool].includes(request) && !isHostIp(request))
          if (!hasRival(request, service, all)) yield discrepancy(service, `lacks the requested ${request}`);
      }
    },
  });
  run.rules.onWrite(rules['keeps-virtual-ips'], services, ({ object, previous, view }) => {
    const [before, after] = [grantedIpOf(previous!), grantedIpOf(object)];
    if (before === after || reasonOf(object) === undefined) return undefined;
    const lists = view.lists(services);
    const isRequested =
      requestOf(object) !== undefined && (after === requestOf(object) || isHostIp(requestOf(object)!));
    if (before !== undefined && !isRequested && !lists.some((all) => hasRival(before, object, all)))
      return `took ${before} from ${keyOf(object)}`;
    if (after === undefined) return undefined;
    const isPooled = view
      .named(configMaps, poolConfigMap.namespace, poolConfigMap.name)
      .flatMap(poolOf)
      .includes(after);
    const isShared = after === apiIp || lists.some((all) => holdersOf(after, object, all).length > 0);
    const isAllowed = isRequested ? isPooled || isShared : isPooled && after !== apiIp;
    return isAllowed && !isHostIp(after) ? undefined : `gave ${after} to ${keyOf(object)}`;
  });
  return hosts;
}
