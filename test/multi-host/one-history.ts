/** Steps that an operator runs on several servers at once, under writes. The tests are consecutive steps. */
import { copyFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest';

import { HostedCluster } from '../../sim/test-hosts/hosted-cluster.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { currentArchive } from '../package/release-archive.ts';
import { findTool } from '../tools.ts';
import { copyRelease, releaseDirectory } from './release-install.ts';
import { Writer } from './test-cluster.ts';

const timeout = 600_000;
const polling = { timeout: 120_000, interval: 500 };
const data = '/var/lib/drydock/server';
const uninstall = 'drydock uninstall --yes --keep-program';

export function testOneHistory() {
  let hosts, h1, h2, h3, addresses, writer;
  const writers = [];
  let hasFailed = false;

  const run = (host, script) =>
    host.run('bash', [
      '-c',
      `set -e -o pipefail; cd; export KUBECONFIG=${data}/kubeconfig
      kubectl() { ${findTool('kubectl')} --request-timeout 10s "$@"; }
      ${script}`,
    ]);
  async function succeed(host, script) {
    const { code, stdout, stderr } = await run(host, script);
    expect(code, `${host.name}: ${script}\n${stdout}\n${stderr}`).toBe(0);
    return stdout.trim();
  }
  const succeedOn = (among, script) => Promise.all(among.map((host) => succeed(host, script)));
  const runOn = (among, script) => Promise.all(among.map((host) => run(host, script)));
  const namesOf = (among) => among.map(({ name }) => name);
  const othersOf = (host) => hosts.all.filter((other) => other !== host);

  /** Replaces the writer with one that has the credentials of `first`, which are revoked if that server is removed. */
  async function writeAs(first) {
    await writer?.stop().catch(() => {});
    const client = new HostedCluster({ drydock: [], first }).clientAt(addresses, 3000);
    writers.push((writer = new Writer(client, `write-${writers.length}`)));
    await writer.progress(10, polling.timeout);
  }

  /** Expects that `servers` are the only members of one cluster, which accepts writes and has all earlier ones. */
  async function expectOneHistory(servers) {
    await writer.progress(10, polling.timeout);
    const acknowledged = writers.flatMap((each) => each.acknowledged);
    for (const host of servers) {
      const get = (words) =>
        vi.waitFor(() => succeed(host, `kubectl --context ${host.name} get ${words}`), polling);
      const members = JSON.parse(await get('--request-timeout 0 --raw /drydock/members'));
      expect(namesOf(members).toSorted()).toEqual(namesOf(servers));
      const found = new Set((await get('configmaps -o name')).split('\n'));
      expect(acknowledged.filter((name) => !found.has(`configmap/${name}`))).toEqual([]);
    }
  }

  async function joinOthers(first) {
    const token = await succeed(first, 'drydock token create --server --quiet');
    for (const host of othersOf(first))
      await succeed(host, `sh install.sh server --join https://${first.address}:6443 --token ${token}`);
  }

  async function saveSnapshot(first) {
    await succeed(first, 'rm -f backup.db; drydock snapshot save backup.db');
    const path = `${releaseDirectory}/backup.db`;
    for (const host of othersOf(first)) copyFileSync(first.pathOf(path), host.pathOf(path));
    await writer.progress(10, polling.timeout);
  }

  async function expectRefusals(among, command, causeOf) {
    for (const [i, { code, stderr }] of (await runOn(among, command)).entries()) {
      expect(stderr).toContain(`${causeOf(among[i])}, and may hold newer writes. Nothing was changed`);
      expect([code, stderr]).toEqual([1, expect.stringContaining('To lose nothing, start them')]);
    }
  }
  const othersStopped = (host) => `${namesOf(othersOf(host)).join(', ')} are stopped`;

  beforeAll(async () => {
    hosts = await TestHosts.create(3, { init: 'systemd' });
    [h1, h2, h3] = hosts.all;
    for (const host of hosts.all) copyRelease(host, await currentArchive());
    await succeed(h1, 'sh install.sh server');
    addresses = await Promise.all(
      hosts.all.map(async (host) => ({ host: '127.0.0.1', port: await host.forwardPort(6443) })),
    );
    await writeAs(h1);
    await succeed(h1, 'drydock snapshot save alone.db');
    await joinOthers(h1);
  }, timeout);

  beforeEach(({ onTestFailed, skip }) => {
    skip(hasFailed, 'an earlier step failed');
    onTestFailed(() => void (hasFailed = true));
  });

  afterAll(async () => {
    await writer?.stop().catch(() => {});
    await hosts?.close();
  }, timeout);

  it('refuse a restore on all of them, and a recovery on one while the others are stopped', async () => {
    await saveSnapshot(h1);
    await succeedOn(hosts.all, 'systemctl stop drydock-server');
    await expectRefusals(hosts.all, 'drydock snapshot restore backup.db', othersStopped);
    await expectRefusals([h1], 'drydock snapshot restore alone.db', othersStopped);
    for (const flags of ['', '--replace'])
      await expectRefusals([h2], `drydock server recover ${flags}`, othersStopped);
    await succeedOn(hosts.all, 'systemctl start drydock-server');
    await expectOneHistory(hosts.all);
  });

  it('refuse a recovery on two after the loss of the third', async () => {
    await h3.crash({ silently: true });
    await writer.progress(10, polling.timeout);
    await succeedOn([h1, h2], 'systemctl stop drydock-server');
    await expectRefusals(
      [h1, h2],
      'drydock server recover',
      (host) => `${host === h1 ? 'h2' : 'h1'} is stopped`,
    );
    await Promise.all([succeedOn([h1, h2], 'systemctl start drydock-server'), h3.boot()]);
    await expectOneHistory(hosts.all);
  });

  it('become one after two uninstallations at once', async () => {
    for (const stdout of await succeedOn([h2, h3], uninstall)) expect(stdout).toMatch(/^removed server h/);
    await expectOneHistory([h1]);
    await joinOthers(h1);
  });

  let last;

  it('become one after three uninstallations at once', async () => {
    const results = await runOn(hosts.all, uninstall);
    expect(results.map(({ code }) => code).toSorted(), JSON.stringify(results)).toEqual([0, 0, 1]);
    last = hosts.all[results.findIndex(({ code }) => code === 1)];
    await writeAs(last);
    await expectOneHistory([last]);
    await joinOthers(last);
  });

  it('leave one cluster after a confirmed restore on all of them, and a simultaneous start', async () => {
    const savedCount = writer.acknowledged.length;
    await saveSnapshot(last);
    await succeedOn(hosts.all, 'systemctl stop drydock-server');
    for (const stdout of await succeedOn(hosts.all, 'drydock snapshot restore backup.db --replace'))
      expect(stdout).toContain('This discards all writes since the snapshot, including those on h');
    writer.acknowledged.length = savedCount;
    await succeedOn(hosts.all, 'systemctl start --no-block drydock-server');
    const listRemaining = async () => {
      const results = await runOn(hosts.all, `test -e ${data}/etcd/cluster-replaced`);
      return hosts.all.filter((_, i) => results[i].code !== 0);
    };
    await expect.poll(listRemaining, polling).toHaveLength(1);
    const [winner] = await listRemaining();
    // Any server can win, and the credentials from before the restore may be revoked. It renews its own after its start.
    const request = `kubectl --context ${winner.name} get namespaces`;
    await vi.waitFor(() => succeed(winner, `${request}; sleep 5; ${request}`), polling);
    await writeAs(winner);
    await expectOneHistory([winner]);
    for (const host of othersOf(winner)) {
      expect((await run(host, `kubectl --context ${host.name} get namespaces`)).code).toBe(1);
      await succeed(host, uninstall);
    }
    await joinOthers(winner);
    await expectOneHistory(hosts.all);
  });

  it('can be uninstalled one after another', async () => {
    await writer.stop();
    for (const host of hosts.all) await succeed(host, `${uninstall}; test ! -e ${data}/etcd`);
  });
}
