import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { findOverlaps } from '../../src/host/range-overlap.ts';
import { AddressBlock } from '../../src/kubelet/network/address-block.ts';
import { bridgeTable } from '../../src/kubelet/network/bridge-table.ts';
import { hostPortsScript, parseHostPorts } from '../../src/kubelet/network/host-ports.ts';
import { routesTo } from '../../src/kubelet/network/node-routes.ts';
import { outermostPrefixes } from '../../src/linux/command-values.ts';
import { selectProxy } from '../../src/platform/os/http/proxy-selection.ts';
import { NftModel } from './nft-model.ts';

/** The model of a CIDR is the list of its addresses. */
const ranges = fc.tuple(fc.nat(31), fc.nat(4)).map(([host, bits]) => {
  const all = Array.from({ length: 2 ** bits }, (_, i) => `198.18.0.${((host >> bits) << bits) + i}`);
  return { cidr: `${all[0]}/${32 - bits}`, all };
});
const addresses = fc.nat(31).map((host) => `198.18.0.${host}`);
const common = (a, b) => a.all.filter((ip) => b.all.includes(ip)).length;

it('reduces prefixes to ones that have each address once', async () => {
  await fc.assert(
    fc.property(fc.array(ranges), (list) => {
      const kept = outermostPrefixes(list.map(({ cidr }) => cidr));
      const covered = kept.flatMap((prefix) => list.find(({ cidr }) => cidr === prefix).all);
      expect(covered.toSorted()).toEqual([...new Set(list.flatMap(({ all }) => all))].toSorted());
    }),
  );
});

it("routes to a node's pods unless that captures local pods or the node itself", async () => {
  await fc.assert(
    fc.property(ranges, ranges, addresses, (own, other, via) => {
      const status = { addresses: ['fd00::1', via].map((address) => ({ type: 'InternalIP', address })) };
      const node = { metadata: { name: 'other' }, spec: { podCIDR: other.cidr }, status };
      const isSafe = common(own, other) === 0 && !other.all.includes(via);
      expect(routesTo(node, 'own', [own.cidr])).toEqual(isSafe ? [{ podCidr: other.cidr, via }] : []);
    }),
  );
});

it("reports a host's network that shares addresses with a range, and a route to a part of it", async () => {
  const wide = ranges.filter(({ all }) => all.length > 1);
  await fc.assert(
    fc.property(wide, wide, fc.constantFrom('network', 'route'), (range, host, kind) => {
      const found = findOverlaps({ serviceCidr: range.cidr }, '192.0.2.1', [
        { kind, prefix: host.cidr, device: 'eth1' },
      ]);
      const shared = common(range, host);
      expect(found.length > 0).toBe(shared > 0 && (kind === 'network' || shared < range.all.length));
    }),
  );
});

it('bypasses the HTTP proxy exactly for the networks, domains and ports of NO_PROXY', async () => {
  const labels = fc.array(fc.constantFrom('a', 'ba'), { minLength: 1, maxLength: 2 });
  const entries = fc.oneof(
    ranges.map(({ cidr, all }) => ({ text: cidr, covers: (host) => all.includes(host) })),
    fc
      .tuple(fc.constantFrom('', '.', '*.'), labels, fc.constantFrom('', ':80', ':81'))
      .map(([start, domain, port]) => ({
        text: `${start}${domain.join('.').toUpperCase()}${port}`,
        covers: (host) =>
          port !== ':81' &&
          host
            .split('.')
            .slice(start === '' ? 0 : 1)
            .slice(-domain.length)
            .join() === domain.join(),
      })),
  );
  await fc.assert(
    fc.property(fc.array(entries, { maxLength: 3 }), addresses, (list, address) => {
      const environment = { HTTP_PROXY: 'proxy:3128', no_proxy: list.map(({ text }) => text).join(', ') };
      const hosts = [address, 'a', 'ba', 'a.ba', 'ba.a.a'];
      const isDirect = (host) =>
        !selectProxy({ host, port: 80 }, { proxy: 'environment', tls: 'none' }, environment);
      expect(hosts.filter(isDirect)).toEqual(hosts.filter((host) => list.some(({ covers }) => covers(host))));
    }),
  );
});

it('forwards a host port only at its address, and at 127.0.0.1 only for the node itself', async () => {
  const own = ['192.0.2.1', '192.0.2.2', '127.0.0.1'];
  const block = new AddressBlock('10.0.1.0/24');
  const ports = fc.record({
    protocol: fc.constantFrom('TCP', 'UDP'),
    hostIP: fc.constantFrom('', '0.0.0.0', 'fd00::1', ...own),
    hostPort: fc.constantFrom(80, 80, 81),
    containerPort: fc.integer({ min: 1, max: 65_535 }),
  });
  await fc.assert(
    fc.property(ports, fc.constantFrom(own[0], '192.0.2.9', '10.0.1.3'), (port, saddr) => {
      const script = hostPortsScript({ bridge: 'br', blocks: [block], host: 2 }, parseHostPorts([port]));
      const kernel = new NftModel(own).apply(bridgeTable('br', block)).apply(script);
      const bound = ['', '0.0.0.0'].includes(port.hostIP) ? own.slice(0, 2) : [port.hostIP];
      for (const daddr of [...own, '192.0.2.3']) {
        const isOpen =
          port.protocol === 'TCP' &&
          port.hostPort === 80 &&
          bound.includes(daddr) &&
          (daddr !== own[2] || saddr === own[0]);
        const sent = kernel.send({ saddr, daddr, dport: 80, l4proto: 'tcp', oifname: 'br' });
        expect([sent.daddr, sent.dport, sent.isMasqueraded === true]).toEqual(
          isOpen ? ['10.0.1.2', port.containerPort, saddr === '10.0.1.3'] : [daddr, 80, false],
        );
      }
    }),
  );
});
