import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { expect, it, onTestFinished, vi } from 'vitest';

import {
  findAbandonedMemory,
  memoryDirectoriesOf,
  openMemoryDirectory,
  findLogoutRisk,
} from '../../src/host/agent/memory-directory.ts';
import { osWorld } from '../kubelet/worlds.ts';

async function setUp() {
  const { platform, directory, close } = await osWorld();
  const [, shared] = memoryDirectoriesOf(directory);
  const getuid = vi.spyOn(process, 'getuid');
  onTestFinished(async () => {
    getuid.mockRestore();
    rmSync(shared, { recursive: true, force: true });
    await close();
  });
  const open = () => {
    // Root would mount a tmpfs instead. The later check of the owner gets the real ID.
    getuid.mockReturnValueOnce(1000);
    return openMemoryDirectory(platform, directory);
  };
  return { directory, shared, open };
}

it('keeps Secrets in a private directory in memory, and abandons those on disk', async () => {
  const { directory, shared, open } = await setUp();
  expect(await open()).toBe(shared);
  expect([dirname(shared), statSync(shared).mode & 0o777]).toEqual(['/dev/shm', 0o700]);
  expect(findAbandonedMemory(directory, shared)).toBeUndefined();
  mkdirSync(join(directory, 'memory'));
  expect(findAbandonedMemory(directory, shared)).toBe(join(directory, 'memory'));
});

it('rejects a link in place of the directory', async () => {
  const { directory, shared, open } = await setUp();
  symlinkSync(directory, shared);
  await expect(open()).rejects.toThrow('is a link or belongs to another user');
});

const nobody = 65_534;
const name = execFileSync('id', ['-nu', String(nobody)], { encoding: 'utf8' }).trim();
const logind = 'run/systemd/seats/seat0';
const service = '/system.slice/agent.service';

it.each([
  ['in a system service', nobody, service, [logind], false],
  ["in another user's session", nobody, '/user.slice/user-1000.slice/session-1.scope', [logind], false],
  ['in a session', nobody, `/user.slice/user-${nobody}.slice/session-1.scope`, [logind], true],
  ['of a user who lingers', nobody, service, [logind, `var/lib/systemd/linger/${name}`], true],
  ['of a system user', 1, service, [logind], true],
  ['without logind', nobody, service, [], true],
])('checks whether a logout can erase the volumes of an agent %s', async (_, uid, cgroup, files, isSafe) => {
  const { directory } = await setUp();
  for (const file of ['proc/self/cgroup', ...files]) {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), `0::${cgroup}\n`);
  }
  const risk = findLogoutRisk(uid, directory);
  if (isSafe) expect(risk).toBeUndefined();
  else expect(risk).toContain(`loginctl enable-linger ${name}`);
});
