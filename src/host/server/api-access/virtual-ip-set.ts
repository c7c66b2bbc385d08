import { networkInterfaces } from 'node:os';

import { acceptsHolder, grantedIpOf, poolAddressesMax } from '../../../api/services/virtual-ips.ts';
import type { Service } from '../../../api/types/service.ts';
import { services } from '../../../client/resources.ts';
import { runTogether } from '../../../client/run-together.ts';
import { createInformer } from '../../../client/shared-informer.ts';
import type { VirtualIpHosts } from '../../../controllers/controller.ts';
import { runContained } from '../../../platform/containment.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { Wakeup } from '../../../platform/wakeup.ts';
import type { ServerConfig } from '../../supervisor/cluster-plan.ts';
import { parseVirtualIp, readApiAccess, virtualIpOf } from './api-access.ts';
import { locateForServer, runVirtualIp, type HoldingServer } from './virtual-ip.ts';

interface Election {
  readonly isOfApi: boolean;
  readonly stop: AbortController;
  readonly stopped: Promise<void>;
}

function byVirtualIp(service: Service): readonly string[] {
  const ip = parseVirtualIp(grantedIpOf(service) ?? '');
  return ip === undefined ? [] : [ip];
}

/** Competes for the virtual IPs of the API and of the load balancers. Notify `changed` when `server.access` changes. */
export async function runVirtualIps(
  platform: Platform,
  server: HoldingServer,
  changed: Wakeup,
  signal: AbortSignal,
): Promise<void> {
  const informer = createInformer(server.client, platform, services, {
    fieldSelector: 'spec.type=LoadBalancer',
  });
  const notify = (): void => changed.notify();
  informer.addHandler({ added: notify, updated: notify, deleted: notify });
  const elections = new Map<string, Election>();
  /** Returns the reason if this server cannot have the address. */
  const start = (address: string, isOfApi: boolean): string | undefined => {
    const located = locateForServer(server.config, address);
    if (typeof located === 'string') return located;
    const isPreferred = (): boolean =>
      informer.lister.byIndex(byVirtualIp, address).every((each) => acceptsHolder(each, server.config.name));
    const run = (each: AbortSignal): Promise<void> =>
      runVirtualIp(platform, server, { ...located, isOfApi, isPreferred }, each);
    const stop = new AbortController();
    elections.set(address, {
      isOfApi,
      stop,
      stopped: runContained(platform, 'virtual-ip', run, stop.signal),
    });
    return undefined;
  };
  const stopAll = async (ended: readonly (readonly [string, Election])[]): Promise<void> => {
    for (const [address, { stop }] of ended) {
      elections.delete(address);
      stop.abort();
    }
    await Promise.all(ended.map(([, { stopped }]) => stopped));
  };
  const follow = async (stopping: AbortSignal): Promise<void> => {
    while (!stopping.aborted) {
      const access = server.access();
      const apiIp = virtualIpOf(access);
      const ofPool = [...new Set(informer.lister.list().flatMap(byVirtualIp))]
        .filter((ip) => ip !== apiIp && !access.members.some(({ host }) => host === ip))
        .slice(0, poolAddressesMax);
      await stopAll(
        [...elections].filter(([ip, { isOfApi }]) => (isOfApi ? ip !== apiIp : !ofPool.includes(ip))),
      );
      if (apiIp !== undefined && !elections.has(apiIp)) start(apiIp, true);
      const failures = ofPool.flatMap((object) => {
        const problem = elections.has(object) ? undefined : start(object, false);
        return problem === undefined
          ? []
          : [{ object, cause: `this server cannot have the address: ${problem}` }];
      });
      platform.lastingErrors?.replace('load-balancer-addresses', failures);
      await changed.wait(Infinity, stopping);
    }
    await stopAll([...elections]);
  };
  await runTogether([(each) => informer.run(each), follow], signal);
}

/** Returns what the load balancer controller of the server in `directory` needs to grant virtual IPs. */
export function readVirtualIpHosts(directory: string, config: ServerConfig): VirtualIpHosts {
  const access = readApiAccess(directory, config);
  const interfaces = networkInterfaces();
  const problemOf = (ip: string): string | undefined => {
    const located = locateForServer(config, ip, interfaces);
    return typeof located === 'string' ? `on ${config.name}, ${located}` : undefined;
  };
  return { apiIp: virtualIpOf(access), servers: access.members, problemOf };
}
