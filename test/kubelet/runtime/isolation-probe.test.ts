import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import { loadDefaultProfile } from '../../../src/kubelet/runtime/apparmor.ts';
import { Cgroups } from '../../../src/kubelet/runtime/isolation/cgroups.ts';
import {
  chooseIsolation,
  isolationForStopping,
} from '../../../src/kubelet/runtime/isolation/choose-isolation.ts';
import { OciDriver } from '../../../src/kubelet/runtime/oci/oci-driver.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { requires } from '../../requirements.ts';
import { silent } from '../worlds.ts';
import { openEmbedded } from './embedded.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'drydock-probe-'));
  await mkdir(`${directory}/bin`);
});
afterEach(() => rm(directory, { recursive: true, force: true }));

/** Returns a platform on which some files of the kernel have other content, or are missing. */
async function platformWith(contents: Record<string, string | undefined>) {
  const platform = createOsPlatform({ hostname: 'local', logger: silent });
  const replacement = (path: string) => join(directory, path.replaceAll('/', '_'));
  for (const [path, text] of Object.entries(contents))
    if (text !== undefined) await writeFile(replacement(path), text);
  const open = platform.disk.open.bind(platform.disk);
  vi.spyOn(platform.disk, 'open').mockImplementation((path, ...rest) =>
    open(path in contents ? replacement(path) : path, ...rest),
  );
  return platform;
}

/** Chooses the isolation on a host where a program fails whenever a shell condition holds. */
async function chooseWithBroken(program: string, condition: string, contents: Record<string, string> = {}) {
  const real = execFileSync('sh', ['-c', `command -v ${program}`], { encoding: 'utf8' }).trim();
  const platform = await platformWith(contents);
  const toolPath = `${directory}/bin:${process.env['PATH']}`;
  for (const name of ['runc', 'crun'])
    await writeFile(`${directory}/bin/${name}`, '#!/bin/sh\nexit 1\n', { mode: 0o755 });
  const spawn = platform.processes.spawn.bind(platform.processes);
  // The wrapper is installed after the first script, which copies the real programs for use in containers.
  vi.spyOn(platform.processes, 'spawn').mockImplementationOnce(async (spec) => {
    const child = await spawn(spec);
    await child.exited;
    const wrapper = `#!/bin/sh\nif ${condition}; then echo "${program} is broken" >&2; exit 1; fi\nexec ${real} "$@"\n`;
    await writeFile(`${directory}/bin/${program}`, wrapper, { mode: 0o755 });
    return child;
  });
  return await chooseIsolation(platform, { directory: `${directory}/base`, toolPath });
}

describe('the isolation probe', requires('namespaces'), () => {
  it.each([
    ['exec', 'nsenter', 'echo "$1" | grep -q target'],
    ['layers', 'mount', 'grep -qsE "lowerdir=[0-9:]{256}" ../fstab'],
    ['limits', 'mkdir', 'echo "$*" | grep -q /sys/fs/cgroup'],
  ])('keeps the level and names the cause if only %s fail', async (feature, program, condition) => {
    const { isolation, problems } = await chooseWithBroken(program, condition);
    expect(isolation.level).toBe('namespaces');
    expect(problems).toEqual({ [feature]: expect.stringContaining(`${program} is broken`) });
    expect(isolation.unenforced).toEqual(feature === 'limits' ? ['resources'] : []);
  });
});

it('names the AppArmor setting that forbids user namespaces', async () => {
  const { isolation, rejections: refusals } = await chooseWithBroken('unshare', 'true', {
    '/proc/sys/kernel/apparmor_restrict_unprivileged_userns': '1\n',
  });
  expect(isolation.level).toBe('process');
  expect(refusals[2]).toContain(
    'echo kernel.apparmor_restrict_unprivileged_userns=0 | sudo tee -a /etc/sysctl.d/',
  );
});

it.each([
  ['has', 'features', /^abi <abi\/3\.0>,\nprofile drydock-default /],
  ['lacks', undefined, /^profile drydock-default /],
])('loads the default AppArmor profile on a host that %s the ABI 3.0', async (_verb, abi, expected) => {
  const platform = await platformWith({
    '/sys/module/apparmor/parameters/enabled': 'Y\n',
    '/etc/apparmor.d/abi/3.0': abi,
  });
  const parser = `${directory}/bin/apparmor_parser`;
  await writeFile(parser, '#!/bin/sh\ncat >"$0.input"\n', { mode: 0o755 });
  vi.spyOn(platform.disk, 'exists').mockResolvedValue(true);
  const load = () => loadDefaultProfile(platform, `${directory}/bin:${process.env['PATH']}`);
  expect(await load()).toEqual({ isLoaded: true });
  expect(readFileSync(`${parser}.input`, 'utf8')).toMatch(expected);
  await writeFile(parser, '#!/bin/sh\necho broken >&2; exit 1\n');
  expect(await load()).toEqual({ isLoaded: false, problem: expect.stringContaining('broken') });
});

