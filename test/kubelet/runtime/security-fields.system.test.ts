/**
 * The cached containerd 1.6 lacks user namespaces and other security fields. To test those, set
 * `DRYDOCK_TEST_CONTAINERD_2` to a directory with containerd 2, its shim, `ctr` and runc 1.2 or later, and
 * run `npm run test:system -- security-fields`.
 */

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';

import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';

import { requires } from '../../requirements.ts';
import { containerd2, installEmptyNetwork } from './containerd.ts';
import { execOutput } from './exec-output.ts';
import { tar } from './image-archive.ts';
import { describeRuntimes, openImageRuntime, shellLayer, type ImageRuntime } from './image-runtimes.ts';
import { logOf } from './runtime.compliance.ts';

const image = 'drydock.test/fields:1';
const firstHostId = 2 ** 30;

describeRuntimes(
  'security fields under %s',
  (kind) => {
    const hasFeatures = kind === 'oci' || containerd2 !== undefined;
    let node: ImageRuntime;

    beforeAll(async () => {
      node = await openImageRuntime(kind);
      if (node.containerd !== undefined) await installEmptyNetwork(`${node.containerd.directory}/cni`);
      const accounts = tar([
        { path: 'etc/' },
        { path: 'etc/passwd', bytes: Buffer.from('web:x:101:102::/:/bin/sh\n') },
        { path: 'etc/group', bytes: Buffer.from('logs:x:190:web\n') },
        { path: 'filled/' },
      ]);
      const shell = shellLayer('cat', 'grep', 'id', 'ip', 'stat', 'touch', 'xargs');
      await node.import(image, [shell, accounts], { Volumes: { '/filled': {}, '/empty': {} } });
    }, 120_000);

    afterAll(() => node?.close(), 120_000);

    it('reports its features', requires('id-mapped-mounts'), async () => {
      const { features } = await node.runtime.version();
      expect(features).toMatchObject({ supplementalGroupsPolicy: hasFeatures, seLinux: false });
      expect(features.handlers[0]).toEqual(
        hasFeatures
          ? { name: '', features: { recursiveReadOnlyMounts: true, userNamespaces: true } }
          : undefined,
      );
    });

    it('shows a container the processes of its target, which outlives it', async () => {
      const targetId = await node.start(image, '', { command: ['sleep', '987'] });
      expect(await node.run(image, 'xargs -0 </proc/1/cmdline', { targetId })).toBe('sleep 987\n');
      expect((await node.runtime.containerStatus(targetId)).state).toBe('Running');
      await node.runtime.stopContainer(targetId, 0);
      await expect(node.run(image, 'true', { targetId })).rejects.toThrow(/not running/);
    });

    it('unmasks /proc', async () => {
      const security = { hasUnmaskedProc: true, appArmorProfile: {} };
      expect(await node.run(image, 'grep -c " /proc/" /proc/mounts', { security })).toBe('0\n');
    });

    if (kind === 'containerd') {
      it.each([
        [{ appArmorProfile: { localhostProfile: 'drydock-missing' } }, /apparmor/i],
        [{ seLinuxOptions: { level: 'no-level' } }, /no-level/],
      ])('passes on %j, which containerd rejects', async (security, message) => {
        await expect(node.run(image, 'true', { security })).rejects.toThrow(message);
      });
    }

    if (kind === 'oci') {
      it(
        'unmounts the user namespace of a sandbox that a crash left unrecorded',
        requires('id-mapped-mounts'),
        async () => {
          const [kept, lost] = [`kept-${process.pid}`, `lost-${process.pid}`];
          const run = (uid) =>
            node.runtime.runPodSandbox({ namespace: 'default', name: 'users', uid, firstHostId });
          await run(kept);
          rmSync(`${node.directory}/pods/${await run(lost)}`, { recursive: true });
          await node.restart();
          const mounts = readFileSync('/proc/self/mounts', 'utf8');
          expect([kept, lost].filter((uid) => mounts.includes(uid))).toEqual([kept]);
        },
      );
    }

    if (!hasFeatures) return;

    it.each([
      [false, [102, 190, 700]],
      [true, [102, 700]],
    ])(
      'with strict groups %s, gives and reports the groups %j',
      async (hasStrictGroups, supplementalGroups) => {
        const security = { user: 101, supplementalGroups: [700], hasStrictGroups };
        const id = await node.start(image, 'exec sleep 600', { security });
        expect((await execOutput(node.runtime, id, ['id', '-G'])).stdout).toBe(
          `${supplementalGroups.join(' ')}\n`,
        );
        expect((await node.runtime.containerStatus(id)).user).toEqual({
          uid: 101,
          gid: 102,
          supplementalGroups,
        });
      },
    );

    it('makes the mounts below a volume read-only', async () => {
      const hostPath = `${node.directory}/tree`;
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'X-mount.mkdir', 'below', `${hostPath}/below`]);
      onTestFinished(() => void execFileSync('umount', [`${hostPath}/below`]));
      const mounts = [
        { hostPath, containerPath: '/top', readOnly: true },
        { hostPath, containerPath: '/all', readOnly: true, recursiveReadOnly: true },
      ];
      expect(await node.run(image, 'touch /top/below/a /all/below/b', { mounts })).toBe(
        'touch: /all/below/b: Read-only file system\n',
      );
    });

    it.each([false, true])(
      'runs a pod in a user namespace, with shared processes %s',
      requires('id-mapped-mounts'),
      async (sharesProcesses) => {
        const { runtime, directory } = node;
        const uid = `users-${process.pid}-${sharesProcesses}`;
        const hostPath = `${directory}/${uid}`;
        mkdirSync(hostPath, { mode: 0o700 });
        writeFileSync(`${hostPath}/secret`, 'hidden', { mode: 0o600 });
        const sysctls = { 'kernel.msgmax': '9000', 'net.core.somaxconn': '999' };
        const pod = { namespace: 'default', name: 'users', uid, firstHostId, sharesProcesses, sysctls };
        // containerd loads the CNI configuration asynchronously, so retry.
        const sandbox = await vi.waitFor(() => runtime.runPodSandbox(pod), {
          timeout: 20_000,
          interval: 500,
        });
        const script = `exec 2>&1; {
      cat /proc/self/uid_map /proc/self/gid_map /proc/sys/kernel/msgmax /proc/sys/net/core/somaxconn
      touch /new /etc/passwd /volume/new /dev/shm/new /filled/new /empty/new
      stat -c %u:%g / /bin/busybox /volume/secret
      ip link set lo mtu 1300; cat /sys/class/net/lo/mtu /file
    } | xargs >/dev/stdout`;
        const id = await runtime.createContainer(sandbox, {
          name: 'main',
          attempt: 0,
          image,
          command: ['sh', '-c', `${script}; exec sleep 600`],
          environment: {},
          mounts: [
            { hostPath, containerPath: '/volume', readOnly: false },
            { hostPath: `${hostPath}/secret`, containerPath: '/file', readOnly: true },
          ],
          security: { addCapabilities: ['NET_ADMIN'] },
        });
        await runtime.startContainer(id);
        const expected = `0 ${firstHostId} 65536 0 ${firstHostId} 65536 9000 999 0:0 0:0 0:0 1300 hidden\n`;
        expect((await execOutput(runtime, id, ['sh', '-c', script])).stdout).toBe(expected);
        await expect
          .poll(() => logOf(runtime, id, { follow: false, timestamps: false }), { timeout: 20_000 })
          .toBe(expected);
        expect(statSync(`${hostPath}/new`).uid).toBe(0);
        await runtime.removePodSandbox(sandbox);
        expect(readFileSync('/proc/self/mounts', 'utf8')).not.toContain(uid);
      },
    );
  },
  ['oci', 'containerd'],
);
