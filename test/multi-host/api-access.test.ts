/** The generated kubeconfig with real kubectl, while hosts lose power. The tutorial's test covers the virtual IP too. */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';

import { HostedCluster } from '../../sim/live/test-hosts/hosted-cluster.ts';
import { TestHosts } from '../../sim/live/test-hosts/test-hosts.ts';
import { drydock } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';

const serverData = '/var/lib/drydock/server';
const copy = '/var/lib/kubeconfig';
const eventually = (check) => vi.waitFor(check, { timeout: 90_000, interval: 200 });

async function succeed(running) {
  const { code, stdout, stderr } = await running;
  expect(code, stderr).toBe(0);
  return stdout;
}

/** Starts three servers, of which only the first has `flags`. The fourth host is the operator's machine. */
async function startCluster(hosts, flags, joinHost) {
  const [first, , , client] = hosts.all;
  const servers = hosts.all.slice(0, 3);
  const cluster = new HostedCluster({ drydock: [process.execPath, drydock], first });
  const processes = new Map();
  async function start(host, ...args) {
    const started = host.start(process.execPath, [drydock, 'server', ...args]);
    await started.waitForOutput(
      host === first && args.includes('fast') ? 'The cluster runs' : 'ready to serve',
      90_000,
    );
    processes.set(host, started);
  }
  await start(first, '--failover', 'fast', ...flags);
  for (const host of servers.slice(1))
    await start(host, '--join', `https://${joinHost}:6443`, '--token', cluster.token('server'));
  let writes = 0;
  return {
    cluster,
    servers,
    client,
    start,
    processes,
    /** Copies the kubeconfig of `host` to the client, once its default context has `url` and it has every server. */
    async copyKubeconfig(host, url) {
      await eventually(() => {
        const text = readFileSync(host.pathOf(`${serverData}/kubeconfig`), 'utf8');
        expect(/server: (.*)/.exec(text)[1]).toBe(url);
        for (const { address } of servers) expect(text).toContain(address);
        writeFileSync(client.pathOf(copy), text);
      });
    },
    write: (...args) =>
      client.run(findTool('kubectl'), ['--kubeconfig', copy, ...args, 'create', 'configmap', `c${writes++}`]),
  };
}

