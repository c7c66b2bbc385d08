import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { must } from '../../../src/base/assert.ts';
import { removePods } from '../../../src/host/runtime/node-cleanup.ts';
import { decodeUtf8 } from '../../../src/base/bytes.ts';
import { CriRuntime } from '../../../src/kubelet/runtime/cri/cri-runtime.ts';
import { parallelPullsMax } from '../../../src/kubelet/runtime/pull-locks.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import type { Program } from '../../platform/worlds.ts';
import { areMet, requires } from '../../requirements.ts';
import { silent } from '../worlds.ts';
import { Containerd, removeCgroups } from './containerd.ts';
import { tar } from './image-archive.ts';
import { logOf, runtimeCompliance } from './runtime.compliance.ts';
import type { RuntimeSubject } from './runtime.compliance.ts';

const image = 'drydock.test/shell:1';
const abilities = {
  survival: true,
  shell: true,
  images: true,
  mounts: true,
  limits: true,
  security: true,
  oci: true,
};

const platform = createOsPlatform({ hostname: 'local', logger: silent });
let containerd: Containerd | undefined;
let subjects = 0;

beforeAll(async () => {
  if (!areMet('containerd')) return;
  containerd = await Containerd.start();
  await containerd.importShell(image);
});
afterAll(async () => {
  await containerd?.stop();
});

// The cases run concurrently, because most of their time is spent waiting for the kernel.
describe.concurrent('containerd', { ...requires('containerd'), timeout: 120_000 }, () => {
  runtimeCompliance('cri, containerd', abilities, async (): Promise<RuntimeSubject> => {
    const { socket, directory } = must(containerd);
    // Each case uses its own node name, so that it sees only its own pods.
    const nodeName = `node-${++subjects}`;
    const own = join(directory, nodeName);
    await mkdir(own);
    const open = () =>
      CriRuntime.open(platform, {
        socket,
        nodeName,
        logDirectory: join(own, 'logs'),
        hostIP: '127.0.0.1',
      });
    return {
      platform,
      directory: own,
      pod: { namespace: 'default', name: 'web', uid: nodeName, host: { network: true } },
      image,
      makeImage: async () => {
        const name = `drydock.test/${nodeName}:1`;
        await must(containerd).importPause(name, nodeName);
        return name;
      },
      command: (program) => ['sh', '-c', scriptOf(program)],
      open,
      run: (work) => work(),
      close: async () => {
        const last = await open();
        for (const { id, config } of await last.listPodSandbox()) {
          await last.removePodSandbox(id);
          if (config.cgroupParent !== undefined) await removeCgroups(config.cgroupParent);
        }
        await last.shutdown();
      },
    };
  });
});

