import { expect, it } from 'vitest';

import { BridgeNetwork } from '../../../src/kubelet/network/bridge-network.ts';
import { TestHosts } from '../../linux/test-hosts.ts';
import { fetchFrom } from '../../linux/traffic.ts';
import { requires } from '../../requirements.ts';

// test/multi-host/exposure.test.ts covers IPv4.
it('tunnels between nodes with IPv6 addresses', requires('test-hosts', 'busybox'), async () => {
  using machines = new TestHosts(2);
  const ends = [1, 2].map((i) => ({ address: `fd77::${i}`, podCidr: `fd00:0:0:${i}::/64` }));
  const [a, b] = await Promise.all(
    machines.hosts.map(async (commands, i) => {
      const [own, other] = [ends[i], ends[1 - i]];
      await commands.ip([`address add ${own.address}/64 dev eth0 nodad`]);
      const bridge = `${machines.prefix}-b${i}`;
      const network = await BridgeNetwork.open({ commands, podCidrs: [own.podCidr], bridge });
      const routes = [{ podCidr: other.podCidr, via: other.address, tunnelFrom: own.address }];
      // The second call finds everything in place.
      for (const _ of [1, 2]) expect([...(await network.setRoutes(routes))]).toEqual([]);
      expect(await commands.ipJson('link', 'show', `${bridge}-vx`)).toMatchObject([{ mtu: 1430 }]);
      return await network.attach('pod', []);
    }),
  );
  await machines.serve(b.namespacePath, 80, 'far');
  await expect
    .poll(() => fetchFrom(a.namespacePath, b.ips[0], 80), { timeout: 20_000 })
    .toBe(`far ${a.ips[0]}`);
});
