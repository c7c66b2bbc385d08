import { deferred } from '../../../base/deferred.ts';
import { endpointSlices, services } from '../../../client/resources.ts';
import type { Informers } from '../../../client/shared-informer.ts';
import { ClusterZone } from '../../../dns/cluster-zone.ts';
import type { DnsServerOptions } from '../../../dns/dns-server.ts';
import type { Platform } from '../../../platform/platform.ts';
import { dnsPort } from './dns-tables.ts';

/** How long after the start queries wait for the caches. A longer wait is an outage, and they then fail at once. */
const startupMillisMax = 60_000;

interface DnsRecordsOptions {
  /** The caller runs them. */
  readonly informers: Informers;
  readonly domain: string;
  readonly serverAddress: string;
  readonly serviceAddress: (clusterIP: string) => string;
  readonly upstream: () => readonly string[];
}

/** The sources of a node's DNS responses. They outlive the server's sockets. */
export interface DnsRecords extends Required<
  Pick<DnsServerOptions, 'zone' | 'isReady' | 'startup' | 'upstream'>
> {
  readonly run: (signal: AbortSignal) => Promise<void>;
}

export function createDnsRecords(
  platform: Platform,
  { informers, upstream, ...zone }: DnsRecordsOptions,
): DnsRecords {
  const [serviceInformer, sliceInformer] = [informers.get(services), informers.get(endpointSlices)];
  const startup = deferred<void>();
  return {
    zone: new ClusterZone({ ...zone, services: serviceInformer.lister, slices: sliceInformer.lister }),
    isReady: () => serviceInformer.synced && sliceInformer.synced,
    startup: startup.promise,
    upstream: () => upstream().map((host) => ({ host, port: dnsPort })),
    async run(signal) {
      const timer = platform.clock.setTimer(startupMillisMax, () => startup.resolve());
      const isSynced =
        (await serviceInformer.waitForSync(signal)) && (await sliceInformer.waitForSync(signal));
      timer.cancel();
      if (isSynced) startup.resolve();
    },
  };
}