describe('CriRuntime on containerd', { ...requires('containerd'), timeout: 120_000 }, () => {
  it('fails with ImagePull if an image is removed between its pull and its use', async () => {
    const { socket, directory } = must(containerd);
    const options = { socket, nodeName: 'pruned', logDirectory: directory, hostIP: '127.0.0.1' };
    const runtime = await CriRuntime.open(platform, options);
    const pod = { namespace: 'default', name: 'pruned', uid: 'pruned', host: { network: true } };
    const sandbox = await runtime.runPodSandbox(pod);
    vi.spyOn(runtime, 'pullImage').mockResolvedValue(`sha256:${'0'.repeat(64)}`);
    const config = { name: 'main', attempt: 0, image, command: ['sh'], environment: {} };
    const created = runtime.createContainer(sandbox, config).finally(() => removePods(runtime));
    await expect(created).rejects.toMatchObject({ code: 'ImagePull' });
  });

  it('applies sysctls and mount propagation', async () => {
    const { socket, directory } = must(containerd);
    const options = { socket, nodeName: 'mounts', logDirectory: directory, hostIP: '127.0.0.1' };
    const runtime = await CriRuntime.open(platform, options);
    const hostPath = join(directory, 'shared');
    await mkdir(hostPath);
    // Stopping containerd unmounts it.
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'shared', 'test', hostPath]);
    const pod = { namespace: 'default', name: 'mounts', uid: 'mounts', host: { network: true } };
    const sandbox = await runtime.runPodSandbox({ ...pod, sysctls: { 'kernel.shm_rmid_forced': '1' } });
    const mounts = ([undefined, 'HostToContainer', 'Bidirectional'] as const).map((propagation) => ({
      hostPath,
      containerPath: `/in/${propagation ?? 'None'}`,
      readOnly: false,
      propagation,
    }));
    const command = ['cat', '/proc/sys/kernel/shm_rmid_forced', '/proc/self/mountinfo'];
    try {
      const config = { name: 'main', attempt: 0, image, command, environment: {}, mounts };
      const id = await runtime.createContainer(sandbox, config);
      await runtime.startContainer(id);
      const output = await logOf(runtime, id, { follow: true, timestamps: false });
      expect(output).toMatch(/^1\n/);
      expect(output).toMatch(/ \/in\/None \S+ - /);
      expect(output).toMatch(/ \/in\/HostToContainer \S+ master:\d+ - /);
      expect(output).toMatch(/ \/in\/Bidirectional \S+ shared:\d+ - /);
    } finally {
      await removePods(runtime);
    }
  });

  it('rotates large logs, and keeps containers running when containerd is killed', async () => {
    const { socket, directory } = must(containerd);
    const options = { socket, nodeName: 'last', logDirectory: join(directory, 'last'), hostIP: '127.0.0.1' };
    const runtime = await CriRuntime.open(platform, {
      ...options,
      logBounds: { fileBytesMax: 1_000, filesMax: 5 },
    });
    const sandbox = await runtime.runPodSandbox({
      namespace: 'default',
      name: 'last',
      uid: 'last',
      host: { network: true },
    });
    const script =
      'i=0; while [ $i -lt 50 ]; do echo line $i; i=$((i+1)); done; read x </in/pipe; echo after; sleep 60';
    await mkdir(options.logDirectory, { recursive: true });
    execFileSync('mkfifo', [join(directory, 'pipe')]);
    const mounts = [{ hostPath: join(directory, 'pipe'), containerPath: '/in/pipe', readOnly: false }];
    const command = ['sh', '-c', script];
    const config = { name: 'main', attempt: 0, image, command, environment: {}, mounts };
    const id = await runtime.createContainer(sandbox, config);
    await runtime.startContainer(id);
    const read = async (): Promise<string> => {
      let text = '';
      const logs = runtime.containerLogs(
        id,
        { follow: false, timestamps: false },
        new AbortController().signal,
      );
      for await (const bytes of logs) text += decodeUtf8(bytes);
      return text;
    };
    await vi.waitFor(async () => expect(await read()).toContain('line 49\n'), 20_000);
    const unsubscribe = runtime.subscribe(() => {});
    const containerLogDirectory = join(options.logDirectory, 'default_last_last/main');
    await vi.waitFor(
      async () => expect(await readdir(containerLogDirectory)).toEqual(['0.log', '0.log.1']),
      20_000,
    );

    await must(containerd).kill('SIGKILL');
    await expect(runtime.listContainers()).rejects.toMatchObject({ code: 'Unavailable' });
    await must(containerd).launch();
    // containerd responds before its CRI service has loaded the containers.
    await vi.waitFor(() => runtime.listContainers(), 20_000);
    expect(await runtime.containerStatus(id)).toMatchObject({ state: 'Running', attempt: 0 });
    await writeFile(join(directory, 'pipe'), 'go\n');
    await vi.waitFor(async () => expect(await read()).toMatch(/^line 0\n[^]*line 49\nafter\n$/), 20_000);
    unsubscribe();
    const other = await CriRuntime.open(platform, { ...options, nodeName: 'other' });
    await removePods(other);
    expect(await runtime.containerStatus(id)).toMatchObject({ state: 'Running' });
    // Remove all pods, as `drydock uninstall` does.
    await removePods(runtime);
    const last = await CriRuntime.open(platform, options);
    expect(await last.listPodSandbox()).toEqual([]);
    await last.shutdown();
  });
});

