/** A node follows the ConfigMap of DNS settings. Each generated line comes with its meaning, so no rule parses one. */

import { dnsConfigMap } from '../../../../src/api/services/dns-settings.ts';
import { reflectorBackoff } from '../../../../src/client/backoff.ts';
import { configMaps } from '../../../../src/client/resources.ts';
import { runTogether } from '../../../../src/client/run-together.ts';
import { Informers } from '../../../../src/client/shared-informer.ts';
import { createDnsRecords, type DnsRecords } from '../../../../src/cluster/agent/dns/dns-records.ts';
import { recordTypes } from '../../../../src/dns/dns-message.ts';
import { replaceNxdomain, resolveOwnName } from '../../../../src/dns/own-names.ts';
import type { Component } from '../component.ts';
import { populate } from '../objects/population.ts';

type Meanings = Readonly<Record<string, Readonly<Record<string, string>>>>;

const key = `${dnsConfigMap.namespace}/${dnsConfigMap.name}`;
const hostLines: Meanings = {
  '192.0.2.1 nas.example.com # 192.0.2.9 old.example.com': { 'nas.example.com': '192.0.2.1' },
  '192.0.2.2\tNAS.example.com. a.b.example.com': {
    'nas.example.com': '192.0.2.2',
    'a.b.example.com': '192.0.2.2',
  },
  'fd00::3 nas.example.com': { 'nas.example.com': 'fd00::3' },
  '192.0.2.4 *.example.com': { '*.example.com': '192.0.2.4' },
  '192.0.2.5 *.b.example.com': { '*.b.example.com': '192.0.2.5' },
  '192.0.2.6 old.example.com bad..name': {},
  'old.example.com 192.0.2.7': {},
};
const forwardLines: Meanings = {
  'B.example.com. 192.0.2.53:5353 [fd00::53]:54': { 'b.example.com': '192.0.2.53 5353,fd00::53 54' },
  'b.example.com fd00::54': { 'b.example.com': 'fd00::54 53' },
  'example.com 192.0.2.54': { 'example.com': '192.0.2.54 53' },
  'example.com 192.0.2.55 192.0.2.56#5353': {},
};
/** The queries, each with the entries that can decide it, the most specific first. A `>` marks a forwarded domain. */
const queries = {
  'example.com': [],
  'Nas.Example.com': ['nas.example.com', '*.example.com'],
  'old.example.com': ['*.example.com'],
  'b.example.com': ['>b.example.com', '*.example.com'],
  'a.b.example.com': ['a.b.example.com', '*.b.example.com', '>b.example.com', '*.example.com'],
  'x.y.b.example.com': ['*.b.example.com', '>b.example.com', '*.example.com'],
};

export const dnsSettingsComponent: Component<void> = {
  name: 'dns-settings',
  weight: 0.2,
  calls: ['configmaps', 'services', 'endpointslices'],
  watches: ['configmaps'],
  limits: ['client.'],
  // The settings only follow the ConfigMap, so a long run would find nothing more.
  durationsMillis: [10_000],
  generate(plan) {
    const { random } = plan;
    const textOf = (lines: Meanings): string =>
      Array.from({ length: random.integer(5) }, () => random.pick(Object.keys(lines))).join(
        random.pick(['\n', '\r\n']),
      );
    const base = () => ({ data: { hosts: textOf(hostLines), forward: textOf(forwardLines) } });
    plan.mix(6, populate(plan, { ref: configMaps, names: [key], base, edits: ['data'], isSparse: true }));
  },
  setUp({ api }) {
    let records: DnsRecords | undefined;
    return {
      start({ platform, client }, signal) {
        const informers = new Informers(client, platform);
        const zone = {
          domain: 'cluster.local',
          serverAddress: '10.43.0.10',
          serviceAddress: (ip: string) => ip,
        };
        records = createDnsRecords(platform, { ...zone, informers, upstream: () => [] });
        return runTogether([(each) => informers.run(each), records.run], signal);
      },
      unsettled: () =>
        records?.isReady() === true
          ? findProblems(records, api.find(configMaps, key)?.data)
          : ['it is not ready'],
      // An informer may be in its longest backoff, and must then list again.
      settleMillis: () => reflectorBackoff.maxMillis + 5000,
      backoffMillisMax: 60_000,
      quietMillis: 1000,
    };
  },
};

function* findProblems(records: DnsRecords, data: Readonly<Record<string, string>> = {}): Iterable<string> {
  const settings = records.settings();
  const read = (text = '', lines: Meanings) =>
    text.split(/\r?\n/).flatMap((line) => Object.entries(lines[line] ?? {}));
  const hosts = read(data['hosts'], hostLines);
  // The first line for a domain counts.
  const forward = new Map(read(data['forward'], forwardLines).toReversed());
  for (const domain of new Set([...forward.keys(), ...settings.forward.keys()])) {
    const servers = settings.forward
      .get(domain)
      ?.map(({ host, port }) => `${host} ${port}`)
      .join();
    if (servers !== forward.get(domain)) yield `${domain} is forwarded to ${servers}`;
  }
  for (const [name, entries] of Object.entries<readonly string[]>(queries)) {
    const entry = entries.find((one) => forward.has(one.slice(1)) || hosts.some(([own]) => own === one));
    const ips = [...new Set(hosts.flatMap(([own, ip]) => (own === entry ? ip : [])))];
    for (const type of ['A', 'AAAA'] as const) {
      const actual = resolveOwnName(settings, name, recordTypes[type])?.answers.map(
        (one) => 'data' in one && one.data,
      );
      const expected =
        ips.length > 0 ? ips.filter((ip) => ip.includes(':') === (type === 'AAAA')) : undefined;
      if (actual?.join() !== expected?.join()) yield `${name} has the ${type} records ${actual?.join()}`;
    }
    const exists = ips.length > 0 || hosts.some(([own]) => own.endsWith(`.${name}`));
    if (exists !== (replaceNxdomain(settings, name) !== undefined))
      yield `an NXDOMAIN for ${name} is ${exists ? 'passed on' : 'replaced'}`;
  }
}
