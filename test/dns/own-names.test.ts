import { Resolver } from 'node:dns/promises';
import { expect, it, onTestFinished } from 'vitest';

import { parseDnsSettings } from '../../src/api/services/dns-settings.ts';
import { ObjectStore } from '../../src/client/object-store.ts';
import { createDnsRecords } from '../../src/cluster/agent/dns/dns-records.ts';
import { DnsServer } from '../../src/dns/dns-server.ts';
import { LastingErrors } from '../../src/platform/lasting-errors.ts';
import { OsDatagrams } from '../../src/platform/os/net/os-datagrams.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { silent } from '../kubelet/worlds.ts';

const platform = createOsPlatform({ hostname: 'dns', logger: silent });

/** Starts a server whose ConfigMap has `data`. It has no resolvers of the host, so other names get SERVFAIL. */
async function start(data, domain = 'cluster.local') {
  let handler;
  const informer = {
    lister: new ObjectStore(),
    synced: true,
    waitForSync: async () => true,
    addHandler: (added) => (handler = added),
  };
  const lastingErrors = new LastingErrors(platform.clock);
  const records = createDnsRecords(
    { ...platform, lastingErrors },
    {
      informers: { get: () => informer },
      domain,
      serverAddress: '10.96.0.10',
      upstream: () => [],
    },
  );
  handler.added({ data });
  await records.run(new AbortController().signal);
  const server = await DnsServer.open(platform, {
    ...records,
    listen: { host: '127.0.0.1', port: 0 },
    datagrams: new OsDatagrams(),
  });
  onTestFinished(() => server.close());
  const address = `127.0.0.1:${server.address.port}`;
  const lookUp = (name, type = 'A') => {
    const resolver = new Resolver({ tries: 1 });
    resolver.setServers([address]);
    return resolver.resolve(name, type).then(String, ({ code }) => code);
  };
  return { address, lookUp, handler, lastingErrors };
}

it('responds from the most specific entry, until the ConfigMap is deleted', async () => {
  const [corp, lab] = [
    await start({ hosts: '192.0.2.8 *.test' }),
    await start({ hosts: '192.0.2.9 *.test' }),
  ];
  const { lookUp, handler } = await start({
    hosts:
      '\uFEFF# Storage\r\n192.0.2.1\tNAS.test. # old\r\n192.0.2.2 nas.test *.test *.local\r\nfd00::1 nas.test',
    forward: `corp.test ${corp.address}\nlab.corp.test ${lab.address}`,
  });
  const expected = {
    'Nas.Test': '192.0.2.1,192.0.2.2',
    'nas.test AAAA': 'fd00::1',
    'nas.test TXT': 'ESERVFAIL',
    'a.xcorp.test': '192.0.2.2',
    'a.test AAAA': 'ENODATA',
    'corp.test': '192.0.2.8',
    'a.lab.corp.test': '192.0.2.9',
    'a.b.svc.cluster.local': 'ENOTFOUND',
  };
  for (const [query, result] of Object.entries(expected))
    expect(await lookUp(...query.split(' ')), query).toBe(result);
  handler.deleted();
  expect([await lookUp('nas.test'), await lookUp('corp.test')]).toEqual(['ESERVFAIL', 'ESERVFAIL']);
});

it('never returns NXDOMAIN for an own name or a domain above one', async () => {
  // This resolver's cluster domain is `test`, so it denies the names below that.
  const outside = await start({}, 'test');
  const { lookUp } = await start({
    hosts: '192.0.2.1 nas.home.test *.apps.test',
    forward: `test ${outside.address}`,
  });
  for (const name of [
    'NAS.home.test',
    'home.test',
    'a.b.apps.test',
    'apps.test',
    'svc.cluster.local',
    '1-2-3-4.a.pod.cluster.local',
  ])
    for (const type of ['MX', 'TXT', 'SRV', 'AAAA'])
      expect(await lookUp(name, type), `${name} ${type}`).toBe('ENODATA');
  for (const name of ['other.test', 'a.nas.home.test'])
    expect(await lookUp(name, 'MX'), name).toBe('ENOTFOUND');
});

it.each(['typo', '192.0.2.2 a.cluster.local'])('reports the line "%s" until it is removed', async (line) => {
  const { lookUp, handler, lastingErrors } = await start({ hosts: `${line}\n192.0.2.1 nas.test` });
  expect(await lookUp('nas.test')).toBe('192.0.2.1');
  expect(lastingErrors.list()).toMatchObject([{ cause: expect.stringContaining('ignored') }]);
  handler.updated(undefined, {});
  expect(lastingErrors.list()).toEqual([]);
});

it.each([
  { hosts: 'nas.test 192.0.2.1' },
  { hosts: '192.0.2.1 a.test 192.0.2.2 b.test' },
  { forward: '. 192.0.2.1' },
  { forward: 'test tls://192.0.2.1' },
  { forward: 'test 192.0.2.1#5353' },
  { forward: 'test 192.0.2.1:65536' },
  { forward: 'test [fd00::1]:53\ntest fd00::2' },
])('rejects a line of %o', (data) => expect(parseDnsSettings({ data }).problems).toHaveLength(1));