describe('a registry that requires a password', { ...requires('containerd'), timeout: 120_000 }, () => {
  it('serves its images only with the credentials, within a bound, and until the pull is canceled', async () => {
    const blobs = new Map<string, Buffer>();
    const add = (mediaType: string, bytes: Buffer) => {
      const digest = `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
      blobs.set(digest, bytes);
      return { mediaType, digest, size: bytes.length };
    };
    const json = (value: object): Buffer => Buffer.from(JSON.stringify(value));
    const layer = add('application/vnd.oci.image.layer.v1.tar', tar([{ path: 'etc/' }]));
    const rootfs = { type: 'layers', diff_ids: [layer.digest] };
    const config = { architecture: 'amd64', os: 'linux', config: {}, rootfs };
    const mediaType = 'application/vnd.oci.image.manifest.v1+json';
    const manifest = {
      schemaVersion: 2,
      mediaType,
      config: add('application/vnd.oci.image.config.v1+json', json(config)),
      layers: [layer],
    };
    blobs.set('1', json(manifest));
    add(mediaType, json(manifest));
    const registry = createServer(({ url = '', headers, method }, response) => {
      if (headers.authorization !== `Basic ${Buffer.from('mate:a:b').toString('base64')}`)
        return void response.writeHead(401, { 'www-authenticate': 'Basic realm="test"' }).end();
      const body = blobs.get(url.slice(url.lastIndexOf('/') + 1));
      const type = url.includes('/manifests/') ? mediaType : 'application/octet-stream';
      response.writeHead(body === undefined ? 404 : 200, {
        'content-type': type,
        'content-length': body?.length ?? 0,
      });
      return void response.end(method === 'HEAD' ? undefined : body);
    });
    await new Promise<void>((done) => registry.listen(0, '127.0.0.1', done));
    const { socket, directory } = must(containerd);
    const logDirectory = join(directory, 'puller');
    const runtime = await CriRuntime.open(platform, {
      socket,
      nodeName: 'puller',
      logDirectory,
      hostIP: '127.0.0.1',
    });
    try {
      const name = `127.0.0.1:${(registry.address() as AddressInfo).port}/fleet/app:1`;
      await expect(runtime.pullImage(name)).rejects.toThrow('failed to pull image');
      const credentials = { username: 'mate', password: 'a:b' };
      expect(await runtime.pullImage(name, { keyring: () => [credentials] })).toBe(manifest.config.digest);

      const stalled = new Set();
      registry.removeAllListeners('request').on('request', (_, response) => {
        stalled.add(response.on('close', () => stalled.delete(response)));
      });
      const controllers = Array.from({ length: parallelPullsMax + 1 }, () => new AbortController());
      const pulls = controllers.map(({ signal }, index) =>
        runtime.pullImage(`${name}-${index}`, { signal }).catch(String),
      );
      await vi.waitUntil(() => stalled.size >= parallelPullsMax, 20_000);
      await runtime.listImages();
      expect(stalled.size).toBe(parallelPullsMax);
      for (const controller of controllers) controller.abort();
      for (const pull of pulls) expect(await pull).toContain('was canceled');
      await vi.waitUntil(() => stalled.size === 0, 20_000);
    } finally {
      await runtime.shutdown();
      registry.close();
    }
  });
});

/** Returns the shell script for a test program. As PID 1, a shell receives only the signals that it traps. */
function scriptOf(program: Program): string {
  switch (program.does) {
    case 'exit':
      return `printf '${(program.stdout ?? '').replaceAll('\n', '\\n')}'; exit ${program.code}`;
    case 'run':
      return "trap 'exit 143' TERM; echo started; sleep 60 & wait";
    case 'ignore-sigterm':
      return "trap '' TERM; echo started; while :; do sleep 1; done";
    case 'print-environment':
      return `echo "$${program.variable}"`;
  }
}
