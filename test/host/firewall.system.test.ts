import { execFileSync } from 'node:child_process';

import { describe, expect, it } from 'vitest';

import { examineChains } from '../../src/host/firewall/find-firewalls.ts';
import { readIptablesRules } from '../../src/host/firewall/iptables-rules.ts';
import { readNftablesRules } from '../../src/host/firewall/nftables-rules.ts';
import { requires } from '../requirements.ts';

const host = {
  address: '10.77.0.11',
  peers: ['10.77.0.12'],
  ports: [
    { protocol: 'tcp', port: 6443, isForPods: true },
    { protocol: 'tcp', port: 2380 },
    { protocol: 'udp', port: 8472 },
  ],
};

describe('iptables-legacy', () => {
  const check = (rules, ranges = {}) =>
    examineChains(readIptablesRules('iptables-legacy', rules.join('\n')), ranges).blocking;
  const docker = [
    '-P FORWARD DROP',
    '-A FORWARD -j DOCKER-USER',
    '-A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT',
    '-A FORWARD -i docker0 ! -o docker0 -j ACCEPT',
  ];
  const ufw = ['-P FORWARD DROP', '-A FORWARD -j ufw-user-forward'];
  const allowed = (chain) => ['-s', '-d'].map((side) => `-A ${chain} ${side} 10.244.0.0/16 -j ACCEPT`);

  it.each([
    ['Docker', docker, 'iptables-legacy -I FORWARD -s 10.244.0.0/16 -j ACCEPT'],
    ['Docker', [...docker, '-A DOCKER-USER -i drydock0 -j ACCEPT'], 'FORWARD -d 10.244.0.0/16'],
    ['Docker', [...docker, '-A DOCKER-USER -j RETURN', ...allowed('DOCKER-USER')], 'after every boot'],
    ['ufw', ufw, 'ufw route allow from 10.244.0.0/16'],
    ['a firewall', ['-P FORWARD ACCEPT', '-A FORWARD -j REJECT --reject-with icmp-host-prohibited'], 'save'],
  ])('reports %s', (owner, rules, remedy) => {
    expect(check(rules)).toEqual([
      {
        problem: `${owner} drops forwarded traffic (iptables-legacy, chain FORWARD)`,
        remedy: expect.stringContaining(remedy),
      },
    ]);
  });

  it.each([
    [['-P FORWARD ACCEPT', '-A FORWARD -p tcp -m tcp --dport 25 -j DROP']],
    [[...docker, ...allowed('DOCKER-USER')]],
    [[...ufw, ...allowed('ufw-user-forward')]],
    [['-P FORWARD DROP', '-A FORWARD ! -i docker+ -m comment --comment "a -j DROP" -j ACCEPT']],
  ])('accepts %j', (rules) => {
    expect(check(rules)).toEqual([]);
  });

  it.each([
    [[], 'ufw allow 6443/tcp && ufw allow 2380/tcp && ufw allow 8472/udp && ufw allow from 10.244.0.0/16'],
    [['-p tcp -m multiport --dports 2379:2380,6443 -j ACCEPT'], 'ufw allow 8472/udp'],
    [['-s 10.77.0.0/24 -m conntrack --ctstate NEW -j ACCEPT'], 'ufw allow from 10.244.0.0/16'],
    [['-p tcp -m tcp --dport 2380 -j DROP', '-j ACCEPT'], 'ufw prepend allow in to any port 2380 proto tcp'],
  ])("completes ufw's input rules %j", (own, commands) => {
    const rules = [
      '-P INPUT DROP',
      ...['not-local', 'user-input', 'after-input'].map((chain) => `-A INPUT -j ufw-${chain}`),
      '-A ufw-not-local -m addrtype --dst-type LOCAL -j RETURN',
      '-A ufw-not-local -j DROP',
      ...own.map((rule) => `-A ufw-user-input ${rule}`),
    ];
    expect(check(rules, { host }).map(({ remedy }) => remedy.split('`')[1])).toEqual([commands]);
  });

  it('reports the rules that it cannot evaluate', () => {
    const rule = '-A INPUT -m set --match-set some src -j';
    expect(check(['-P INPUT DROP', `${rule} ACCEPT`], { host })[0].problem).toContain('unless a rule');
    const chains = readIptablesRules('iptables', `${rule} DROP`);
    expect(examineChains(chains, { host })).toEqual({ blocking: [], skippedRules: 1 });
  });

  it("uses the cluster's own range", () => {
    const [found] = check([...ufw, ...allowed('ufw-user-forward')], { clusterCidr: '10.42.0.0/16' });
    expect(found.remedy).toContain('ufw route allow from 10.42.0.0/16');
  });
});

