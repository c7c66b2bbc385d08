import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { applyVxlan } from '../../../src/kubelet/network/vxlan.ts';
import { propertyRuns } from '../../thorough.ts';

/** Models the VXLAN device of one host, with its neighbor and forwarding tables. */
class Host {
  device;
  underlay;

  async ip(lines) {
    for (const line of lines) {
      const words = line.split(' ');
      const [table, verb, key] = words;
      const after = (word) => words[words.indexOf(word) + 1];
      if (table === 'address') continue;
      if (verb === 'add') {
        expect(this.device).toBeUndefined();
        this.device = {
          ifname: after('name'),
          address: after('address'),
          local: after('local'),
          neighbor: new Map(),
          fdb: new Map(),
        };
      } else if (verb === 'set') this.device.mtu = Number(after('mtu'));
      else if (table === 'link') this.device = undefined;
      else if (verb === 'delete') expect(this.device[table].delete(key)).toBe(true);
      else this.device[table].set(key, after(table === 'fdb' ? 'dst' : 'lladdr'));
    }
  }

  async ipJson(table) {
    if (table === 'neighbor') return [...this.device.neighbor.keys()].map((dst) => ({ dst }));
    return [table === 'link' ? this.device : this.underlay].filter(Boolean);
  }

  async run(_command, batch = '') {
    await this.ip(batch.split('\n').filter(Boolean));
    return [...this.device.fdb].map(([mac, address]) => `${mac} dst ${address} self permanent\n`).join('');
  }
}

it("delivers to each peer's device and to no former one, as nodes join, leave and change addresses", async () => {
  const histories = fc.array(fc.shuffledSubarray([1, 2, 3, 4, 200]), { minLength: 2, maxLength: 5 });
  await fc.assert(
    fc.property(histories, fc.boolean(), fc.constantFrom(1400, 1500, 9000), async (steps, isIpv6, mtu) => {
      const hosts = [];
      for (const step of steps) {
        const nodes = step.map((n, i) => ({
          host: (hosts[i] ??= new Host()),
          via: isIpv6 ? `fd77::${n}` : `192.168.${n}.1`,
          podCidr: `10.42.${i}.0/24`,
          gateway: `10.42.${i}.1`,
        }));
        const peersOf = (host) => nodes.filter((node) => node.host !== host);
        for (const { host, via: local, gateway } of nodes) {
          host.underlay = { mtu, addr_info: [{ local, prefixlen: 24 }] };
          await applyVxlan(host, 'vx', { local, gateway, peers: peersOf(host) });
        }
        for (const { host, via } of nodes) {
          const { local, neighbor, fdb } = host.device;
          const routes = [...neighbor].map(([hop, mac]) => `${hop} ${mac} ${fdb.get(mac)}`);
          expect(routes.toSorted()).toEqual(
            peersOf(host).map((peer) => `${peer.gateway} ${peer.host.device.address} ${peer.via}`),
          );
          expect([local, fdb.size]).toEqual([via, nodes.length - 1]);
          // The headers are those of Ethernet, VXLAN, UDP and IP.
          expect(host.device.mtu + 14 + 8 + 8 + (isIpv6 ? 40 : 20)).toBe(Math.min(mtu, 1500));
        }
      }
    }),
    { numRuns: propertyRuns(50) },
  );
});