it.each([
  ['other (enforce)\ndrydock-default (enforce)\n', ''],
  ['drydock-default-2 (enforce)\n', 'loaded\n'],
])('loads the AppArmor profile before a start or exec only if %j lacks it', async (profiles, load) => {
  const platform = await platformWith({ '/sys/kernel/security/apparmor/profiles': profiles });
  const parser = `${directory}/bin/apparmor_parser`;
  await writeFile(parser, '#!/bin/sh\ncat >/dev/null; echo loaded >>"$0.log"\n', { mode: 0o755 });
  await writeFile(`${parser}.log`, '');
  const toolPath = `${directory}/bin:${process.env['PATH']}`;
  const driver = new OciDriver(platform, { toolPath, programs: [{}], features: { appArmor: true } });
  vi.spyOn(driver, 'firstProcess').mockResolvedValue(1);
  // The calls fail after the check, because they describe no real container.
  const spec = { volumes: [], command: [], environment: {} };
  await Promise.allSettled([1, 2].map(() => driver.prepare(spec, { pod: {}, config: {} })));
  await Promise.allSettled([driver.exec({})]);
  expect(readFileSync(`${parser}.log`, 'utf8')).toBe(load.repeat(2));
});

describe('the isolation for stopping', requires('namespaces'), () => {
  it.each([undefined, 'namespaces', 'process'] as const)(
    'stops a container gracefully and frees its pod, if the requested level was %s',
    async (level) => {
      const world = { platform: await platformWith({}), directory, programPath: process.env['PATH']! };
      const request = { directory: `${directory}/base`, toolPath: world.programPath };
      const { isolation } = await chooseIsolation(world.platform, { ...request, level });
      const agent = await openEmbedded(world, undefined, isolation);
      const uid = randomUUID();
      const pod = await agent.runPodSandbox({ namespace: 'default', name: 'web', uid });
      const ready = `${directory}/pods/${pod}/work/ready`;
      const command = [
        'sh',
        '-c',
        `trap 'exit 7' TERM; : >${ready}; for i in $(seq 900); do sleep 0.1; done`,
      ];
      const id = await agent.createContainer(pod, {
        name: 'main',
        attempt: 0,
        image: 'host',
        command,
        environment: {},
      });
      await agent.startContainer(id);
      await expect.poll(() => existsSync(ready), { timeout: 30_000 }).toBe(true);
      await agent.shutdown();

      const stopping = await isolationForStopping(world.platform, request);
      const runtime = await openEmbedded(world, undefined, stopping.isolation);
      await runtime.stopContainer(id, 30_000);
      await runtime.stopPodSandbox(pod);
      await runtime.shutdown();
      expect(await runtime.containerStatus(id)).toMatchObject({ state: 'Exited', exitCode: 7 });
      expect(readFileSync('/proc/self/mountinfo', 'utf8')).not.toContain(uid);
      const cgroups = (await Cgroups.detect(world.platform))!.directories(`/kubepods/pod${uid}`);
      expect(cgroups.filter((path) => existsSync(path))).toEqual([]);
    },
  );
});

describe('cgroup v2', () => {
  const resources = { cpuShares: 1024, memoryLimitBytes: 4096 };
  const detect = async (controllers: string) =>
    (await Cgroups.detect(await platformWith({ '/sys/fs/cgroup/cgroup.controllers': `${controllers}\n` })))!;

  it('enables each available controller separately, and skips the limits of a missing one', async () => {
    const cgroups = await detect('cpuset cpu io pids');
    expect(cgroups.missingControllers).toEqual(['memory']);
    expect(cgroups.delegation('/a/b').map(({ file, value }) => `${file} ${value}`)).toEqual([
      '/sys/fs/cgroup/cgroup.subtree_control +cpu',
      '/sys/fs/cgroup/cgroup.subtree_control +pids',
      '/sys/fs/cgroup/cgroup.subtree_control +io',
      '/sys/fs/cgroup/a/cgroup.subtree_control +cpu',
      '/sys/fs/cgroup/a/cgroup.subtree_control +pids',
      '/sys/fs/cgroup/a/cgroup.subtree_control +io',
    ]);
    expect(cgroups.limits('/a/b', resources)).toEqual([
      { file: '/sys/fs/cgroup/a/b/cpu.weight', value: '39' },
    ]);
  });

  it('gives a container no swap', async () => {
    expect((await detect('cpu memory pids')).limits('/a', resources)).toContainEqual({
      file: '/sys/fs/cgroup/a/memory.swap.max',
      value: '0',
      isOptional: true,
    });
  });
});
