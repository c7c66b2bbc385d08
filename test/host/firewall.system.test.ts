import { execFileSync } from 'node:child_process';

import { describe, expect, it } from 'vitest';

import { blockingFirewallsOf } from '../../src/host/firewall/find-firewalls.ts';
import { readIptablesRules } from '../../src/host/firewall/iptables-rules.ts';
import { readNftablesRules } from '../../src/host/firewall/nftables-rules.ts';
import { requires } from '../requirements.ts';

describe('iptables-legacy', () => {
  const check = (rules, ranges = {}) => blockingFirewallsOf([readIptablesRules(rules.join('\n'))], ranges);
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

  it("uses the cluster's own range", () => {
    const [found] = check([...ufw, ...allowed('ufw-user-forward')], { clusterCidr: '10.42.0.0/16' });
    expect(found.remedy).toContain('ufw route allow from 10.42.0.0/16');
  });
});

describe('nftables', requires('test-hosts'), () => {
  /** Loads the table into an empty network namespace, and runs `commands` there. */
  function check(table, commands = ':') {
    const script = `nft -f - && ${commands} && nft --json --terse list ruleset`;
    const json = execFileSync('unshare', ['--net', 'sh', '-c', script], {
      input: `${table}\n`,
      encoding: 'utf8',
    });
    return blockingFirewallsOf(readNftablesRules(json), {});
  }
  const hook = 'type filter hook forward priority 0;';

  it.each([
    `table inet filter { chain forward { ${hook} policy drop; ct state established accept; }; }`,
    `table ip mine { chain last { counter reject; }; chain out { ${hook} iifname != { "lo", "eth1" } jump last; }; }`,
  ])('reports %s until the remedy is applied', (table) => {
    const [{ problem, remedy }] = check(table);
    expect(problem).toContain('drops forwarded traffic (nftables, table');
    expect(check(table, /`(.*)`/.exec(remedy)[1])).toEqual([]);
  });

  it('reports firewalld unless the pods are in a trusted zone', () => {
    const firewalld = (zones) =>
      `table inet firewalld { chain trusted { accept; }; chain public { return; }; chain zones { ${zones} goto public; }; chain filter_FORWARD { ${hook} ct state invalid drop; jump zones; reject; }; }`;
    expect(check(firewalld(''))[0].remedy).toContain('--zone=trusted --add-source=10.244.0.0/16');
    expect(check(firewalld('ip saddr 10.244.0.0/16 goto trusted;'))).toEqual([]);
  });
});
