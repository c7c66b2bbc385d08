import { expect, it, onTestFinished, vi } from 'vitest';

import { TestHosts } from '../../sim/live/test-hosts/test-hosts.ts';
import { nodes, secrets } from '../../src/client/resources.ts';
import { isNodeUsable } from '../../src/host/supervisor/verify.ts';
import { TestCluster } from '../multi-host/test-cluster.ts';
import { requires } from '../requirements.ts';
import { oneOf } from '../thorough.ts';
import { isBefore, programs, releases } from './builds.ts';

const polling = { timeout: 120_000, interval: 500 };

it.for(oneOf(releases))(
  'the CA of $commit is rotated only once all hosts support it, and its snapshot stays readable',
  { ...requires('release', 'test-hosts'), timeout: 600_000 },
  async (release) => {
    const hosts = await TestHosts.create(2);
    onTestFinished(() => hosts.close());
    const [server, agent] = hosts.all;
    // The cluster reads this array whenever it starts a command.
    const installed = [process.execPath, release.program];
    const cluster = new TestCluster(server, installed);
    await cluster.startServer(server);
    const port = await server.forwardPort(6443);
    const client = () => cluster.clientAt([{ host: '127.0.0.1', port }], 30_000);
    // `ready` waits for a log line that the release words differently.
    cluster.launchAgent(agent).ready.catch(() => {});
    await vi.waitFor(
      async () => expect((await client().resource(nodes).list()).items.map(isNodeUsable)).toEqual([true]),
      polling,
    );
    const { data } = await client()
      .resource(secrets)
      .create({ metadata: { name: 'a' }, data: { a: 'YQ==' } }, 'default');
    expect(await cluster.run(server, 'snapshot', 'save', '/var/lib/snapshot')).toMatchObject({ code: 0 });

    installed[1] = programs.current;
    const rotate = () => cluster.run(server, 'certs', 'rotate-ca', '--grace', '0', '--timeout', '200');
    const lacksRotation = isBefore(release, '5df562cb');
    if (lacksRotation) expect((await rotate()).stderr).toContain('a server runs an older release');
    await cluster.processOf(server).stop();
    await cluster.startServer(server);
    if (lacksRotation)
      await vi.waitFor(
        async () => expect((await rotate()).stderr).toContain(`older release, or no agent: ${agent.name}.`),
        polling,
      );
    await cluster.processOf(agent).stop();
    await cluster.startAgent(agent, false);
    await vi.waitFor(
      async () =>
        expect((await client().resource(nodes).get(agent.name)).metadata.annotations).toHaveProperty([
          'drydock.dev/cluster-ca',
        ]),
      polling,
    );
    expect(await rotate()).toMatchObject({ code: 0, stderr: '' });

    await cluster.processOf(server).stop();
    expect(await cluster.run(server, 'snapshot', 'restore', '/var/lib/snapshot')).toMatchObject({ code: 0 });
    await cluster.startServer(server);
    await vi.waitFor(async () => {
      expect(await client().read('/drydock/ca-rotation')).toMatchObject({ stage: 'complete' });
      expect(await client().resource(secrets).get('a', 'default')).toMatchObject({ data });
      await client().read(`/api/v1/nodes/${agent.name}/proxy/pods`);
    }, polling);
  },
);