describe('the kubeconfig', { ...requires('test-hosts', 'kubectl'), timeout: 600_000 }, () => {
  it('survives the loss of each server, and a full store, through the virtual IP', async () => {
    await using hosts = await TestHosts.create(4);
    const virtualIp = '10.77.0.100';
    const { cluster, servers, client, start, processes, copyKubeconfig, write } = await startCluster(
      hosts,
      ['--virtual-ip', virtualIp],
      virtualIp,
    );
    await copyKubeconfig(servers[2], `https://${virtualIp}:6443`);
    // Without the announcement, the client would keep sending to the lost host for as long as this.
    await succeed(client.run('sysctl', ['net.ipv4.neigh.eth0.base_reachable_time_ms=3600000']));
    const holders = async () => {
      const up = servers.filter(({ isUp }) => isUp);
      const outputs = await Promise.all(up.map((host) => succeed(host.run('ip', ['address']))));
      return up.filter((_, i) => outputs[i].includes(virtualIp));
    };
    // A server's own snapshots do not follow the address.
    for (const host of servers.slice(1)) {
      const [path] = (await succeed(cluster.run(host, 'snapshot', 'save'))).split(':');
      expect(path).toContain(`/on-demand-${host.name}-`);
      expect(await succeed(cluster.run(host, 'snapshot', 'list'))).toContain(path);
    }
    const remote = await cluster.run(client, 'snapshot', 'save', '--kubeconfig', copy, '--context', 'h1');
    expect(remote.stderr).toContain('The file is on the server h1.');

    for (let round = 0; round < servers.length; round++) {
      await eventually(() => succeed(write('--request-timeout=5s')));
      const [holder, ...others] = await holders();
      expect(others).toEqual([]);
      await holder.crash({ silently: true });
      await eventually(() => succeed(write('--request-timeout=5s')));
      await holder.boot();
      // Only the first server has the flag.
      await start(holder, ...(holder === servers[0] ? ['--virtual-ip', virtualIp] : []));
    }

    // A server that is stopped hands the address over, so that clients need not wait for its lease to expire.
    const [stopped] = await holders();
    await processes.get(stopped).stop();
    expect(processes.get(stopped).output).toContain('released the virtual IP');
    expect(processes.get(stopped).output).not.toContain(
      'could not release the lease lease=drydock-virtual-ip',
    );
    await start(stopped, '--virtual-ip', virtualIp);
    await eventually(() => succeed(write('--request-timeout=5s')));

    // The kernel takes the address from a server that was killed.
    const [holder] = await holders();
    const pid = readFileSync(holder.pathOf(`${serverData}/pid`), 'utf8').trim();
    await succeed(holder.run('kill', ['-KILL', pid]));
    await eventually(async () =>
      expect(await holders()).toEqual([expect.toSatisfy((host) => host !== holder)]),
    );
    await eventually(() => succeed(write('--request-timeout=5s')));

    // A full store rejects the renewals of the lease.
    await start(holder, '--virtual-ip', virtualIp, '--etcd-quota-backend-bytes', '20000000');
    const kubectl = (...args) => client.run(findTool('kubectl'), ['--kubeconfig', copy, ...args]);
    writeFileSync(client.pathOf('/var/lib/large'), randomBytes(1_000_000));
    let count = 0;
    await eventually(async () => {
      const create = ['create', 'configmap', `large-${count++}`, '--from-file=/var/lib/large'];
      expect((await kubectl('--context', holder.name, ...create)).stderr).toContain('space exceeded');
    });
    const logs = () => servers.map((host) => processes.get(host).output).join('');
    await eventually(() => expect(logs()).toContain('assigning the virtual IP while the store is full'));
    const status = await cluster.run(client, 'status', '--kubeconfig', copy);
    expect(status).toMatchObject({ code: 1, stdout: expect.stringMatching(/NOSPACE.*kubectl delete/s) });
    await eventually(() => succeed(kubectl('delete', 'configmaps', '--all', '--wait=false')));
    await eventually(() => succeed(write('--request-timeout=5s')));
    await eventually(async () => expect(await holders()).toHaveLength(1));
  });

  it('survives the loss of a server through a name, which hosts can join by', async () => {
    await using hosts = await TestHosts.create(4);
    const records = hosts.all.slice(0, 3).map(({ address }) => `${address} api.test\n`);
    for (const host of hosts.all)
      await succeed(host.run('tee', ['-a', '/etc/hosts'], { input: records.join('') }));
    const started = await startCluster(hosts, ['--tls-san', 'unresolved.test,api.test'], 'api.test');
    const { cluster, servers, client, start, processes, copyKubeconfig, write } = started;
    const [h1, h2] = servers;
    await cluster.launchAgent(client, false, [
      '--server',
      'https://api.test:6443',
      '--token',
      cluster.token('agent'),
    ]).ready;
    await copyKubeconfig(h1, 'https://api.test:6443');

    // A name that no server lists any more leaves all certificates.
    const printFor = (name) => cluster.run(h2, 'kubeconfig', '--server', name);
    await succeed(printFor('unresolved.test'));
    await processes.get(h1).stop();
    await start(h1, '--tls-san', 'api.test');
    await eventually(async () =>
      expect((await printFor('unresolved.test')).stderr).toContain('not valid for'),
    );

    await h1.crash({ silently: true });
    await eventually(() => succeed(write()));

    // An empty host that takes the place and the name of h1 does not withdraw its settings.
    await eventually(() => succeed(cluster.run(h2, 'server', 'remove', 'h1')));
    const token = cluster.token('server');
    await h1.boot();
    await succeed(h1.run('rm', ['-r', serverData]));
    await start(h1, '--join', `https://${h2.address}:6443`, '--token', token);
    for (const host of servers) {
      await eventually(async () => {
        const { entries } = JSON.parse(readFileSync(host.pathOf(`${serverData}/api-access.json`), 'utf8'));
        expect(entries).toMatchObject({ h1: { tlsSan: [] }, h1_replaced: { tlsSan: ['api.test'] } });
        await succeed(cluster.run(host, 'kubeconfig', '--server', 'api.test'));
      });
    }
    // The removal has revoked the kubeconfig of h1.
    await eventually(async () => expect((await write()).stderr).toMatch(/revoked|logged in/));
    await copyKubeconfig(h2, 'https://api.test:6443');
    await eventually(() => succeed(write()));
  });

  it('falls back to the other servers without a front', async () => {
    await using hosts = await TestHosts.create(4);
    const [h1] = hosts.all;
    const { cluster, client, copyKubeconfig, write } = await startCluster(hosts, [], h1.address);
    await copyKubeconfig(h1, `https://${h1.address}:6443`);
    expect((await cluster.run(h1, 'kubeconfig')).stderr).toContain('kubectl will depend on');
    await h1.crash({ silently: true });
    await eventually(() => succeed(write('--context', 'h2')));
    await succeed(cluster.run(client, 'token', 'create', '--kubeconfig', copy));
  });
});
