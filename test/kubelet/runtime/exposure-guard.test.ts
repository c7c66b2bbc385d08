import { expect, it, onTestFinished, vi } from 'vitest';

import { EmbeddedRuntime } from '../../../src/kubelet/runtime/embedded-runtime.ts';
import { ProcessIsolation } from '../../../src/kubelet/runtime/isolation/process-isolation.ts';
import { LoopbackNetwork } from '../../../src/kubelet/runtime/loopback-network.ts';
import { osWorld } from '../worlds.ts';
import { endPods } from './embedded.ts';

const patiently = { timeout: 30_000, interval: 100 };
/** These ports are below the ephemeral ones. The programs discard what they receive. */
const [requested, udp, ofDaemon] = [19_871, 19_872, 19_873];
const listen = (port, host = 'undefined') =>
  `net.createServer((client) => client.destroy()).listen(${port}, ${host}, () => console.log('listening'))`;
const bind = (port) => `dgram.createSocket('udp4').bind(${port}, () => console.log('listening'))`;

it('stops the pods that other machines can reach, unless they ask for that', async () => {
  const world = await osWorld();
  const { platform, directory, programPath } = world;
  const runtime = await EmbeddedRuntime.open(platform, {
    directory,
    programPath,
    network: await LoopbackNetwork.open(platform.disk, `${directory}/addresses`, '127.21.0.0/24'),
    isolation: new ProcessIsolation(platform),
    stopsExposedPods: true,
  });
  onTestFinished(async () => {
    await runtime.shutdown();
    await endPods(world);
    await world.close();
  });
  async function start(name, script, config) {
    const sandbox = await runtime.runPodSandbox({ namespace: 'default', name, uid: name, ...config });
    const command = [process.execPath, '-e', script];
    const container = { name, attempt: 0, image: 'host', command, args: [], environment: {} };
    const id = await runtime.createContainer(sandbox, container);
    await runtime.startContainer(id);
    return id;
  }
  const hostPorts = [{ protocol: 'TCP', hostPort: requested, containerPort: requested }];
  const allowed = [
    await start('pod-ip', listen(0, 'process.env.POD_IP')),
    await start('host-network', listen(0), { host: { network: true } }),
    await start('host-port', listen(requested), { hostPorts }),
    await start('udp-client', bind(0)),
  ];
  for (const id of allowed) {
    const options = { follow: false, timestamps: false };
    const readLog = () => Array.fromAsync(runtime.containerLogs(id, options, new AbortController().signal));
    await vi.waitFor(
      async () => expect(Buffer.concat(await readLog()).toString()).toBe('listening\n'),
      patiently,
    );
  }

  const daemon = JSON.stringify([
    process.execPath,
    '-e',
    `${listen(ofDaemon)}; setTimeout(process.exit, 60_000)`,
  ]);
  const exposed = [
    [await start('all', listen(0)), 'TCP port'],
    [await start('other-port', listen(0, "'0.0.0.0'"), { hostPorts }), 'TCP port'],
    [await start('udp', bind(udp)), `UDP port ${udp}`],
    [
      await start(
        'daemon',
        `child_process.spawn('sh', ['-c', '"$0" "$@" &', ...${daemon}], { detached: true }); setInterval(() => {}, 1000)`,
      ),
      `TCP port ${ofDaemon}`,
    ],
  ];
  for (const [id, port] of exposed) {
    await expect
      .poll(() => runtime.containerStatus(id), patiently)
      .toMatchObject({
        state: 'Exited',
        exitCode: 137,
        message: expect.stringContaining(`reach its ${port}`),
      });
  }
  const listPorts = async () => (await platform.processes.exposedSockets.list()).map(({ port }) => port);
  await expect.poll(listPorts, patiently).not.toContain(ofDaemon);
  for (const id of allowed) expect((await runtime.containerStatus(id)).state).toBe('Running');
}, 90_000);
