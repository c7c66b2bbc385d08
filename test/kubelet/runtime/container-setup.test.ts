/**
 * To test with the Rust coreutils, put a directory with their programs first on the PATH, and run
 * `test/kubelet/runtime/`.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { copyFile, mkdir, mkdtemp, open, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';

import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { chooseIsolation } from '../../../src/kubelet/runtime/isolation/choose-isolation.ts';
import type { IsolationChoice } from '../../../src/kubelet/runtime/isolation/choose-isolation.ts';
import { prepareBase } from '../../../src/kubelet/runtime/isolation/isolation-base.ts';
import type { ContainerPlan } from '../../../src/kubelet/runtime/isolation/isolation.ts';
import type { ContainerConfig, PodSandboxConfig, Runtime } from '../../../src/kubelet/runtime/runtime.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { requires } from '../../requirements.ts';
import { silent } from '../worlds.ts';
import { openEmbedded } from './embedded.ts';
import { execOutput } from './exec-output.ts';
import { logOf } from './runtime.compliance.ts';

const busybox = '/bin/busybox';

const platform = createOsPlatform({ hostname: 'local', logger: silent });
const toolPath = process.env['PATH'] ?? '';

for (const level of ['oci', 'namespaces'] as const)
  describe(`the setup of a container: ${level}`, requires(level, 'busybox'), () => defineTests(level));

function defineTests(level: 'oci' | 'namespaces') {
  let directory: string;
  /** The first directory on the PATH of the host's tools. */
  let overridingTools: string;
  let choice: IsolationChoice;
  let runtime: Runtime;
  let baseLayer: string;
  /** Replaces parts of the next plan, so that tests can use directories as layers. */
  let overrides: Partial<ContainerPlan> = {};
  let count = 0;

  beforeAll(async () => {
    // The name has the separators of mount options, of fstab and of the shell, and it is long.
    directory = await mkdtemp(join(tmpdir(), `drydock-a,b:c "d' $e\\${'x'.repeat(200)}-`));
    overridingTools = await mkdtemp(join(tmpdir(), 'drydock-tools-'));
    choice = await chooseIsolation(platform, {
      directory: `${directory}/base`,
      toolPath: `${overridingTools}:${toolPath}`,
      level,
    });
    const { isolation } = choice;
    const prepare = isolation.prepare.bind(isolation);
    isolation.prepare = (plan) =>
      prepare({ ...plan, layers: [baseLayer], workingDirectory: '/', ...overrides });
    runtime = await openEmbedded({ platform, directory, programPath: '/bin' }, 1 << 20, isolation);
    const applets = 'cat grep ls mkdir mknod mount sh sleep stat'.split(' ');
    baseLayer = await tree({}, Object.fromEntries(applets.map((name) => [`bin/${name}`, 'busybox'])));
    await copyFile(busybox, `${baseLayer}/bin/busybox`);
  });

  afterEach(async () => {
    for (const { id } of await runtime.listPodSandbox()) await runtime.removePodSandbox(id);
  });

  afterAll(async () => {
    await runtime?.shutdown();
    for (const each of [directory, overridingTools]) await rm(each, { recursive: true, force: true });
  });

  async function tree(files: Record<string, string> = {}, links: Record<string, string> = {}) {
    const root = join(directory, `tree-${count++}`);
    await mkdir(root);
    for (const path of Object.keys({ ...files, ...links })) {
      await mkdir(dirname(join(root, path)), { recursive: true });
      await (path in files
        ? writeFile(join(root, path), files[path]!)
        : symlink(links[path]!, join(root, path)));
    }
    return root;
  }

  function newPod(config: Partial<PodSandboxConfig> = {}): Promise<string> {
    return runtime.runPodSandbox({
      namespace: 'default',
      name: 'web',
      uid: `s${process.pid}-${count++}`,
      ...config,
    });
  }

  type Options = Partial<ContainerConfig> & { pod?: string; plan?: Partial<ContainerPlan> };

  async function start(script: string, { pod, plan = {}, ...config }: Options = {}): Promise<string> {
    overrides = plan;
    const id = await runtime.createContainer(pod ?? (await newPod()), {
      name: 'main',
      attempt: count++,
      image: 'host',
      command: ['sh', '-c', script],
      environment: {},
      ...config,
    });
    await runtime.startContainer(id);
    return id;
  }

  async function run(script: string, options: Options = {}): Promise<string> {
    return await logOf(runtime, await start(script, options), { follow: true, timestamps: false });
  }

  async function exec(id: string, script: string): Promise<string> {
    const { stdout, stderr } = await execOutput(runtime, id, ['sh', '-c', script]);
    return stdout + stderr;
  }

  const volume = (hostPath: string, containerPath: string) => ({ hostPath, containerPath, readOnly: false });

  it('finds no problem in the probe', () => {
    expect(choice.problems).toEqual({});
  });

  it('mounts 127 layers in order, also if one occurs twice', async () => {
    const layers: string[] = [];
    for (let i = 0; i < 125; i++) layers.push(await tree({ top: `${i}\n`, [`all/${i}`]: '' }));
    const plan = { layers: [...layers, layers[0]!, baseLayer] };
    expect(await run('cat /top; set -- /all/*; echo $#', { plan })).toBe('0\n125\n');
  });

  it('mounts image volumes read-only', async () => {
    const layers = [
      await tree({ 'a b/top': 'new\n' }),
      await tree({ 'a b/top': 'old\n', 'a b/low': 'low\n' }),
    ];
    const imageMounts = [
      { containerPath: '/whole', layers: layers.slice(1), subPath: '' },
      { containerPath: '/part', layers, subPath: 'a b' },
      { containerPath: '/empty', layers: [], subPath: '' },
    ];
    const script = 'cat "/whole/a b/top" /part/top /part/low; ls /empty; mkdir /part/x 2>&1';
    expect(await run(script, { plan: { imageMounts } })).toMatch(
      /^old\nnew\nlow\n.*Read-only file system\n$/,
    );
  });

  it.each([false, true])(
    'lets a non-root user open its standard streams (terminal: %s)',
    async (terminal) => {
      const script = 'echo out >/dev/stdout; echo err >/dev/stderr';
      const id = await start(`${script}; exec sleep 600`, { terminal, security: { user: 101 } });
      await vi.waitFor(async () => {
        const log = await logOf(runtime, id, { follow: false, timestamps: false });
        expect(log.split(/\s+/).toSorted()).toEqual(['', 'err', 'out']);
      }, 30_000);
      // runc configures the terminal after the command has started. Earlier lines get a second carriage return.
      const result = await execOutput(runtime, id, ['sh', '-c', `sleep 0.5; ${script}; exit 3`], {
        terminal,
      });
      expect(result).toEqual(
        terminal
          ? { exitCode: 3, stdout: 'out\r\nerr\r\n', stderr: '' }
          : { exitCode: 3, stdout: 'out\n', stderr: 'err\n' },
      );
    },
  );

  it('relays all input and output of exec, and does not wait for its background processes', async () => {
    const id = await start('exec sleep 600', { security: { user: 101 } });
    const input = 'line\n'.repeat(200_000);
    const { stdout, ...rest } = await execOutput(runtime, id, ['cat', '/dev/stdin'], { input });
    expect({ ...rest, isSame: stdout === input }).toEqual({ exitCode: 0, stderr: '', isSame: true });
    expect(await exec(id, 'sleep 600 & echo done')).toBe('done\n');
    const killed = await execOutput(runtime, id, ['sh', '-c', 'kill -9 $$']);
    expect(killed).toEqual({ exitCode: 137, stdout: '', stderr: '' });
  });

  it('does not relay exec with cat, which locks its pipe in the Rust coreutils', async () => {
    const id = await start('exec sleep 600');
    await writeFile(`${overridingTools}/cat`, '#!/bin/sh\nexit 1\n', { mode: 0o755 });
    onTestFinished(() => rm(`${overridingTools}/cat`));
    const result = await execOutput(runtime, id, ['sh', '-c', 'cat; echo error >&2'], { input: 'input' });
    expect(result).toEqual({ exitCode: 0, stdout: 'input', stderr: 'error\n' });
  });

  it('copies no symbolic link with cp, which changes the mode of its target in the Rust coreutils', async () => {
    const strictCp = `#!/bin/sh
[ -z "$(find "$2" -type l)" ] || { echo cp was given a link; exit 1; }
PATH=\${PATH#*:} exec cp "$@"`;
    await writeFile(`${overridingTools}/cp`, strictCp, { mode: 0o755 });
    onTestFinished(() => rm(`${overridingTools}/cp`));
    const layer = await tree({ 'data/file': 'content' }, { 'data/link': 'file' });
    const plan = { layers: [layer, baseLayer], declaredVolumes: ['/data'] };
    expect(await run('cat /data/link >/dev/stdout', { plan })).toBe('content');
  });

  it('gives files the same modes whatever the umask of the agent', async () => {
    const before = process.umask(0o077);
    try {
      const script = 'umask; stat -c %a / /dev /dev/shm /etc/resolv.conf /etc/hosts /etc/hostname /a /a/b';
      const options = { security: { user: 101 }, plan: { workingDirectory: '/a/b' } };
      expect(await run(script, options)).toBe('0022\n755\n755\n1777\n644\n644\n644\n755\n755\n');
    } finally {
      process.umask(before);
    }
  });

  it.each([false, true])('applies file capabilities (no_new_privs: %s)', async (noNewPrivileges) => {
    const layer = await tree();
    await copyFile(busybox, `${layer}/grep`);
    // setxattr(2) of cap_net_bind_service=ep, because setcap may not be installed.
    const attribute = 'my ($name, $value) = ("security.capability", pack "L5", 0x2000001, 1 << 10)';
    const call = process.arch === 'x64' ? 188 : 5;
    execFileSync('perl', [
      '-e',
      `${attribute}; syscall(${call}, $ARGV[0], $name, $value, 20, 0) == 0 or die`,
      `${layer}/grep`,
    ]);
    const security = {
      user: 101,
      noNewPrivileges,
      dropCapabilities: ['ALL'],
      addCapabilities: ['NET_BIND_SERVICE'],
    };
    const id = await start('exec sleep 600', { security, plan: { layers: [layer, baseLayer] } });
    const direct = await execOutput(runtime, id, ['/grep', 'CapEff', '/proc/self/status']);
    expect(direct.stdout).toBe('CapEff:\t0000000000000400\n');
    expect(await exec(id, 'grep -cE "^Cap(Inh|Prm|Eff|Amb):.0*$" /proc/self/status')).toBe('4\n');
    const command = ['/grep', 'CapEff', '/proc/self/status'];
    expect(await run('', { command, security, plan: { layers: [layer, baseLayer] } })).toBe(direct.stdout);
  });

  it('shows changed limits inside the container', async () => {
    const id = await start('exec sleep 600', { resources: { cpuShares: 2, memoryLimitBytes: 64 << 20 } });
    const files = existsSync('/sys/fs/cgroup/cgroup.controllers')
      ? 'memory.max cpu.max'
      : 'memory/memory.limit_in_bytes cpu/cpu.cfs_quota_us';
    for (const memoryLimitBytes of [128 << 20, 32 << 20]) {
      await runtime.updateContainerResources(id, { memoryLimitBytes, cpuQuotaMicros: 90_000 });
      expect(await exec(id, `cd /sys/fs/cgroup; cat ${files}`)).toMatch(
        new RegExp(`^${memoryLimitBytes}\n90000\\b`),
      );
    }
  });

  it('shares IPC and /dev/shm within a pod only, and removes them with the pod', async () => {
    const hostValue = readFileSync('/proc/sys/kernel/shmmni', 'utf8');
    const uid = `shared-${process.pid}`;
    const pod = await newPod({ uid, sysctls: { 'kernel.shmmni': '1234' } });
    const script = 'cat /proc/sys/kernel/shmmni; ls /dev/shm /dev/mqueue | grep word';
    await run(': >/dev/shm/word-1; : >/dev/mqueue/word-2', { pod });
    expect(await run(script, { pod })).toBe('1234\nword-2\nword-1\n');
    expect(await run(script)).toBe('4096\n');
    expect(readFileSync('/proc/sys/kernel/shmmni', 'utf8')).toBe(hostValue);
    expect(readFileSync('/proc/self/mounts', 'utf8')).toContain(uid);
    await runtime.removePodSandbox(pod);
    expect(readFileSync('/proc/self/mounts', 'utf8')).not.toContain(uid);
  });

  it('gives one IPC namespace and /dev/shm to containers that start concurrently', async () => {
    const pod = await newPod();
    const script = 'stat -L -c %d:%i /proc/self/ns/ipc /dev/shm';
    const [first, ...others] = await Promise.all([1, 2, 3, 4].map(() => run(script, { pod })));
    expect(first).toMatch(/^(\d+:\d+\n){2}$/);
    expect(others).toEqual([first, first, first]);
  });

  it("unmounts a pod's /dev/shm when it stops", async () => {
    const uid = `stopped-${process.pid}`;
    const isMounted = () => readFileSync('/proc/mounts', 'utf8').includes(uid);
    const pod = await newPod({ uid });
    await run(':', { pod });
    expect(isMounted()).toBe(true);
    await runtime.stopPodSandbox(pod);
    expect(isMounted()).toBe(false);
  });

  it('rejects a sysctl that is not namespaced for the pod, or that has an invalid value', async () => {
    // The names do not exist, so that a broken check cannot change this host.
    for (const config of [
      { sysctls: { 'net.ipv4.none': '1' } },
      { sysctls: { 'vm.none': '1' } },
      { sysctls: { 'kernel.shm_none': '1' }, host: { ipc: true } },
    ]) {
      await expect(run('', { pod: await newPod(config) })).rejects.toThrow(
        'not in a network or IPC namespace',
      );
    }
    const pod = await newPod({ sysctls: { 'kernel.shmmni': '$(echo 5)' } });
    for (const _attempt of [1, 2]) {
      await expect(run('', { pod })).rejects.toThrow('cannot write $(echo 5) to /proc/sys/kernel/shmmni');
    }
  });

  it('propagates mounts in the requested directions only', async () => {
    const shared = await tree();
    const mount = (...args: string[]) => execFileSync('mount', args);
    mount('-t', 'tmpfs', '-o', 'private', 'test', shared);
    try {
      const mounts = [
        volume(shared, '/none'),
        { ...volume(shared, '/slave'), propagation: 'HostToContainer' as const },
        { ...volume(shared, '/both'), propagation: 'Bidirectional' as const },
      ];
      await expect(start('', { mounts })).rejects.toThrow('is not a shared mount');
      mount('--make-shared', shared);
      const addMount = async (name: string) => {
        await mkdir(`${shared}/${name}`);
        mount('-t', 'tmpfs', 'test', `${shared}/${name}`);
        await writeFile(`${shared}/${name}/file`, '');
      };
      await addMount('before');
      const both = await start('exec sleep 600', { mounts, security: { privileged: true } });
      const slave = await start('exec sleep 600', { mounts: mounts.slice(0, 2) });
      await addMount('after');
      await exec(
        both,
        'for v in none slave both; do mkdir /$v/$v; mount -t tmpfs test /$v/$v; : >/$v/$v/file; done',
      );
      expect(await exec(slave, 'echo /none/*/file /slave/*/file')).toBe(
        '/none/before/file /slave/after/file /slave/before/file /slave/both/file\n',
      );
      expect(await exec(both, 'echo /none/*/file /both/*/file')).toBe(
        '/none/before/file /none/none/file /both/after/file /both/before/file /both/both/file\n',
      );
      await runtime.stopContainer(both, 0);
      const onHost = readdirSync(shared).filter((name) => existsSync(`${shared}/${name}/file`));
      expect(onHost).toEqual(['after', 'before', 'both']);
    } finally {
      spawnSync('umount', ['-l', shared]);
    }
  });

  if (level === 'namespaces')
    it('lets volumes cover /dev and /sys', async () => {
      const mounts = [
        volume(await tree({ mine: '' }), '/dev'),
        { ...volume('/sys', '/sys'), readOnly: true },
      ];
      const id = await start('exec sleep 600', { mounts });
      expect(await exec(id, 'ls /dev; grep -c " /sys " /proc/self/mounts')).toBe('mine\n2\n');
    });

  it('opens no device of an image, of a volume or from mknod, unless it is privileged', async () => {
    const [layer, source] = [await tree(), await tree({ 'below/x': '', backing: 'marker\n'.padEnd(4096) })];
    const device = execFileSync('losetup', ['--find', '--show', `${source}/backing`], {
      encoding: 'utf8',
    }).trim();
    try {
      execFileSync('mount', ['-t', 'tmpfs', 'test', `${source}/below`]);
      const numbers = readFileSync(`/sys/block/${basename(device)}/dev`, 'utf8')
        .trim()
        .split(':');
      for (const parent of [layer, source, `${source}/below`])
        execFileSync('mknod', ['-m', '666', `${parent}/disk`, 'b', ...numbers]);
      const created = ['/new', '/dev/new', '/volume/new'];
      const paths = ['/disk', '/volume/disk', '/volume/below/disk', '/single', ...created];
      const script = `exec 2>/dev/null; for path in ${created.join(' ')} /dev/shm/new; do mknod $path b ${numbers.join(' ')}; done
  for path in ${paths.join(' ')} /image/disk /dev/shm/new; do
    [ -b $path ] || echo missing $path; read word <$path && echo $word $path
  done; true </dev/zero && echo standard`;
      const options = {
        mounts: [volume(source, '/volume'), volume(`${source}/disk`, '/single')],
        plan: {
          layers: [layer, baseLayer],
          imageMounts: [{ containerPath: '/image', layers: [layer], subPath: '' }],
        },
      };
      expect(await run(script, { ...options, security: { addCapabilities: ['MKNOD'] } })).toBe('standard\n');
      expect(await run(`${script}; ls ${device}`, { ...options, security: { privileged: true } })).toBe(
        `${paths.map((path) => `marker ${path}\n`).join('')}standard\n${device}\n`,
      );
    } finally {
      spawnSync('umount', ['-l', `${source}/below`]);
      execFileSync('losetup', ['--detach', device]);
    }
  });

  if (level === 'oci')
    it('reaps the orphans of a shared PID namespace with an unprivileged PID 1', async () => {
      const script = `pid=$(sleep 0.1 >/dev/null & echo $!); while [ -e /proc/$pid ]; do sleep 0.1; done
  grep -E '^(Uid|CapBnd)' /proc/1/status; ls /proc/1/root/`;
      const pod = await newPod({ sharesProcesses: true });
      expect(await run(script, { pod, security: { addCapabilities: ['SYS_PTRACE'] } })).toBe(
        `Uid:${'\t65535'.repeat(4)}\nCapBnd:\t0000000000000000\ndev\nproc\n`,
      );
    });

  /** Replaces a tool with another file until the test ends. */
  async function replaceTool(name: string, file: string): Promise<void> {
    const path = `${directory}/base/v2/tools/${name}`;
    await rename(path, `${path}.kept`);
    onTestFinished(() => rename(`${path}.kept`, path));
    await copyFile(file, path);
  }

  if (level === 'oci') {
    it('executes a tool under its own name, by which the Rust coreutils choose their function', async () => {
      // The kernel takes this name from the executed path.
      expect(await run('cat /proc/1/comm', { pod: await newPod({ sharesProcesses: true }) })).toBe('sleep\n');
    });

    it('reports the output of a pause container that exits', async () => {
      await replaceTool('sleep', '/etc/passwd');
      await expect(start('', { pod: await newPod({ sharesProcesses: true }) })).rejects.toThrow(
        /the pause container exited: .*sleep.*ELF/,
      );
    });
  }

  if (level === 'namespaces')
    it('runs exec in a container whose release had no named loaders', async () => {
      const id = await start('echo >/tmp/up; exec sleep 600');
      await exec(id, 'until [ -e /tmp/up ]; do sleep 0.1; done');
      await rm(`${directory}/base/v2/tools/loaders`, { recursive: true });
      await prepareBase(platform, `${directory}/base`, toolPath);
      expect(await exec(id, 'echo works')).toBe('works\n');
    });

  it('kills an exec process together with its children', async () => {
    const id = await start('exec sleep 600');
    const child = await runtime.exec(id, {
      command: ['sh', '-c', 'sleep 777; true'],
      terminal: false,
      output() {},
      interactive: { drained() {} },
    });
    const find = () => exec(id, 'grep -ls "7[7]7" /proc/[0-9]*/cmdline | grep -c .');
    await vi.waitFor(async () => expect(await find()).toBe('2\n'), 30_000);
    child.signal('SIGKILL');
    expect(await child.exited).toMatchObject({ exitCode: 137 });
    await vi.waitFor(async () => expect(await find()).toBe('0\n'), 30_000);
  });

  if (level === 'oci')
    it('abandons a start that hangs, and leaves no cgroup', async () => {
      const fifo = `${await tree()}/fifo`;
      execFileSync('mkfifo', [fifo]);
      const uid = `hanging-${process.pid}`;
      const pod = await newPod({ uid });
      const setTimer = vi.spyOn(platform.clock, 'setTimer');
      const outcome = start('', { pod, mounts: [volume(fifo, '/etc/passwd')] }).catch(String);
      // This returns once the runtime has opened the file, which it then reads forever.
      const writer = await open(fifo, 'w');
      setTimer.mock.calls.find(([millis]) => millis === 120_000)![1]();
      setTimer.mockRestore();
      expect(await outcome).toContain('did not start within 120 s');
      await runtime.removePodSandbox(pod);
      const cgroups = ['', ...readdirSync('/sys/fs/cgroup')].map(
        (name) => `/sys/fs/cgroup/${name}/kubepods/pod${uid}`,
      );
      expect(cgroups.filter(existsSync)).toEqual([]);
      await writer.close();
    });

  it('resolves the links of images and volumes inside the container', async () => {
    const outside = await tree({ passwd: 'web:x:1:1::/:\n' });
    const targets = [outside, `../../../../../..${outside}`, `/proc/self/root${outside}`];
    const links = Object.fromEntries(targets.map((target, i) => [`link${i}`, target]));
    const layer = await tree(
      { [`${outside.slice(1)}/passwd`]: 'web:x:77:78::/:\n' },
      {
        ...links,
        dev: outside,
        proc: outside,
        sys: outside,
        '.drydock': outside,
        'etc/passwd': `${outside}/passwd`,
      },
    );
    const source = await tree({ word: 'found\n' }, { link: outside });
    const mounts = [
      volume(source, '/volume'),
      ...[...Object.keys(links), 'volume/link'].flatMap((link, i) => [
        volume(source, `/${link}/directory${i}`),
        volume(`${source}/word`, `/${link}/file${i}`),
      ]),
    ];
    const plan = { layers: [layer, baseLayer], user: 'web', workingDirectory: '/link0/work' };
    const script = 'grep Uid /proc/self/status; cat /link0/directory*/word /link0/file*';
    expect(await run(script, { mounts, plan })).toBe(`Uid:\t77\t77\t77\t77\n${'found\n'.repeat(8)}`);
    expect(readdirSync(outside)).toEqual(['passwd']);
  });

  if (level === 'namespaces')
    it('rejects a link that puts a volume over the root or the tools', async () => {
      const source = await tree({ file: '' });
      for (const [target, hostPath] of [
        ['/', source],
        ['/proc', source],
        ['/.drydock', source],
        ['/.drydock/env', `${source}/file`],
      ] as const) {
        const plan = { layers: [await tree({}, { link: target }), baseLayer] };
        await expect(start('', { mounts: [volume(hostPath, '/link')], plan }), target).rejects.toThrow(
          /a symbolic link leads a volume to|mount: /,
        );
      }
    });

  it('passes special characters in names, paths, arguments and variables unchanged', async () => {
    const word = `-a,b:c=d 'e"\\n\n\t$(f) \${E0} \`g\` *#`;
    const source = await tree({
      [word]: 'found\n',
      'a=b': '#!/bin/sh\nprintf "%s|" "$1" "$WORD" "$(pwd)"; cat ./*\n',
    });
    execFileSync('chmod', ['+x', `${source}/a=b`]);
    const options = {
      environment: { WORD: word },
      mounts: [volume(`${source}/${word}`, `/${word}/${word}`), volume(source, '/volume')],
      plan: { workingDirectory: word },
    };
    const expected = `${word}|${word}|/${word}|found\n`;
    // With a filter and without no_new_privs, env is the last step instead of perl.
    for (const security of [{}, { seccompProfile: 'RuntimeDefault' }]) {
      expect(await run('', { ...options, security, command: ['/volume/a=b', word] })).toBe(expected);
      const id = await start('exec sleep 600', { ...options, security });
      expect((await execOutput(runtime, id, ['/volume/a=b', word])).stdout).toBe(expected);
    }
  });

  if (level === 'namespaces')
    it('rejects a user or group that the image does not define properly', async () => {
      const layers = [await tree({ 'etc/passwd': 'odd:x:--help:1::/:\nlast:x:5:6::/:' }), baseLayer];
      const runAs = (user: string) => run('grep Gid /proc/self/status', { plan: { layers, user } });
      await expect(runAs('$(id)')).rejects.toThrow('the image has no user $(id)');
      await expect(runAs('last:none')).rejects.toThrow('the image has no group none');
      await expect(runAs('odd')).rejects.toThrow('the image has an invalid id for user odd');
      expect(await runAs('last')).toBe('Gid:\t6\t6\t6\t6\n');
    });
}
