/** The commands that could harm a live cluster, without flags and under writes. The tests are consecutive steps. */
import { copyFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';

import { HostedCluster } from '../../sim/test-hosts/hosted-cluster.ts';
import { copyRelease, releaseDirectory } from './release-install.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { archiveOf, currentArchive } from '../package/release-archive.ts';
import { requires } from '../requirements.ts';
import { isThorough } from '../thorough.ts';
import { findTool, lastReleaseCommit } from '../tools.ts';
import { testNeighbours } from './neighbours.ts';
import { testOneHistory } from './one-history.ts';
import { Writer } from './test-cluster.ts';

const timeout = 600_000;
const polling = { timeout: 120_000, interval: 500 };
const [virtualIp, poolIp] = ['10.77.0.100', '10.77.0.101'];
const data = '/var/lib/drydock/server';

describe('a live cluster', { ...requires('systemd-hosts', 'archive', 'release', 'kubectl'), timeout }, () => {
  let hosts, h1, h2, h3, spare, servers, writer, token;
  let hasFailed = false;

  const run = (host, script) =>
    host.run('bash', [
      '-c',
      `set -e -o pipefail; cd; export KUBECONFIG=${data}/kubeconfig
      kubectl() { ${findTool('kubectl')} --request-timeout 20s "$@"; }
      ${script}`,
    ]);
  async function succeed(host, script) {
    const { code, stdout, stderr } = await run(host, script);
    expect(code, `${script}\n${stdout}\n${stderr}`).toBe(0);
    return stdout.trim();
  }
  const eventually = (host, script) => vi.waitFor(() => succeed(host, script), polling);
  async function expectRefusal(host, script, cause) {
    const state = `systemctl show -p MainPID drydock-server; ls ${data} 2>&1 | grep -Ev 'tmp$|^(write-probe|reserved-space|LOCK)' || :`;
    const before = await succeed(host, state);
    const { code, stderr } = await run(host, script);
    expect(stderr).toMatch(cause);
    expect(stderr).toMatch(/Nothing was changed.*--force/);
    expect([code, await succeed(host, state)]).toEqual([1, before]);
    await writer.progress(10, polling.timeout);
    return stderr;
  }
  const cutOff = (host) =>
    `nft 'table inet cut { chain out { type filter hook output priority 0; ip daddr != ${host.address} drop; }; }'
    trap 'nft delete table inet cut' EXIT`;
  const addressesOf = (host) => succeed(host, 'ip -brief address');
  const copyFrom = (from, to, name) =>
    copyFileSync(from.pathOf(`${releaseDirectory}/${name}`), to.pathOf(`${releaseDirectory}/${name}`));

  beforeAll(async () => {
    hosts = await TestHosts.create(4, { init: 'systemd' });
    [h1, h2, h3, spare] = hosts.all;
    servers = [h1, h2, h3];
    for (const host of servers) copyRelease(host, await archiveOf(lastReleaseCommit));
    await succeed(h1, `sh install.sh server --agent --virtual-ip ${virtualIp}`);
    token = await succeed(h1, `cat ${data}/server-token`);
    for (const host of [h2, h3])
      await succeed(host, `sh install.sh server --agent --join https://${h1.address}:6443 --token ${token}`);
    await succeed(
      h1,
      `kubectl wait --for=condition=Ready node/h1 node/h2 node/h3 --timeout 120s
      kubectl label namespace default pod-security.kubernetes.io/enforce=privileged
      kubectl create deployment clock --image host --replicas 3 -- sleep 7777
      kubectl -n kube-system create configmap drydock-load-balancer --from-literal addresses=${poolIp}/32
      kubectl expose deployment clock --type LoadBalancer --port 80`,
    );
    await eventually(h1, 'kubectl wait --for=condition=Ready pods -l app=clock');
    await eventually(h1, `kubectl get service clock | grep ${poolIp}`);
    // The client is on the spare host, so its writes would go to a copy that claimed the address.
    const port = await spare.forwardPort(6443, virtualIp);
    const client = new HostedCluster({ drydock: [], first: h2 }).clientAt(
      [{ host: '127.0.0.1', port }],
      3000,
    );
    writer = new Writer(client, 'write');
    for (const host of hosts.all) copyRelease(host, await currentArchive());
  }, timeout);

  beforeEach(({ onTestFailed, skip }) => {
    skip(hasFailed, 'an earlier step failed');
    onTestFailed(() => void (hasFailed = true));
  });

  afterAll(async () => {
    await writer?.stop().catch(() => {});
    await hosts?.close();
  }, timeout);

  it('is upgraded without a restart of a container, once its settings suit the release', async () => {
    const listContainers = () =>
      Promise.all(servers.map((host) => succeed(host, "pgrep -xf 'sleep 7777' || :")));
    const before = await listContainers();
    expect(before.join('\n').match(/\d+/g)).toHaveLength(3);
    await succeed(h1, 'kubectl label namespace default pod-security.kubernetes.io/enforce-');

    await succeed(h1, 'mkdir -p /etc/drydock; echo "tls-sam: api.test" >/etc/drydock/config.yaml');
    const { code, stderr } = await run(h1, 'sh install.sh --force');
    expect([code, stderr]).toEqual([1, expect.stringMatching(/the server would not start: .*tls-sam/)]);
    await succeed(h1, 'rm /etc/drydock/config.yaml; drydock --version; systemctl is-active drydock-server');

    for (const host of servers) {
      expect(await succeed(host, 'sh install.sh')).toContain('  default: deployments/clock\n');
      await writer.progress(10, polling.timeout);
    }
    await succeed(h1, 'kubectl run trial --image host --dry-run=server; kubectl create namespace tenant');
    const { stderr: rejection } = await run(h1, 'kubectl -n tenant run trial --image host');
    expect(rejection).toContain('namespace tenant pod-security.kubernetes.io/enforce=privileged');
    for (const host of servers) await eventually(host, 'kubectl exec deployment/clock -- true');
    expect(await listContainers()).toEqual(before);
  });

  it('ignores the signals of etcd in the server and its children', async () => {
    const list = "pgrep -f 'drydock[.]js'";
    const before = await succeed(h1, list);
    expect(before.split('\n').length).toBeGreaterThanOrEqual(2);
    await succeed(h1, `for each in USR1 USR2 ALRM PROF IO PWR XCPU; do kill -s $each $(${list}); done`);
    await writer.progress(10, polling.timeout);
    expect(await succeed(h1, `${list}; ss -Hltn sport = :9229`)).toBe(before);
  });

  it('is left alone by a trial restore, also while its addresses move', async () => {
    await succeed(h1, 'drydock snapshot save backup.db; kubectl create configmap newer');
    for (const host of [h2, h3, spare]) copyFrom(h1, host, 'backup.db');
    const restore = `drydock snapshot restore backup.db --token ${token}`;
    await succeed(spare, 'sh install.sh');
    await expectRefusal(spare, `${restore} --replace`, 'h1, h2, h3 are running');
    expect(await succeed(spare, restore)).toContain('This is a copy');
    await succeed(spare, `sh install.sh server --agent --virtual-ip ${virtualIp}`);
    await eventually(spare, 'kubectl get deployment clock && ! kubectl get configmap newer');
    expect(await succeed(spare, 'kubectl get node h4 -o yaml')).toContain('key: drydock.dev/copy');
    await succeed(
      spare,
      `kubectl run anywhere --image host --overrides '{"spec": {"nodeName": "h4", "tolerations": [{"operator": "Exists"}]}}' -- sleep 7777`,
    );
    const joined = `echo '{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "joined"}}' |
      kubectl create --dry-run=server -o yaml -f -`;
    expect(await succeed(spare, joined)).toContain('key: drydock.dev/copy');
    await eventually(spare, 'kubectl get events | grep RestoredCopy');
    await succeed(spare, "! pgrep -xf 'sleep 7777'");
    expect((await run(spare, 'kubectl exec deployment/clock -- true')).stderr).toContain(
      'not connected to this copy',
    );
    const status = await succeed(spare, 'drydock status');
    expect(status.match(/^h\d(?= .*:6443)/gm)).toEqual(['h4']);
    expect(status).toContain('it is a restored copy');

    const held = await Promise.all(servers.map(addressesOf));
    const lost = servers[held.findIndex((addresses) => addresses.includes(virtualIp))];
    await lost.crash({ silently: true });
    servers = [...servers.filter((host) => host !== lost), lost];
    await writer.progress(100, polling.timeout);
    // A copy that competed for the addresses would hold their leases by now.
    const leases = await succeed(spare, 'kubectl -n kube-system get leases');
    expect(leases).not.toMatch(/virtual-ip\S* +h4/);
    expect(await addressesOf(spare)).not.toMatch(/10\.77\.0\.10[01]/);
    const urls = await succeed(spare, 'drydock kubeconfig | grep -o "https://.*" | sort -u');
    expect(urls).toBe(`https://${spare.address}:6443`);
    await succeed(spare, 'drydock uninstall --yes');
  });

  it('keeps its second server while the third is down', async () => {
    const [host, , lost] = servers;
    for (const command of [
      'drydock uninstall --yes',
      'sh install.sh',
      "script -qec 'sh install.sh' /dev/null >&2",
      'drydock server --systemd --now',
    ])
      await expectRefusal(host, command, `${lost.name} does not respond`);
    await lost.boot();
    await eventually(host, `! drydock status | grep -E '^${lost.name} .* unreachable'`);
  });

  it('is not replaced by a restore or a recovery on one of its servers', async () => {
    await succeed(h3, 'systemctl stop drydock-server');
    for (const command of ['drydock snapshot restore backup.db', 'drydock server recover'])
      await expectRefusal(h3, command, 'h1, h2 are running');
    await expectRefusal(h3, `${cutOff(h3)}; drydock snapshot restore backup.db`, 'h1, h2 do not respond');
    await succeed(h3, 'systemctl start drydock-server');
  });

  it('gets no second cluster from its reinstalled first server, which keeps its backups', async () => {
    // While it is cut off, the server cannot remove itself.
    await succeed(h1, 'drydock snapshot save; systemctl stop drydock-server');
    const uninstall = `${cutOff(h1)}; drydock uninstall --yes --keep-program`;
    await expectRefusal(h1, uninstall, 'no server responds with a quorum');
    await succeed(h1, `${uninstall} --force`);
    expect(await succeed(h1, `ls ${data}`)).toBe('server-token\nsnapshots');
    await expectRefusal(h1, 'sh install.sh server --agent', /address belongs to a running cluster.*h[23]/);
    const restore = `drydock snapshot restore $(ls ${data}/snapshots | tail -1) --token-file ${data}/server-token`;
    await expectRefusal(h1, restore, 'h2, h3 are running');
    await succeed(h2, 'drydock server remove h1');
    await expectRefusal(
      h1,
      `sh install.sh server --agent --virtual-ip ${virtualIp}`,
      `responds at ${virtualIp}`,
    );

    await succeed(h1, 'sh install.sh --force server --tls-san other.test');
    expect(await succeed(h1, `cat ${data}/server-token`)).not.toBe(token);
    expect(await succeed(h1, `cat ${data}/server-token-*`)).toBe(token);
  });

  it('has lost no acknowledged write', async () => {
    await writer.progress(10, polling.timeout);
    expect((await writer.stop()).lost).toEqual([]);
  });

  it('keeps one of its two servers, with all writes, if both are uninstalled at once', async () => {
    const results = await Promise.all([h2, h3].map((host) => run(host, 'drydock uninstall --yes')));
    expect(results.map(({ code }) => code).toSorted(), JSON.stringify(results)).toEqual([0, 1]);
    const last = results[0].code === 1 ? h2 : h3;
    const script = `kubectl --context ${last.name} create configmap last; kubectl --context ${last.name} get configmaps`;
    expect(await succeed(last, script)).toContain(`${writer.acknowledged.at(-1)} `);
  });
});

// CI has no room for another cluster.
if (isThorough) {
  describe('three servers', { ...requires('systemd-hosts', 'archive', 'kubectl'), timeout }, testOneHistory);
  describe(
    'the neighbours of a database',
    { ...requires('systemd-hosts', 'archive', 'release', 'kubectl', 'workloads'), timeout },
    testNeighbours,
  );
}
