import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { chooseIsolation } from '../../../src/kubelet/runtime/isolation/choose-isolation.ts';
import { RuntimeError, type Runtime, type ContainerConfig } from '../../../src/kubelet/runtime/runtime.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { requires } from '../../requirements.ts';
import { openEmbedded } from './embedded.ts';
import { logOf } from './runtime.compliance.ts';
import { silent } from '../worlds.ts';

const toolPath = process.env['PATH'] ?? '';

for (const level of ['oci', 'namespaces', 'user-namespaces'] as const)
  describe(`isolation: ${level}`, requires(level === 'oci' ? level : 'namespaces'), () => {
    const platform = createOsPlatform({ hostname: 'local', logger: silent });
    let directory: string;
    let runtime: Runtime;
    let sandbox: string;
    let attempt = 0;
    /** Unlike /tmp, this is normally on the root file system, as a host's /var/lib is. */
    let files: string;
    let privatePaths = (): readonly string[] => [];

    beforeAll(async () => {
      directory = await mkdtemp(join(tmpdir(), 'drydock-isolation-'));
      files = await mkdtemp('/var/tmp/drydock-isolation-');
      await mkdir(`${files}/programs`);
      const { isolation } = await chooseIsolation(platform, {
        directory: `${directory}/base`,
        toolPath,
        level,
        profileDirectory: directory,
        programDirectories: [`${files}/programs`, dirname(process.execPath)],
        privatePaths: () => privatePaths(),
      });
      runtime = await openEmbedded({ platform, directory, programPath: toolPath }, 1 << 20, isolation);
      sandbox = await runtime.runPodSandbox({
        namespace: 'default',
        name: 'web',
        uid: `u${process.pid}`,
        hostname: 'web-0',
      });
    });

    afterAll(async () => {
      await runtime?.removePodSandbox(sandbox);
      await runtime?.shutdown();
      for (const each of [directory, files]) await rm(each, { recursive: true, force: true });
    });

    async function start(script: string, config: Partial<ContainerConfig> = {}): Promise<string> {
      const id = await runtime.createContainer(sandbox, {
        name: 'main',
        attempt: attempt++,
        image: 'host',
        command: ['sh', '-c', script],
        environment: {},
        ...config,
      });
      await runtime.startContainer(id);
      return id;
    }

    async function run(script: string, config: Partial<ContainerConfig> = {}) {
      const id = await start(script, config);
      while ((await runtime.containerStatus(id)).state !== 'Exited') await platform.clock.sleep(20);
      const { exitCode, reason } = await runtime.containerStatus(id);
      const log = await logOf(runtime, id, { follow: false, timestamps: false });
      return { exitCode, reason, log };
    }

    it('shows a container only its own processes and hostname', async () => {
      const { log } = await run(
        'echo $$; hostname; ls /proc | grep -c "^[0-9]"; ls -a /.drydock/stage 2>/dev/null | wc -l',
      );
      expect(log).toMatch(level === 'oci' ? /^1\nweb-0\n[2-5]\n0\n$/ : /^1\nweb-0\n[2-5]\n2\n$/);
    });

    it("keeps a container's writes out of the host's file system", async () => {
      const name = `/etc/drydock-${process.pid}`;
      const { exitCode, log } = await run(`echo mine >${name}; cat ${name}; echo there >there; pwd`);
      expect(log).toMatch(/^mine\n\/.*\/work\n$/);
      expect(exitCode).toBe(0);
      await expect(readFile(name)).rejects.toThrow('ENOENT');
      expect((await run('cat there')).log).toBe('there\n');
    });

    it("shows the host's programs, and none of its data or private files", async () => {
      const secrets = ['data/key', 'programs/server/key', 'programs/server.old/key', 'programs/a token'];
      for (const name of [...secrets, 'programs/linked/key', 'programs/servers']) {
        await mkdir(dirname(`${files}/${name}`), { recursive: true });
        await writeFile(`${files}/${name}`, `${name}\n`);
      }
      await symlink(`${files}/programs/linked`, `${files}/link`);
      const hidden = ['programs/server', 'programs/a token', 'link', 'programs/later'];
      privatePaths = () => hidden.map((name) => `${files}/${name}`);
      const id = await start(
        `until ls ${files}/programs | grep -q go; do sleep 0.05; done
        grep -rh . ${files} /etc/shadow; ls -A /var/lib; node -p 6*7`,
      );
      await mkdir(`${files}/programs/later`);
      await writeFile(`${files}/programs/later/key`, 'created while the container runs\n');
      await writeFile(`${files}/programs/go`, '');
      while ((await runtime.containerStatus(id)).state !== 'Exited') await platform.clock.sleep(20);
      expect(await logOf(runtime, id, { follow: false, timestamps: false })).toBe('programs/servers\n42\n');
    });

    it('starts no container of the image "host" if the private paths are unknown', async () => {
      privatePaths = () => {
        throw new RuntimeError('StartFailed', 'a record is corrupt');
      };
      onTestFinished(() => void (privatePaths = () => []));
      await expect(start('true')).rejects.toThrow('a record is corrupt');
    });

    it('mounts volumes at paths that do not exist yet', async () => {
      await writeFile(join(directory, 'word'), 'ahoy\n');
      const mounts = [
        { hostPath: join(directory, 'word'), containerPath: '/some/where/word', readOnly: true },
        { hostPath: directory, containerPath: '/var/run/all', readOnly: false },
        { hostPath: join(directory, 'word'), containerPath: '/run/all/with in/word', readOnly: true },
      ];
      const { log } = await run(
        'cat /some/where/word /run/all/word "/run/all/with in/word"; echo no 2>/dev/null >/some/where/word || echo ro; echo x >/var/run/all/x',
        { mounts },
      );
      expect(log).toBe('ahoy\nahoy\nahoy\nro\n');
      expect(await readFile(join(directory, 'x'), 'utf8')).toBe('x\n');
    });

    if (level === 'user-namespaces')
      it('opens no device in a volume, and rejects a volume that was replaced', async () => {
        const hostPath = await mkdtemp(`${directory}/devices-`);
        execFileSync('mknod', ['-m', '666', `${hostPath}/null`, 'c', '1', '3']);
        const { dev, ino } = await stat(hostPath);
        const mount = { hostPath, containerPath: '/volume', readOnly: true, identity: `${dev}:${ino}` };
        const config = { mounts: [mount], security: { addCapabilities: ['MKNOD'] } };
        expect((await run('cat /dev/null /volume/null', config)).log).toBe(
          'cat: /volume/null: Permission denied\n',
        );
        await expect(start('', { mounts: [{ ...mount, identity: '0:0' }] })).rejects.toThrow('was replaced');
      });

    it('drops privileges', async () => {
      const security = { noNewPrivileges: true, readOnlyRoot: true, dropCapabilities: ['ALL'] };
      const { log } = await run(
        'grep -E "CapEff|CapBnd|NoNewPrivs" /proc/self/status; echo 2>/dev/null >/x || echo ro',
        {
          security,
        },
      );
      expect(log.replaceAll(/[\t ]+/g, ' ')).toBe(
        'CapEff: 0000000000000000\nCapBnd: 0000000000000000\nNoNewPrivs: 1\nro\n',
      );
    });

    it.each([true, false])(
      'applies the default seccomp profile (no-new-privileges: %s)',
      async (noNewPrivileges) => {
        const security = { seccompProfile: 'RuntimeDefault', noNewPrivileges };
        const inspectScript =
          'grep Seccomp: /proc/self/status; echo "$PERL5OPT$HOME"; unshare -U true 2>&1 || echo refused';
        const environment = { PERL5OPT: '-MNone', LC_ALL: 'xx_XX', HOME: '/tmp' };
        const seen = /^Seccomp:\t2\n-MNone\/tmp\nunshare: .*not permitted\nrefused\n$/;
        expect((await run(inspectScript, { security, environment })).log).toMatch(seen);
        const id = await start('trap exit TERM; while :; do sleep 0.1; done', { security, environment });
        let output = '';
        const exec = async (command: readonly [string, ...string[]]) => {
          const child = await runtime.exec(id, {
            command,
            terminal: false,
            output: (_stream, bytes) => void (output += Buffer.from(bytes).toString()),
            interactive: { drained() {} },
          });
          return await child.exited;
        };
        await exec(['sh', '-c', inspectScript]);
        expect(output).toMatch(seen);
        await expect(exec(['no-such-program'])).rejects.toThrow('cannot start no-such-program');
        await runtime.stopContainer(id, 5000);
      },
    );

    it('applies a Localhost seccomp profile', async () => {
      const names = ['mkdir', 'mkdirat'];
      const syscalls = [{ names, action: 'SCMP_ACT_ERRNO', errnoRet: 28 }];
      const profile = { defaultAction: 'SCMP_ACT_ALLOW', syscalls };
      await writeFile(join(directory, 'no-folders.json'), JSON.stringify(profile));
      const security = { seccompProfile: 'Localhost/no-folders.json', noNewPrivileges: true };
      const { log } = await run('mkdir /tmp/x 2>&1', { security });
      expect(log).toContain('No space left on device');
      await expect(run('', { security: { seccompProfile: 'Localhost/none.json' } })).rejects.toThrow(
        `seccomp profile ${directory}/none.json not found`,
      );
    });

    it('runs a container as the requested user, or rejects it', async () => {
      const security = { user: 1234, group: 99, supplementalGroups: [7, 8] };
      const container = run('id -u; id -G', { security });
      if (level !== 'user-namespaces') expect((await container).log).toBe('1234\n99 7 8\n');
      else
        await expect(container).rejects.toThrow(
          'this node does not support users and groups other than root',
        );
    });

    it('names the program that it cannot start', async () => {
      await expect(start('', { command: ['no-such-program'] })).rejects.toThrow(
        level === 'oci'
          ? /no-such-program.* not found in \$PATH/
          : 'cannot start no-such-program: no such program on PATH',
      );
    });

    it('runs exec with the container’s environment and privileges', async () => {
      const id = await start('trap "exit 5" TERM; echo up; while :; do sleep 0.1; done', {
        environment: { WORD: 'a b', LD_DEBUG_OUTPUT: '/none' },
        security: { dropCapabilities: ['ALL'] },
      });
      let output = '';
      const child = await runtime.exec(id, {
        command: ['sh', '-c', 'cat; echo "$WORD $LD_DEBUG_OUTPUT"; hostname; grep CapEff /proc/self/status'],
        terminal: false,
        output: (_stream, bytes) => void (output += Buffer.from(bytes).toString()),
        interactive: { drained() {} },
      });
      child.pipes!.write(Buffer.from('in\n'));
      child.pipes!.end();
      expect(await child.exited).toEqual({ exitCode: 0 });
      expect(output).toBe('in\na b /none\nweb-0\nCapEff:\t0000000000000000\n');
      const [stats] = await runtime.containerStats();
      expect(stats).toMatchObject({ containerId: id });
      expect(stats!.workingSetBytes).toBeGreaterThan(0);
      await runtime.stopContainer(id, 5000);
      expect(await runtime.containerStatus(id)).toMatchObject({ exitCode: 5, reason: 'Error' });
    });

    /** Runs a script in a running container and returns its output. */
    async function execScript(id: string, script: string, terminal = false): Promise<string> {
      let text = '';
      const output = (_stream: unknown, bytes: Uint8Array) => void (text += Buffer.from(bytes).toString());
      const child = await runtime.exec(id, {
        command: ['/bin/sh', '-c', script],
        terminal,
        output,
        interactive: { drained() {} },
      });
      await child.exited;
      return text.trim();
    }

    it('mounts a volume inside another, in whichever order they are listed', async () => {
      const [inner, outer] = [await mkdtemp(`${directory}/in-`), await mkdtemp(`${directory}/out-`)];
      await writeFile(`${inner}/word`, 'ahoy\n');
      const mounts = [
        { hostPath: inner, containerPath: '/tmp/a/b', readOnly: false },
        { hostPath: outer, containerPath: '/tmp/a', readOnly: false },
      ];
      expect((await run('cat /tmp/a/b/word', { mounts })).log).toBe('ahoy\n');
    });

    it('keeps variables out of the host’s process list, whatever their name’s prefix', async () => {
      const environment = { LANGCHAIN_KEY: 'hush', SHELLY_KEY: 'hush', BASHO_KEY: 'hush' };
      const id = await start('/bin/sleep 60', { environment });
      const spawn = vi.spyOn(platform.processes, 'spawn');
      expect(await execScript(id, 'echo $LANGCHAIN_KEY')).toBe('hush');
      const args = spawn.mock.calls.flatMap(([{ command }]) => command);
      spawn.mockRestore();
      expect(args.join(' ')).toContain(level === 'oci' ? '--process' : 'nsenter');
      expect(args.join(' ')).not.toContain('hush');
      await runtime.stopContainer(id, 0);
    });

    it('does not let a container’s variables choose what runs on the host', async () => {
      const id = await start('/bin/sleep 60', { environment: { SHELL: '/bin/echo' } });
      expect(await execScript(id, 'echo $SHELL', true)).toBe('/bin/echo');
      await runtime.stopContainer(id, 0);
    });

    if (level !== 'user-namespaces')
      it('loads no library named by the container while it has host privileges', async () => {
        const id = await start('sleep 60');
        await execScript(id, 'echo /own.so >/etc/ld.so.preload');
        expect(
          (await execScript(id, ':')).match(/own\.so/g),
          'only the container’s own shell tries to load it',
        ).toHaveLength(1);
        await runtime.stopContainer(id, 0);
      });

    it('does not evaluate a capability name as shell code', async () => {
      const { log } = await run('true', { security: { addCapabilities: ['$(echo $((6*7)) >&2)'] } });
      expect(log).not.toContain('42');
    });

    it('rejects mounts over its tools, and NUL characters, which a shell would drop', async () => {
      const mounts = [{ hostPath: '/tmp', containerPath: '/mnt/../.drydock', readOnly: true }];
      await expect(start('true', { mounts })).rejects.toThrow('a mount at /mnt/../.drydock');
      await expect(start('tr\0ue')).rejects.toThrow('contains a NUL character');
    });

    it('rejects exec with a RuntimeError while a container is exiting', async () => {
      const id = await start('sleep 0.2');
      const attempts: Promise<unknown>[] = [];
      while ((await runtime.containerStatus(id)).state === 'Running') {
        attempts.push(execScript(id, '\0').catch((error: Error) => error.name));
        await new Promise((resume) => setTimeout(resume, 1));
      }
      expect(new Set(await Promise.all(attempts))).toEqual(new Set(['RuntimeError']));
    });

    if (level !== 'user-namespaces')
      it('reports OOMKilled for a container that exceeds its memory limit', async () => {
        const resources = { memoryLimitBytes: 32 << 20, cpuShares: 512, cpuQuotaMicros: 50_000 };
        const { exitCode, reason } = await run('word=a; while :; do word=$word$word; done', { resources });
        expect({ exitCode, reason }).toEqual({ exitCode: 137, reason: 'OOMKilled' });
      });
  });
