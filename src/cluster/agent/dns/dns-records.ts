import { dnsConfigMap, parseDnsSettings, type DnsSettings } from '../../../api/services/dns-settings.ts';
import type { ConfigMap } from '../../../api/types/core.ts';
import { configMaps, endpointSlices, services } from '../../../client/resources.ts';
import type { Informers } from '../../../client/shared-informer.ts';
import { ClusterZone } from '../../../dns/cluster-zone.ts';
import type { DnsServerOptions } from '../../../dns/dns-server.ts';
import type { Platform } from '../../../platform/platform.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import { dnsPort } from './dns-tables.ts';

/** How long after the start queries wait for the caches. A longer wait is an outage, and they then fail at once. */
const startupMillisMax = 60_000;
/** How long queries for outside names wait for the ConfigMap, so that they resolve while the API server is down. */
const settingsMillisMax = 2_000;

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
  Pick<DnsServerOptions, 'zone' | 'isReady' | 'startup' | 'upstream' | 'settings' | 'settingsLoaded'>
> {
  readonly run: (signal: AbortSignal) => Promise<void>;
}

export function createDnsRecords(
  platform: Platform,
  { informers, upstream, ...zone }: DnsRecordsOptions,
): DnsRecords {
  const [serviceInformer, sliceInformer] = [informers.get(services), informers.get(endpointSlices)];
  const [startup, settingsLoaded] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const { namespace, name } = dnsConfigMap;
  const settingsInformer = informers.get(configMaps, { namespace, fieldSelector: `metadata.name=${name}` });
  let settings = parseDnsSettings();
  let isReady = false;
  const load = (configMap?: ConfigMap): void => {
    settings = parseDnsSettings(configMap);
    publishProblems(platform, settings, zone.domain);
  };
  settingsInformer.addHandler({ added: load, updated: (_, next) => load(next), deleted: () => load() });
  return {
    settings: () => settings,
    settingsLoaded: settingsLoaded.promise,
    zone: new ClusterZone({ ...zone, services: serviceInformer.lister, slices: sliceInformer.lister }),
    isReady: () => isReady,
    startup: startup.promise,
    upstream: () => upstream().map((host) => ({ host, port: dnsPort })),
    async run(signal) {
      const timer = platform.clock.setTimer(startupMillisMax, () => startup.resolve());
      const loaded = new Wakeup(platform.clock);
      void settingsInformer.waitForSync(signal).then(() => loaded.notify());
      if (!settingsInformer.synced) await loaded.wait(settingsMillisMax, signal);
      settingsLoaded.resolve();
      const isSynced =
        (await serviceInformer.waitForSync(signal)) &&
        (await sliceInformer.waitForSync(signal)) &&
        (await settingsInformer.waitForSync(signal));
      timer.cancel();
      if (!isSynced) return;
      isReady = true;
      startup.resolve();
    },
  };
}

function publishProblems({ lastingErrors }: Platform, settings: DnsSettings, domain: string): void {
  const { namespace, name } = dnsConfigMap;
  const names = [...settings.hosts.keys(), ...settings.forward.keys()];
  const isShadowed = names.some((each) => `.${each}`.endsWith(`.${domain}`));
  const cause = settings.problems[0] ?? (isShadowed ? `its names in ${domain} are ignored` : undefined);
  const object = `ConfigMap ${namespace}/${name}`;
  const remedy = `run \`kubectl edit configmap ${name} -n ${namespace}\``;
  if (cause === undefined) lastingErrors?.clear('dns', object);
  else lastingErrors?.publish({ component: 'dns', object, cause, remedy, isImmediate: true });
}
