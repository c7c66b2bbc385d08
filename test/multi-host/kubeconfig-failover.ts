import { readFileSync } from 'node:fs';
import { beforeAll, expect, it } from 'vitest';

import { succeed } from './host-commands.ts';
import { eventually, kubeconfigCopy, remoteOperator } from './remote-operator.ts';

const serverData = '/var/lib/drydock/server';
const url = 'https://api.test:6443';

/** The tests are consecutive steps. The agent's host is also the operator's machine. */
export function testKubeconfigFailover(started) {
  let cluster, servers, agent, h1, h2, h3, copyKubeconfig, write;
  const start = (host, ...flags) => cluster.launchServer(host, flags).ready;
  function addNameRecords(host) {
    const input = servers.map(({ address }) => `${address} api.test\n`).join('');
    return succeed(host.run('tee', ['-a', '/etc/hosts'], { input }));
  }

  beforeAll(() => {
    ({ cluster, servers, agent } = started());
    [h1, h2, h3] = servers;
    ({ copyKubeconfig, write } = remoteOperator(agent, servers));
  });

  it('falls back to the other servers without a front', async () => {
    await copyKubeconfig(h1, `https://${h1.address}:6443`);
    expect((await cluster.run(h1, 'kubeconfig')).stderr).toContain('kubectl will depend on');
    await h1.crash({ silently: true });
    await eventually(() => succeed(write('--context', 'h2')));
    await succeed(cluster.run(agent, 'token', 'create', '--kubeconfig', kubeconfigCopy));
  });

  it('survives the loss of a server through a name, which hosts can join by', async () => {
    await h1.boot();
    await Promise.all([agent, ...servers].map(addNameRecords));
    await start(h1, '--tls-san', 'unresolved.test,api.test');
    for (const host of [h3, h2, h1]) await copyKubeconfig(host, url);
    await cluster.launchAgent(h3, false, ['--server', url, '--token', cluster.token('agent')]).ready;

    // A name that no server lists any more leaves all certificates.
    const printFor = (name) => cluster.run(h2, 'kubeconfig', '--server', name);
    await succeed(printFor('unresolved.test'));
    await cluster.processOf(h1).stop();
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
    await addNameRecords(h1);
    await start(h1, '--join', url, '--token', token);
    for (const host of servers) {
      await eventually(async () => {
        const { entries } = JSON.parse(readFileSync(host.pathOf(`${serverData}/api-access.json`), 'utf8'));
        expect(entries).toMatchObject({ h1: { tlsSan: [] }, h1_replaced: { tlsSan: ['api.test'] } });
        await succeed(cluster.run(host, 'kubeconfig', '--server', 'api.test'));
      });
    }
    // The removal has revoked the kubeconfig of h1.
    await eventually(async () => expect((await write()).stderr).toMatch(/revoked|logged in/));
    await copyKubeconfig(h2, url);
    await eventually(() => succeed(write()));
  });
}
