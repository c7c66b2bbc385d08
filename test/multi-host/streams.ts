import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';

import { isPodReady } from '../../src/api/pods/state.ts';
import { apiPort, type HostedCluster } from '../../sim/test-hosts/hosted-cluster.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import { pods } from '../../src/client/resources.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { findTool } from '../tools.ts';

const binary = findTool('kubectl');

/**
 * Ports 80 and 81 echo, and 81 listens only on the pod's loopback. Port 82 reads nothing and closes the
 * connection.
 */
const servers = `
const serve = (port, host, talk) => net.createServer({ allowHalfOpen: true }, (s) => talk(s.on('error', () => {}))).listen(port, host);
serve(80, '0.0.0.0', (s) => s.pipe(s));
serve(81, '127.0.0.1', (s) => s.pipe(s));
serve(82, '0.0.0.0', (s) => setTimeout(() => s.destroy(), 700));`;

/** Sends a number of bytes to a port, and prints how many came back. */
const visitor = `
const [port, length] = process.argv.slice(1).map(Number);
let received = 0;
net.connect(port, '127.0.0.1').on('data', (b) => (received += b.length)).on('error', () => {}).on('close', () => console.log(received)).end(Buffer.alloc(length));`;

/**
 * Writes until its output has blocked for 300 ms, so that every buffer on the path is full when it exits.
 * Records the number of bytes in /tmp/sent.
 */
const filler = `
process.stdout;
let sent = 0;
for (let takenAt = Date.now(); Date.now() - takenAt < 300; ) {
  try { sent += fs.writeSync(1, Buffer.alloc(16384)); takenAt = Date.now(); } catch {}
}
fs.writeFileSync("/tmp/sent", String(sent));`;

export function testStreams(started) {
  let server: TestHost;
  let agent: TestHost;
  let cluster: HostedCluster;
  let client;

  const shell = async (script: string): Promise<string> =>
    (await server.run('timeout', ['30', 'sh', '-c', script])).stdout.trim();
  const visit = async (port: number, length: number): Promise<number> =>
    Number((await server.run('timeout', ['20', 'node', '-e', visitor, `${port}`, `${length}`])).stdout);

  /** Returns the connections with this port at either end that a process on the host still has open. */
  async function listOpenConnections(host: TestHost, port: number): Promise<readonly string[]> {
    const { stdout } = await host.run('ss', ['-Htnp', `sport = ${port} or dport = ${port}`]);
    return stdout.split('\n').filter((line) => line.includes('users:'));
  }

  beforeAll(async () => {
    ({ server, agent, cluster } = started());
    client = cluster.clientAt([{ host: '127.0.0.1', port: await server.forwardPort(apiPort) }], 20_000);
    const readinessProbe = { tcpSocket: { port: 82 }, periodSeconds: 1 };
    const containers = [{ name: 'main', image: 'host', command: ['node', '-e', servers], readinessProbe }];
    const metadata = { name: 'it', namespace: 'default' };
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { nodeName: agent.name, containers },
    } as const;
    await eventually('a pod is accepted', 30_000, () =>
      client
        .resource(pods)
        .create(pod)
        .then(() => true),
    );
    await eventually('it is ready', 60_000, async () =>
      isPodReady(await client.resource(pods).get('it', 'default')),
    );
  }, 180_000);

  afterAll(() => client.resource(pods).delete('it', { namespace: 'default', gracePeriodSeconds: 0 }));

  describe.each([
    ['WebSocket', true],
    ['SPDY', false],
  ])('over %s', (_, isWebSocket) => {
    const variables = ['REMOTE_COMMAND', 'PORT_FORWARD'].map(
      (name) => `KUBECTL_${name}_WEBSOCKETS=${isWebSocket}`,
    );
    const kubectl = `env ${variables.join(' ')} ${binary} --kubeconfig /var/lib/drydock/server/kubeconfig`;

    async function forwarding(work: () => Promise<void>): Promise<void> {
      const forward = server.start('sh', ['-c', `exec ${kubectl} port-forward it 9080:80 9081:81 9082:82`]);
      await forward.waitForOutput('Forwarding from 127.0.0.1:9082');
      await work().finally(() => forward.stop('SIGKILL'));
    }

    afterEach(async () => {
      for (const host of [server, agent])
        await vi.waitFor(async () => expect(await listOpenConnections(host, 10_250)).toEqual([]), {
          timeout: 20_000,
          interval: 200,
        });
    });

    it('delivers all output that a program wrote before it exited', async () => {
      const hasEnded = `${kubectl} exec it -- sh -c 'until [ -s /tmp/sent ]; do sleep 0.1; done; cat /tmp/sent; rm /tmp/sent' </dev/null`;
      const output = await shell(
        `${kubectl} exec it -- node -e '${filler}' | { ${hasEnded}; echo; sleep 1; wc -c; }`,
      );
      const [sent, received] = output.split('\n').map(Number);
      expect(sent).toBeGreaterThan(100_000);
      expect(received).toBe(sent);
    });

    it('terminates a program whose slow reader disconnects', async () => {
      expect(await shell(`${kubectl} exec it -- yes | { read word; echo $word; sleep 1; }`)).toBe('y');
      const names = `${kubectl} exec it -- sh -c 'cat /proc/[0-9]*/comm'`;
      await vi.waitFor(async () => expect(await shell(names)).not.toContain('yes'), 10_000);
    });

    it('reports the exit of a program that has not read its input', async () => {
      expect(await shell(`${kubectl} exec -i it -- sh -c 'sleep 1; exit 7' </dev/zero; echo $?`)).toBe('7');
    });

    it('forwards a port that only the pod itself can reach', () =>
      forwarding(async () => expect(await visit(9081, 1_000_000)).toBe(1_000_000)));

    it('keeps forwarding after a server has closed the connection during an upload', () =>
      forwarding(async () => {
        await visit(9082, 30_000_000);
        expect(await visit(9080, 1_000_000)).toBe(1_000_000);
      }));
  });
}
