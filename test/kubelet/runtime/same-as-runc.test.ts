import { execFileSync } from 'node:child_process';
import { chmod, copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { removePods } from '../../../src/host/runtime/node-cleanup.ts';
import { openImages } from '../../../src/host/images/open-images.ts';
import { CriRuntime } from '../../../src/kubelet/runtime/cri/cri-runtime.ts';
import { EmbeddedRuntime } from '../../../src/kubelet/runtime/embedded-runtime.ts';
import { chooseIsolation } from '../../../src/kubelet/runtime/isolation/choose-isolation.ts';
import type { ContainerSecurity, Runtime } from '../../../src/kubelet/runtime/runtime.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { requires } from '../../requirements.ts';
import { silent } from '../worlds.ts';
import { toolCache } from '../../tools.ts';
import { Containerd, installEmptyNetwork, removeCgroups } from './containerd.ts';
import { execOutput } from './exec-output.ts';
import { imageArchive } from './image-archive.ts';
import { observeScript, parseObservations } from './observations.ts';
import { logOf } from './runtime.compliance.ts';

const image = 'drydock.test/observer:1';
const cgroupParent = `/drydock-runc-${process.pid}/pod`;
const platform = createOsPlatform({ hostname: 'local', logger: silent });

const users: Record<string, ContainerSecurity> = {
  root: {},
  'non-root': { user: 101, supplementalGroups: [7] },
  restricted: {
    user: 1234,
    group: 99,
    readOnlyRoot: true,
    noNewPrivileges: true,
    dropCapabilities: ['ALL'],
    addCapabilities: ['NET_BIND_SERVICE'],
    seccompProfile: 'RuntimeDefault',
  },
  privileged: { privileged: true },
};

/**
 * Returns every remaining difference, as its value under the embedded runtime. The reasons are:
 *
 * - `nodev` and the lack of MKNOD replace the devices controller, which takes a BPF program on cgroup v2.
 * - /.drydock has the programs that drop privileges, because an image may have none.
 * - Processes are not session leaders, because the agent and the shim stop them by their process group.
 * - Pods on the loopback network need POD_IP to bind their own address.
 * - containerd 1.6 can leave swap unlimited, and /sys read-only in a privileged container.
 */
function differencesFor(user: string, reference: Record<string, string>) {
  const mknod = 1n << 27n;
  const withoutMknod = ['status CapPrm:', 'status CapEff:', 'status CapBnd:', 'file capabilities'].map(
    (name) => [
      name,
      reference[name]!.replace(/\w{16}$/, (mask) =>
        (BigInt(`0x${mask}`) & ~mknod).toString(16).padStart(16, '0'),
      ),
    ],
  );
  const withNodev = [
    '/',
    '/volume',
    '/read-only',
    '/run/secrets',
    '/etc/hosts',
    '/etc/hostname',
    '/etc/resolv.conf',
  ]
    .map((path) => `mount ${path}`)
    .filter((name) => !reference[name]!.includes('nodev'))
    .map((name) => [name, `${reference[name]};nodev`]);
  return {
    'session leader': '',
    ...commonDifferences(user, reference),
    'file /.drydock': 'directory 755 0:0 0,0',
    'mount /.drydock': expect.stringMatching(/^\S+ ro/),
    ...(user !== 'privileged' && Object.fromEntries([...withoutMknod, ...withNodev])),
  };
}

/** Returns the differences that the level `oci` has too. */
function commonDifferences(user: string, reference: Record<string, string>) {
  return {
    ...('cgroup memory.swap.max' in reference && { 'cgroup memory.swap.max': '0' }),
    'variable POD_IP': '192.0.2.2',
    ...(user === 'privileged' && { 'mount /sys': 'sysfs rw;nosuid;nodev;noexec' }),
  };
}

describe(
  'the embedded runtime and containerd with runc',
  { ...requires('containerd', 'oci', 'setcap'), timeout: 120_000 },
  () => {
    let containerd: Containerd;
    let namespacePath: string;
    const runtimes: { runtime: Runtime; sandbox: string }[] = [];

    beforeAll(async () => {
      containerd = await Containerd.start();
      const { directory, socket } = containerd;
      await installEmptyNetwork(join(directory, 'cni'));
      const archive = await buildImage();
      await containerd.import(image, archive);

      const toolPath = process.env['PATH'] ?? '';
      const own = join(directory, 'embedded');
      await mkdir(join(own, 'layout'), { recursive: true });
      execFileSync('tar', ['-x', '-C', join(own, 'layout')], { input: archive });
      const images = await openImages(platform, own);
      await images.importLayout(join(own, 'layout'), image);
      namespacePath = join(own, 'network');
      await writeFile(namespacePath, '');
      execFileSync('unshare', [`--net=${namespacePath}`, 'true']);
      const address = { ips: ['192.0.2.2'], namespacePath } as const;
      const network = {
        attach: async () => address,
        detach: async () => {},
        list: async () => new Map([]),
      };
      const open = async (level: 'oci' | 'namespaces') => {
        const { isolation } = await chooseIsolation(platform, {
          directory: join(own, 'isolation'),
          toolPath,
          level,
        });
        return await EmbeddedRuntime.open(platform, {
          directory: join(own, level),
          network,
          isolation,
          images,
          programPath: '',
        });
      };
      const opened = {
        embedded: await open('namespaces'),
        oci: await open('oci'),
        runc: await CriRuntime.open(platform, {
          socket,
          nodeName: 'node',
          logDirectory: join(directory, 'logs'),
          hostIP: '127.0.0.1',
        }),
      };
      for (const [uid, runtime] of Object.entries(opened)) {
        const config = {
          namespace: 'default',
          name: 'web',
          uid,
          cgroupParent,
          dns: { servers: ['192.0.2.53'], searches: ['default.svc'], options: ['ndots:5'] },
          sysctls: { 'kernel.shm_rmid_forced': '1', 'net.ipv4.ip_local_port_range': '2000 3000' },
        };
        // containerd loads the CNI configuration asynchronously, so retry.
        const sandbox = await vi.waitFor(() => runtime.runPodSandbox(config), {
          timeout: 60_000,
          interval: 200,
        });
        runtimes.push({ runtime, sandbox });
      }

      const volume = join(directory, 'volume');
      await mkdir(volume);
      await chmod(volume, 0o777);
      await copyFile(busybox, join(volume, 'grep'));
      execFileSync('setcap', ['cap_net_bind_service=+ep', join(volume, 'grep')]);
    }, 120_000);

    afterAll(async () => {
      for (const { runtime } of runtimes) await removePods(runtime);
      await containerd?.stop();
      await removeCgroups(cgroupParent);
    }, 120_000);

    async function observe({ runtime, sandbox }: (typeof runtimes)[number], name: string) {
      const hostPath = join(containerd.directory, 'volume');
      const id = await runtime.createContainer(sandbox, {
        name,
        attempt: 0,
        image,
        command: ['sh', '-c', `${observeScript}\necho end; exec sleep 600`],
        environment: { 'dotted.name': 'a b', LD_PRELOAD: '/none.so' },
        workingDirectory: '/new-directory',
        mounts: [
          { hostPath, containerPath: '/volume', readOnly: false },
          { hostPath, containerPath: '/read-only', readOnly: true },
          { hostPath, containerPath: '/var/run/secrets', readOnly: true },
        ],
        resources: {
          cpuShares: 512,
          cpuQuotaMicros: 150_000,
          memoryLimitBytes: 256 << 20,
          oomScoreAdjust: 900,
        },
        security: users[name],
      });
      await runtime.startContainer(id);
      const log = await vi.waitFor(
        async () => {
          const text = await logOf(runtime, id, { follow: false, timestamps: false });
          expect(text).toMatch(/^end$/m);
          return text.replace(/^end$/m, '');
        },
        { timeout: 100_000, interval: 100 },
      );
      const { stdout, stderr } = await execOutput(runtime, id, ['sh', '-c', observeScript]);
      await runtime.stopContainer(id, 0);
      return { main: parseObservations(log), exec: parseObservations(stdout + stderr) };
    }

    it.each(Object.keys(users))(
      'show a %s container and its exec processes the same things',
      async (user) => {
        // One at a time, because each container lists the shared volume and briefly creates a file in it.
        const observed = [];
        for (const each of runtimes) observed.push(await observe(each, user));
        const [embedded, oci, runc] = observed;
        for (const kind of ['main', 'exec'] as const) {
          const reference = runc![kind];
          expect(reference).toMatchObject({ 'reopen 1': 'ok', 'sysctl kernel/shm_rmid_forced': '1' });
          expect(embedded![kind], kind).toEqual({ ...reference, ...differencesFor(user, reference) });
          expect(oci![kind], kind).toEqual({ ...reference, ...commonDifferences(user, reference) });
        }
      },
    );
  },
);

const busybox = join(toolCache, 'containerd/busybox');

async function buildImage(): Promise<Buffer> {
  const applets = 'cat cut grep head hostname id ls readlink rm sed sh sleep stat tail tr xargs'.split(' ');
  const files = [
    ...['bin/', 'etc/', 'tmp/', 'var/'].map((path) => ({ path })),
    { path: 'bin/busybox', bytes: await readFile(busybox) },
    ...applets.map((name) => ({ path: `bin/${name}`, link: 'busybox' })),
    {
      path: 'etc/passwd',
      bytes: Buffer.from('root:x:0:0::/root:/bin/sh\nweb:x:101:102::/home/web:/bin/sh\n'),
    },
    { path: 'etc/group', bytes: Buffer.from('root:x:0:\nweb:x:102:\nlogs:x:90:other,web\n') },
    // The image has no /run.
    { path: 'var/run', link: '/run' },
  ];
  return imageArchive(image, files, ['/bin/sh']);
}
