/** Clients of the API and of a Service, while hosts lose power. The tutorial's test covers the virtual IP too. */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { flushArpCache } from '../../sim/test-hosts/holder-faults.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { drydock } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { succeed } from './host-commands.ts';
import { expectCallsSurvive } from './host-loss.ts';
import { eventually, kubeconfigCopy, remoteOperator } from './remote-operator.ts';
import { TestCluster } from './test-cluster.ts';

const serverData = '/var/lib/drydock/server';
const virtualIp = '10.77.0.100';

describe('the kubeconfig', { ...requires('test-hosts', 'kubectl'), timeout: 600_000 }, () => {
  it('survives the loss of servers, and a full store, through the virtual IP', async () => {
    await using hosts = await TestHosts.create(4);
    const [servers, client] = [hosts.all.slice(0, 3), hosts.all[3]];
    const { kubectl, write, copyKubeconfig } = remoteOperator(client, servers);
    const cluster = new TestCluster(servers[0]);
    await cluster.launchServer(servers[0], ['--agent', '--virtual-ip', virtualIp]).ready;
    const processes = new Map([[servers[0], cluster.processOf(servers[0])]]);
    async function start(host, ...args) {
      processes.set(host, host.start(process.execPath, [drydock, 'server', ...args]));
      await processes.get(host).waitForOutput('ready to serve', 90_000);
    }
    for (const host of servers.slice(1))
      await start(host, '--agent', '--join', `https://${virtualIp}:6443`, '--token', cluster.token('server'));
    await copyKubeconfig(servers[2], `https://${virtualIp}:6443`);
    // Without the announcement, the client would keep sending to the lost host for as long as this.
    await succeed(client.run('sysctl', ['net.ipv4.neigh.eth0.base_reachable_time_ms=3600000']));
    const holders = async (among = servers) => {
      const up = among.filter(({ isUp }) => isUp);
      const outputs = await Promise.all(up.map((host) => succeed(host.run('ip', ['address']))));
      return up.filter((_, i) => outputs[i].includes(virtualIp));
    };
    async function soleHolder() {
      const found = await holders();
      expect(found.map(({ name }) => name)).toHaveLength(1);
      return found[0];
    }
    // A server's own snapshots do not follow the address.
    for (const host of servers.slice(1)) {
      const [path] = (await succeed(cluster.run(host, 'snapshot', 'save'))).split(':');
      expect(path).toContain(`/on-demand-${host.name}-`);
      expect(await succeed(cluster.run(host, 'snapshot', 'list'))).toContain(path);
    }
    const remote = await cluster.run(
      client,
      'snapshot',
      'save',
      '--kubeconfig',
      kubeconfigCopy,
      '--context',
      'h1',
    );
    expect(remote.stderr).toContain('The file is on the server h1.');

    await expectCallsSurvive({ cluster, servers, outside: client, processes, start });

    // Each round loses another server, so one of them lacks the flag.
    for (let round = 0; round < 2; round++) {
      await eventually(() => succeed(write('--request-timeout=5s')));
      const holder = await soleHolder();
      await holder.crash({ silently: true });
      await eventually(() => succeed(write('--request-timeout=5s')));
      await flushArpCache(client);
      await eventually(() => succeed(write('--request-timeout=5s')));
      await holder.boot();
      // Only the first server has the flag.
      await start(holder, ...(holder === servers[0] ? ['--virtual-ip', virtualIp] : []));
    }

    // A server that is stopped hands the address over, so that clients need not wait for its lease to expire.
    const stopped = await soleHolder();
    await processes.get(stopped).stop();
    expect(processes.get(stopped).output).toContain('released the virtual IP');
    expect(processes.get(stopped).output).not.toContain(
      'could not release the lease lease=drydock-virtual-ip',
    );
    await start(stopped, '--virtual-ip', virtualIp);
    await eventually(() => succeed(write('--request-timeout=5s')));

    // The kernel takes the address from a server that was killed, and its successor waits for that.
    const holder = await soleHolder();
    const pid = readFileSync(holder.pathOf(`${serverData}/pid`), 'utf8').trim();
    await succeed(holder.run('kill', ['-KILL', pid]));
    const successors = servers.filter((host) => host !== holder);
    await eventually(async () => expect(await holders(successors)).toHaveLength(1));
    expect(await holders([holder])).toEqual([]);
    await eventually(() => succeed(write('--request-timeout=5s')));

    // A store that is far above its quota rejects the renewals of the lease.
    writeFileSync(client.pathOf('/var/lib/large'), randomBytes(1_000_000));
    for (let count = 0; count < 20; count++)
      await succeed(kubectl('create', 'configmap', `large-${count}`, '--from-file=/var/lib/large'));
    await start(holder, '--virtual-ip', virtualIp, '--etcd-quota-backend-bytes', '20000000');
    await eventually(async () => expect((await write()).stderr).toContain('space exceeded'));
    const logs = () => servers.map((host) => processes.get(host).output).join('');
    // The holder keeps the address, and the store's leader replaces it without the lease.
    const last = await soleHolder();
    await processes.get(last).stop();
    await eventually(() => expect(logs()).toContain('assigning the virtual IP while the store is full'));
    await eventually(async () => expect(await holders()).toHaveLength(1));
    const status = await cluster.run(client, 'status', '--kubeconfig', kubeconfigCopy);
    expect(status).toMatchObject({ code: 1, stdout: expect.stringMatching(/NOSPACE.*save large objects/s) });
    await eventually(() => succeed(kubectl('delete', 'configmaps', '--all', '--wait=false')));
    await eventually(() => succeed(write('--request-timeout=5s')));
    await eventually(async () => expect(await holders()).toHaveLength(1));
  });
});
