import { existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { renameSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { removePods } from '../../../src/host/runtime/node-cleanup.ts';
import { CriRuntime } from '../../../src/kubelet/runtime/cri/cri-runtime.ts';
import { EmbeddedRuntime } from '../../../src/kubelet/runtime/embedded-runtime.ts';
import { ProcessIsolation } from '../../../src/kubelet/runtime/isolation/process-isolation.ts';
import { LoopbackNetwork } from '../../../src/kubelet/runtime/loopback-network.ts';
import { requires } from '../../requirements.ts';
import { osWorld } from '../worlds.ts';
import { Containerd } from './containerd.ts';
import { logOf } from './runtime.compliance.ts';

const timeout = 60_000;
const whole = { follow: false, timestamps: false };
/** Fluent Bit's pattern for the names in /var/log/containers. */
const linkPattern = /^(?<pod>[^_]+)_(?<namespace>[^_]+)_(?<container>.+)-(?<id>[a-z0-9]{64})\.log$/;
let uids = 0;

/** `open(world, logRoot)` opens the runtime. Without `logRoot` it behaves like an earlier release. */
async function setUp(open, image) {
  const world = await osWorld();
  const root = join(world.directory, 'var-log');
  mkdirSync(root);
  onTestFinished(async () => {
    await removePods(await open(world, root));
    await world.close();
  }, timeout);
  const pod = { namespace: 'shop', name: 'web', uid: `u${++uids}`, host: { network: true } };
  return {
    root,
    pod,
    podDirectory: join(root, `pods/shop_web_${pod.uid}`),
    open: (logRoot) => open(world, logRoot),
    links: () => readdirSync(join(root, 'containers')),
    async start(runtime, script, attempt = 0) {
      const config = { name: 'main', attempt, image, command: ['sh', '-c', script], environment: {} };
      const id = await runtime.createContainer(await runtime.runPodSandbox(pod), config);
      await runtime.startContainer(id);
      return id;
    },
  };
}

function hostLogCases(open, image) {
  it('writes the files and links that log shippers read, and removes only its own', async () => {
    const { root, podDirectory, links, start, ...subject } = await setUp(open, image);
    // Another kubelet has a pod of the same name.
    const foreign = join(root, 'pods/shop_web_other/main/0.log');
    const foreignLink = `web_shop_main-${'f'.repeat(64)}.log`;
    mkdirSync(dirname(foreign), { recursive: true });
    mkdirSync(join(root, 'containers'));
    writeFileSync(foreign, 'theirs');
    symlinkSync(foreign, join(root, 'containers', foreignLink));

    const runtime = await subject.open(root);
    const first = await start(runtime, 'echo first');
    expect(await logOf(runtime, first, { ...whole, follow: true })).toBe('first\n');
    await runtime.stopContainer(first, 0);
    const id = await start(runtime, 'echo second >&2; exec sleep 600', 1);
    const name = links().find((each) => each.includes(id));
    expect(linkPattern.exec(name).groups).toEqual({ pod: 'web', namespace: 'shop', container: 'main', id });
    const link = join(root, 'containers', name);
    expect(readlinkSync(link)).toBe(join(podDirectory, 'main/1.log'));
    await vi.waitFor(() => expect(readFileSync(link, 'utf8')).toMatch(/^\S+Z stderr F second\n$/), timeout);
    expect([link, podDirectory].map((path) => statSync(path).mode & 0o777)).toEqual([0o640, 0o755]);
    await vi.waitFor(async () => {
      expect((await runtime.containerStats())[0].logs.usedBytes).toBe(statSync(link).size);
    }, timeout);

    await runtime.removeContainer(first);
    expect(links().toSorted()).toEqual([name, foreignLink].toSorted());
    expect(readdirSync(join(podDirectory, 'main'))).toEqual(['1.log']);
    await removePods(runtime);
    expect([links(), readdirSync(join(root, 'pods'))]).toEqual([[foreignLink], ['shop_web_other']]);
    expect(readFileSync(foreign, 'utf8')).toBe('theirs');
  });

  it('keeps the log of a container from before an upgrade, and moves on at its restart', async () => {
    const { root, podDirectory, links, start, ...subject } = await setUp(open, image);
    const before = await subject.open(undefined);
    const old = await start(before, 'echo before; exec sleep 600');
    await vi.waitFor(async () => expect(await logOf(before, old, whole)).toBe('before\n'), timeout);
    await before.shutdown();

    const runtime = await subject.open(root);
    expect((await runtime.containerStatus(old)).state).toBe('Running');
    await runtime.stopContainer(old, 0);
    const id = await start(runtime, 'echo after', 1);
    expect(await logOf(runtime, id, { ...whole, follow: true })).toBe('after\n');
    expect(await logOf(runtime, old, whole)).toBe('before\n');
    expect(readdirSync(join(podDirectory, 'main'))).toEqual(['1.log']);
    expect(links()).toEqual([`web_shop_main-${id}.log`]);
    await runtime.shutdown();
  });
}

describe('the embedded runtime with /var/log', { timeout }, () => {
  const open = async ({ platform, directory, programPath }, logRoot) =>
    EmbeddedRuntime.open(platform, {
      directory,
      network: await LoopbackNetwork.open(platform.disk, `${directory}/addresses`, '127.20.0.0/24'),
      isolation: new ProcessIsolation(platform),
      programPath,
      logBounds: { fileBytesMax: 100, filesMax: 3, lineBytesMax: 1024 },
      logRoot,
    });
  hostLogCases(open, 'host');

  it('goes on logging and rotating after an operator has emptied /var/log/pods', async () => {
    const { root, podDirectory, links, start, ...subject } = await setUp(open, 'host');
    const runtime = await subject.open(root);
    await start(runtime, 'while :; do echo line; sleep 0.02; done');
    const hasRotated = () => expect(readdirSync(join(podDirectory, 'main')).join()).toMatch(/0\.log\.\d/);
    await vi.waitFor(hasRotated, timeout);
    // A rotation could create a file in the directory while it is being removed.
    renameSync(podDirectory, `${podDirectory}.removed`);
    rmSync(`${podDirectory}.removed`, { recursive: true, maxRetries: 10 });
    await vi.waitFor(hasRotated, timeout);
    await removePods(runtime);
    expect([links(), existsSync(podDirectory)]).toEqual([[], false]);
  });
});

describe('containerd with /var/log', { ...requires('containerd'), timeout }, () => {
  const image = 'drydock.test/shell:1';
  let containerd;
  beforeAll(async () => {
    containerd = await Containerd.start();
    await containerd.importShell(image);
  }, timeout);
  afterAll(() => containerd?.stop(), timeout);
  const open = ({ platform, directory }, logRoot) =>
    CriRuntime.open(platform, {
      socket: containerd.socket,
      nodeName: 'logs',
      logDirectory: join(directory, 'container-logs'),
      logRoot,
      hostIP: '127.0.0.1',
    });
  hostLogCases(open, image);

  it('removes its logs of a sandbox that containerd no longer has', async () => {
    const { root, podDirectory, ...subject } = await setUp(open, image);
    mkdirSync(join(root, '../container-logs', `shop_web_${subject.pod.uid}`), { recursive: true });
    mkdirSync(podDirectory, { recursive: true });
    mkdirSync(join(root, 'pods/shop_web_other'));
    await (await subject.open(root)).shutdown();
    expect(readdirSync(join(root, 'pods'))).toEqual(['shop_web_other']);
  });
});