describe('nftables', requires('test-hosts'), () => {
  /** Loads the table into an empty network namespace, and runs `commands` there. */
  function check(table, commands = ':', network = { host }) {
    const script = `nft -f - && ${commands} && nft --json list ruleset`;
    const json = execFileSync('unshare', ['--net', 'sh', '-c', script], {
      input: `${table}\n`,
      encoding: 'utf8',
    });
    return examineChains(readNftablesRules(json), network).blocking;
  }
  const hook = 'type filter hook forward priority 0;';

  it.each([
    `table inet filter { chain forward { ${hook} policy drop; ct state established accept; }; }`,
    `table inet dns { chain forward { ${hook} meta l4proto { tcp, udp } th dport 53 drop; }; }`,
    `table ip mine { chain last { counter reject; }; chain out { ${hook} iifname != { "lo", "eth1" } jump last; }; }`,
  ])('reports %s until the remedy is applied', (table) => {
    const [{ problem, remedy }] = check(table);
    expect(problem).toContain('drops forwarded traffic (nftables, table');
    expect(check(table, /`(.*)`/.exec(remedy)[1])).toEqual([]);
  });

  const input = (rules) => `table inet host {
    set peers { type ipv4_addr; flags interval; elements = { 10.77.0.11-10.77.0.13 }; }
    chain input { type filter hook input priority 0; policy drop; iif lo accept; icmp type echo-request accept; ${rules}; }
  }`;

  it.each([
    ['ct state established,related accept; tcp dport { 2379-2380, 6443 } accept', 'other hosts to 8472/udp'],
    ['ip saddr @peers ct state new accept', 'pods to 6443/tcp'],
    [
      'tcp dport vmap { 2380 : drop }; fib daddr type local limit rate 5/second accept',
      'other hosts to 2380/tcp',
    ],
    ['ip6 saddr != ::1 accept; ip protocol tcp accept', 'other hosts to 8472/udp'],
  ])('reports the input rules %s until the remedy is applied', (rules, traffic) => {
    const [{ problem, remedy }] = check(input(rules));
    expect(problem).toBe(`a firewall drops input from ${traffic} (nftables, table inet host, chain input)`);
    expect(check(input(rules), remedy.split('`')[1])).toEqual([]);
  });

  it("examines the rules of the cluster's IP family", () => {
    const table = `table ip6 six { chain forward { ${hook} policy drop; }; }`;
    const network = { podCidr: 'fd00:10:244:1::/64' };
    expect(check(table)).toEqual([]);
    expect(check(table, check(table, ':', network)[0].remedy.split('`')[1], network)).toEqual([]);
  });

  it('reports firewalld unless the pods are in a trusted zone', () => {
    const firewalld = (zones) =>
      `table inet firewalld { chain trusted { accept; }; chain public { return; }; chain zones { ${zones} goto public; }; chain filter_FORWARD { ${hook} ct state invalid drop; jump zones; reject; }; }`;
    expect(check(firewalld(''))[0].remedy).toContain('--zone=trusted --add-source=10.244.0.0/16');
    expect(check(firewalld('ip saddr 10.244.0.0/16 goto trusted;'))).toEqual([]);
  });
});
