/** The faults that acceptance.ts injects in turn. `expected` is a failure that `check --cluster --json` lists. */

import { expect } from 'vitest';

const volumes = '/var/lib/drydock/volumes';

async function shell(host, script) {
  expect(await host.run('sh', ['-ec', script])).toMatchObject({ code: 0 });
}

/** Drops the packets that match, in a table of its own. In prerouting, this comes before address translation. */
function dropOn(name, hook, match) {
  const table = `table inet fault { chain filter { type filter hook ${hook} priority -150; ${match} drop; }; }`;
  return {
    inject: (hosts) => shell(hosts[name], `nft '${table}'`),
    repair: (hosts) => shell(hosts[name], 'nft delete table inet fault'),
  };
}

function failure(what, host, found, remedy) {
  return { what, host, found: expect.stringContaining(found), remedy: expect.stringContaining(remedy) };
}

export const faults = [
  {
    name: 'a firewall that drops DNS',
    ...dropOn('h2', 'prerouting', 'meta l4proto { tcp, udp } th dport 53'),
    expected: failure('DNS', 'h2', 'firewall', 'port 53'),
  },
  {
    name: 'a path that drops full-size packets',
    ...dropOn('h3', 'forward', 'iifname != drydock0 meta length > 1400'),
    expected: failure('traffic', 'h3', 'full-size packets are lost', 'MTU'),
  },
  {
    name: 'a rule that overrides Services',
    ...dropOn('h3', 'prerouting', 'ip daddr 10.96.0.0/16'),
    expected: failure('Service', 'h3', 'ClusterIP', 'service CIDR'),
  },
  {
    name: 'a read-only volume directory',
    inject: ({ h2 }) => shell(h2, `mkdir -p ${volumes}; mount --bind --read-only ${volumes} ${volumes}`),
    repair: ({ h2 }) => shell(h2, `umount --lazy ${volumes}`),
    expected: failure('claim', 'h2', 'read-only file system', volumes),
  },
  {
    name: 'a stopped agent',
    inject: ({ h3 }) => shell(h3, 'systemctl stop drydock-agent'),
    async repair({ h3, kubectl }) {
      await shell(h3, 'systemctl start drydock-agent');
      await kubectl('wait', '--for=condition=Ready', 'node/h3', '--timeout=120s');
    },
    expected: failure('pod', 'h3', 'no pod starts', 'start drydock-agent'),
  },
];
