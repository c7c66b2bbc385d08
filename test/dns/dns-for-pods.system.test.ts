import { join } from 'node:path';

import { expect, it } from 'vitest';

import { BridgeNetwork } from '../../src/kubelet/network/bridge-network.ts';
import { TestHosts } from '../linux/test-hosts.ts';
import { serviceOf } from '../proxy/objects.ts';
import { requires } from '../requirements.ts';

const built = join(import.meta.dirname, '../../dist/src');

/** Runs a node's DNS server as a process in the node's network namespace. */
const program = `
  const load = (path) => import('${built}/' + path);
  const [{ DnsServer }, { ClusterZone }, { ObjectStore }, { OsDatagrams }, { createOsPlatform }] = await Promise.all(
    ['dns/dns-server.js', 'dns/cluster-zone.js', 'client/object-store.js', 'platform/os/net/os-datagrams.js', 'platform/os/os-platform.js'].map(load),
  );
  const [services, slices] = [new ObjectStore(), new ObjectStore()];
  services.set('default/web', ${JSON.stringify(serviceOf({ clusterIP: '10.96.0.80' }))});
  await DnsServer.open(createOsPlatform({ hostname: 'node' }), {
    listen: { host: '10.244.1.1', port: 53 },
    datagrams: new OsDatagrams(),
    zone: new ClusterZone({ domain: 'cluster.local', services, slices }),
    isReady: () => true,
    upstream: () => [],
  });
  console.log('listens');`;

it('a pod resolves names through its node’s DNS server', requires('test-hosts'), async () => {
  using machines = new TestHosts(1);
  const [commands] = machines.hosts;
  const network = await BridgeNetwork.open({
    commands: commands!,
    podCidrs: ['10.244.1.0/24'],
    bridge: `${machines.prefix}-b1`,
  });
  const pod = await network.attach('pod', []);
  await machines.runNode(commands!.namespacePath!, '--input-type=module', '-e', program);
  const inPod = commands!.inNamespace(pod.namespacePath!);
  const output = await inPod.run([
    'busybox',
    'nslookup',
    'web.default.svc.cluster.local',
    network.gateways[0]!,
  ]);
  expect(output).toContain('10.96.0.80');
});
