import { execFileSync } from 'node:child_process';
import { expect, it, onTestFinished, vi } from 'vitest';

import { EmbeddedRuntime } from '../../../src/kubelet/runtime/embedded-runtime.ts';
import { ProcessIsolation } from '../../../src/kubelet/runtime/isolation/process-isolation.ts';
import { LoopbackNetwork } from '../../../src/kubelet/runtime/loopback-network.ts';
import { requires } from '../../requirements.ts';
import { osWorld } from '../worlds.ts';
import { endPods } from './embedded.ts';

const patiently = { timeout: 30_000, interval: 100 };
/** These ports are below the ephemeral ones. The programs discard what they receive. */
const [requested, udp, ofDaemon] = [19_871, 19_872, 19_873];
const listen = (port, host = 'undefined') =>
  `net.createServer((client) => client.destroy()).listen(${port}, ${host}, () => console.log('listening'))`;
const bind = (port) => `dgram.createSocket('udp4').bind(${port}, () => console.log('listening'))`;

async function openRuntime(exposedPods) {
  const world = await osWorld();
  const { platform, directory, programPath } = world;
  const runtime = await EmbeddedRuntime.open(platform, {
    directory,
    programPath,
    network: await LoopbackNetwork.open(platform.disk, `${directory}/addresses`, '127.21.0.0/24'),
    isolation: new ProcessIsolation(platform),
    exposedPods,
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
  async function expectLog(id, text) {
    const options = { follow: false, timestamps: false };
    const readLog = () => Array.fromAsync(runtime.containerLogs(id, options, new AbortController().signal));
    await vi.waitFor(async () => expect(Buffer.concat(await readLog()).toString()).toBe(text), patiently);
  }
  return { platform, runtime, start, expectLog };
}

const hostPorts = [{ protocol: 'TCP', hostPort: requested, containerPort: requested }];

it("stops the pods that listen on the host's addresses, unless they ask for that", async () => {
  const { platform, runtime, start, expectLog } = await openRuntime('stop');
  const allowed = [
    await start('pod-ip', listen(0, 'process.env.POD_IP')),
    await start('host-network', listen(0), { host: { network: true } }),
    await start('host-port', listen(requested), { hostPorts }),
    await start('udp-client', bind(0)),
  ];
  for (const id of allowed) await expectLog(id, 'listening\n');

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
        message: expect.stringContaining(`opened ${port}`),
      });
  }
  const listPorts = async () => (await platform.processes.exposedSockets.list()).map(({ port }) => port);
  await expect.poll(listPorts, patiently).not.toContain(ofDaemon);
  for (const id of allowed) expect((await runtime.containerStatus(id)).state).toBe('Running');
}, 90_000);

// `ss` shows the device to which the kernel restricts a socket.
it(
  'restricts a socket to the loopback before it listens, unless the pod asks for its port',
  { ...requires('test-hosts'), timeout: 90_000 },
  async () => {
    const { runtime, start, expectLog } = await openRuntime('confine');
    const inThread = (script) =>
      `new worker_threads.Worker(${JSON.stringify(`const net = require('net'); ${script}`)}, { eval: true })`;
    const ids = [
      await start('tcp', listen(ofDaemon, "'0.0.0.0'")),
      await start('thread', inThread(listen(19_874))),
      await start('udp', bind(udp)),
      await start('host-port', listen(requested), { hostPorts }),
      await start('host-network', listen(19_875), { host: { network: true } }),
    ];
    for (const id of ids) await expectLog(id, 'listening\n');
    const isRestricted = (port) =>
      execFileSync('ss', ['-Hltun', `sport = :${port}`], { encoding: 'utf8' }).match(/(%lo)?:1987\d/)[1] !==
      undefined;
    expect([ofDaemon, 19_874, udp, requested, 19_875].map(isRestricted)).toEqual([
      true,
      true,
      true,
      false,
      false,
    ]);
    await expectLog(
      await start('client', `net.connect(${ofDaemon}, '127.21.0.1', () => console.log('connected'))`),
      'connected\n',
    );
    for (const id of ids) expect((await runtime.containerStatus(id)).state).toBe('Running');
  },
);
