import { beforeAll, expect, it } from 'vitest';

import { configOf, kubectl } from './host-commands.ts';

const until = (read) => expect.poll(read, { timeout: 90_000, interval: 500 });

export function testServerMoves(started) {
  let cluster, servers, agent;

  async function expectAddresses() {
    const addresses = servers.map(({ address }) => address).toSorted();
    for (const server of servers) {
      const members = async () =>
        JSON.parse((await kubectl(server, 'get', '--raw', '/drydock/members')).stdout || '[]');
      await until(async () => (await members()).map(({ peerUrl }) => peerUrl).toSorted()).toEqual(
        addresses.map((address) => `https://${address}:2380`),
      );
    }
    await until(() =>
      configOf(agent, 'agent')
        .apiServers.map(({ host }) => host)
        .toSorted(),
    ).toEqual(addresses);
  }

  beforeAll(() => {
    ({ cluster, servers, agent } = started());
  });

  it('reject or outlive a wrong address, and follow the right one', async () => {
    const [first, server] = servers;
    await cluster.processOf(server).stop();
    const stored = configOf(server, 'server');
    for (const address of ['10.77.0.250', '127.0.0.1', '0.0.0.0', '10.77.0.1122']) {
      expect(await cluster.run(server, 'server', '--advertise-address', address)).toMatchObject({ code: 2 });
      expect(configOf(server, 'server')).toEqual(stored);
    }
    // It may never become ready, because no other server can reach it.
    void cluster
      .launchServer(server, ['--advertise-address', '10.77.0.250', '--bind-address', '0.0.0.0'])
      .ready.catch(() => {});
    await cluster.processOf(first).waitForOutput('failed to record the new address of a member', 60_000);
    await until(async () => (await kubectl(first, 'get', '--raw', '/drydock/members')).stdout).toContain(
      server.address,
    );
    await cluster.processOf(server).stop();
    await server.changeAddress();
    await cluster.launchServer(server, ['--advertise-address', server.address]).ready;
    await expectAddresses();
  });

  it('can all move at once', async () => {
    await Promise.all([agent, ...servers].map((host) => cluster.processOf(host).stop()));
    await Promise.all([agent, ...servers].map((host) => host.changeAddress()));
    const url = `https://${servers[0].address}:6443`;
    await Promise.all(
      servers.map(
        (server, i) =>
          cluster.launchServer(server, [
            '--advertise-address',
            server.address,
            ...(i === 0 ? [] : ['--join', url]),
          ]).ready,
      ),
    );
    await cluster.launchAgent(agent, false, ['--server', url]).ready;
    await expectAddresses();
  });
}
