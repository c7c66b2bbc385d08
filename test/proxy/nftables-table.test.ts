import { describe, expect, it } from 'vitest';

import { NftablesTable } from '../../src/proxy/nftables-table.ts';
import type { ProxyRule } from '../../src/proxy/proxy-rule.ts';
import { ruleOf } from './objects.ts';

const cidrs = { podCidrs: ['10.244.1.0/24'], serviceCidrs: ['10.96.0.0/16'] };
const near = { ip: '10.244.1.2', port: 8080, isLocal: true } as const;
const far = { ip: '10.244.2.2', port: 8080 };

/** Returns the scripts for a sequence of changes, without the table's name. */
function scriptsOf(...steps: readonly (ProxyRule | string)[]): string {
  const table = new NftablesTable(cidrs);
  table.script();
  return steps
    .map((step) =>
      table.change(typeof step === 'string' ? { set: [], removed: [step] } : { set: [step], removed: [] }),
    )
    .join('---\n')
    .replaceAll(' kube-proxy ', ' ');
}

describe('the nftables of a Service', () => {
  it('that is added, changes, loses its endpoints and is removed', () => {
    const rule = ruleOf([near, far]);
    expect(scriptsOf(rule, ruleOf([far]), ruleOf([]), rule.key)).toMatchInlineSnapshot(`
      "add chain ip service-tcp/127.96.0.10/80
      add rule ip service-tcp/127.96.0.10/80 numgen random mod 2 0 meta l4proto tcp dnat to 10.244.1.2:8080
      add rule ip service-tcp/127.96.0.10/80 meta l4proto tcp dnat to 10.244.2.2:8080
      add element ip services { 127.96.0.10 . tcp . 80 : goto service-tcp/127.96.0.10/80 }
      add element ip cluster-ips { 127.96.0.10 }
      add element ip hairpins { 10.244.1.2 . 10.244.1.2 }
      ---
      flush chain ip service-tcp/127.96.0.10/80
      add rule ip service-tcp/127.96.0.10/80 meta l4proto tcp dnat to 10.244.2.2:8080
      delete element ip hairpins { 10.244.1.2 . 10.244.1.2 }
      ---
      flush chain ip service-tcp/127.96.0.10/80
      delete element ip services { 127.96.0.10 . tcp . 80 }
      add element ip no-endpoint-services { 127.96.0.10 . tcp . 80 : goto refuse }
      ---
      delete element ip no-endpoint-services { 127.96.0.10 . tcp . 80 }
      delete element ip cluster-ips { 127.96.0.10 }
      delete chain ip service-tcp/127.96.0.10/80
      "
    `);
  });

  it('with affinity', () => {
    expect(scriptsOf(ruleOf([near, far], { affinitySeconds: 60 }), ruleOf([far], { affinitySeconds: 60 })))
      .toMatchInlineSnapshot(`
      "add set ip clients-tcp/127.96.0.10/80/10.244.1.2/8080/60s { type ipv4_addr; size 65535; flags dynamic,timeout; timeout 60s; }
      add set ip clients-tcp/127.96.0.10/80/10.244.2.2/8080/60s { type ipv4_addr; size 65535; flags dynamic,timeout; timeout 60s; }
      add chain ip service-tcp/127.96.0.10/80
      add rule ip service-tcp/127.96.0.10/80 ip saddr @clients-tcp/127.96.0.10/80/10.244.1.2/8080/60s update @clients-tcp/127.96.0.10/80/10.244.1.2/8080/60s { ip saddr } meta l4proto tcp dnat to 10.244.1.2:8080
      add rule ip service-tcp/127.96.0.10/80 ip saddr @clients-tcp/127.96.0.10/80/10.244.2.2/8080/60s update @clients-tcp/127.96.0.10/80/10.244.2.2/8080/60s { ip saddr } meta l4proto tcp dnat to 10.244.2.2:8080
      add rule ip service-tcp/127.96.0.10/80 numgen random mod 2 0 update @clients-tcp/127.96.0.10/80/10.244.1.2/8080/60s { ip saddr } meta l4proto tcp dnat to 10.244.1.2:8080
      add rule ip service-tcp/127.96.0.10/80 update @clients-tcp/127.96.0.10/80/10.244.2.2/8080/60s { ip saddr } meta l4proto tcp dnat to 10.244.2.2:8080
      add element ip services { 127.96.0.10 . tcp . 80 : goto service-tcp/127.96.0.10/80 }
      add element ip cluster-ips { 127.96.0.10 }
      add element ip hairpins { 10.244.1.2 . 10.244.1.2 }
      ---
      flush chain ip service-tcp/127.96.0.10/80
      add rule ip service-tcp/127.96.0.10/80 ip saddr @clients-tcp/127.96.0.10/80/10.244.2.2/8080/60s update @clients-tcp/127.96.0.10/80/10.244.2.2/8080/60s { ip saddr } meta l4proto tcp dnat to 10.244.2.2:8080
      add rule ip service-tcp/127.96.0.10/80 update @clients-tcp/127.96.0.10/80/10.244.2.2/8080/60s { ip saddr } meta l4proto tcp dnat to 10.244.2.2:8080
      delete element ip hairpins { 10.244.1.2 . 10.244.1.2 }
      delete set ip clients-tcp/127.96.0.10/80/10.244.1.2/8080/60s
      "
    `);
  });

  it('with external access and externalTrafficPolicy Local', () => {
    const externalAccess = {
      nodePort: 30_080,
      ips: ['192.0.2.7'],
      endpoints: [near, far],
      localEndpoints: [near],
    };
    expect(scriptsOf(ruleOf([near, far], { externalAccess }))).toMatchInlineSnapshot(`
      "add chain ip service-tcp/127.96.0.10/80
      add chain ip external-tcp/127.96.0.10/80
      add rule ip service-tcp/127.96.0.10/80 numgen random mod 2 0 meta l4proto tcp dnat to 10.244.1.2:8080
      add rule ip service-tcp/127.96.0.10/80 meta l4proto tcp dnat to 10.244.2.2:8080
      add rule ip external-tcp/127.96.0.10/80 ip saddr 10.244.1.0/24 goto service-tcp/127.96.0.10/80
      add rule ip external-tcp/127.96.0.10/80 fib saddr type local jump mark-for-masquerade
      add rule ip external-tcp/127.96.0.10/80 fib saddr type local goto service-tcp/127.96.0.10/80
      add rule ip external-tcp/127.96.0.10/80 meta l4proto tcp dnat to 10.244.1.2:8080
      add element ip services { 127.96.0.10 . tcp . 80 : goto service-tcp/127.96.0.10/80 }
      add element ip nodeports { tcp . 30080 : goto external-tcp/127.96.0.10/80 }
      add element ip services { 192.0.2.7 . tcp . 80 : goto external-tcp/127.96.0.10/80 }
      add element ip cluster-ips { 127.96.0.10 }
      add element ip hairpins { 10.244.1.2 . 10.244.1.2 }
      "
    `);
  });

  it('with loadBalancerSourceRanges', () => {
    const restricted = { ips: ['192.0.2.7'], sourceRanges: ['10.77.0.0/24', '192.0.2.0/24'] };
    const externalAccess = { ips: ['192.0.2.7'], restricted, endpoints: [far] };
    expect(scriptsOf(ruleOf([far], { externalAccess }))).toMatchInlineSnapshot(`
      "add chain ip service-tcp/127.96.0.10/80
      add chain ip external-tcp/127.96.0.10/80
      add chain ip firewall-tcp/127.96.0.10/80
      add rule ip service-tcp/127.96.0.10/80 meta l4proto tcp dnat to 10.244.2.2:8080
      add rule ip external-tcp/127.96.0.10/80 jump mark-for-masquerade
      add rule ip external-tcp/127.96.0.10/80 goto service-tcp/127.96.0.10/80
      add rule ip firewall-tcp/127.96.0.10/80 ip saddr != { 10.77.0.0/24, 192.0.2.0/24 } drop
      add element ip services { 127.96.0.10 . tcp . 80 : goto service-tcp/127.96.0.10/80 }
      add element ip services { 192.0.2.7 . tcp . 80 : goto external-tcp/127.96.0.10/80 }
      add element ip firewalls { 192.0.2.7 . tcp . 80 : goto firewall-tcp/127.96.0.10/80 }
      add element ip cluster-ips { 127.96.0.10 }
      "
    `);
  });

  it('with an IPv6 address', () => {
    expect(scriptsOf(ruleOf([{ ip: 'fd00::2', port: 8080 }], { clusterIP: 'fd01::10' })))
      .toMatchInlineSnapshot(`
      "add chain ip6 service-tcp/fd01__10/80
      add rule ip6 service-tcp/fd01__10/80 meta l4proto tcp dnat to [fd00::2]:8080
      add element ip6 services { fd01::10 . tcp . 80 : goto service-tcp/fd01__10/80 }
      add element ip6 cluster-ips { fd01::10 }
      "
    `);
  });
});
