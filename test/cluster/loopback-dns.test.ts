import { expect, it, vi } from 'vitest';

import { createApiClient } from '../../src/client/http-api-client.ts';
import { Informers } from '../../src/client/shared-informer.ts';
import { openRelayedDns } from '../../src/cluster/agent/node-dns.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { silent } from '../kubelet/worlds.ts';

/** Opens the DNS of a node whose first attempt to listen fails with `code`. */
function openAfter(code) {
  const platform = createOsPlatform({ hostname: 'node', logger: silent });
  vi.spyOn(platform.clock, 'sleep').mockResolvedValue(true);
  vi.spyOn(platform.network.streams, 'listen')
    .mockRejectedValueOnce(new NetworkError(code, 'cannot listen'))
    .mockResolvedValue({ close() {} });
  const client = createApiClient(platform, { servers: [{ host: '127.0.0.1', port: 1 }], tls: 'none' });
  const options = {
    informers: new Informers(client, platform),
    serviceCidr: '10.96.0.0/16',
    serviceAddress: () => '127.96.0.10',
  };
  return openRelayedDns(platform, { upstreamDnsServers: () => [] }, options, 'loopback');
}

it('reports a taken port and retries, while pods keep the address of cluster DNS', async () => {
  const { dns, dnsHealth, tasks } = await openAfter('EADDRINUSE');
  const stop = new AbortController();
  const serving = tasks.at(-1)(stop.signal);
  expect(dns.servers).toEqual(['127.96.0.10']);
  expect(dnsHealth.condition).toMatchObject({ status: 'True', message: 'cannot listen' });
  await expect.poll(() => dnsHealth.condition.status).toBe('False');
  stop.abort();
  await serving;
});

it("reports that pods get the node's resolvers without root", async () => {
  const { dns, dnsHealth } = await openAfter('EACCES');
  expect(dns).toBeUndefined();
  expect(dnsHealth.condition).toMatchObject({ status: 'True', reason: 'ClusterDNSNotSupported' });
});
