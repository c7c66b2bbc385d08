/** Fails each write of a migration in turn, with all later ones, as a crash does. The next start must finish it. */
import { execFileSync } from 'node:child_process';
import fs, { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';

import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { decode } from '../../src/etcd/storage/codec.ts';
import { DurableLog } from '../../src/etcd/storage/durable-log.ts';
import { readAgentConfig } from '../../src/host/agent/open-agent.ts';
import { migrateDirectory, withVersion } from '../../src/host/files/directory-format.ts';
import { LmdbBackends } from '../../src/host/store/lmdb/lmdb-backend.ts';
import { loadOrPlan, readSavedPlan, savePlan } from '../../src/host/supervisor/cluster-files.ts';
import { usualVersions } from '../../src/migrations/store-directory.ts';
import { DiskError } from '../../src/platform/errors.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { Wal } from '../../src/wal/wal.ts';
import { requires } from '../requirements.ts';
import { releaseCommits } from '../tools.ts';
import { fixtureOf, paths } from './fixture-host.ts';
import { readServerConfig } from '../../src/host/server/server-config.ts';

/** Is called before each write, and throws once the crash has happened. */
type Write = () => void;

/**
 * Runs `migrate` on copies of a directory of the first release, whose data needs every conversion. After each crash,
 * `read` must return what it did before, and a second run must store what an uninterrupted one does.
 */
async function crashAtEachWrite(
  path: string,
  migrate: (directory: string, write: Write) => unknown,
  read: (directory: string) => unknown,
  readStored: (directory: string) => unknown,
) {
  const root = mkdtempSync(join(tmpdir(), 'drydock-migration-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const member = path.replace('/var/', '');
  const skipped = ['pods', 'isolation/*/*'].map((name) => `--exclude=${name}`);
  execFileSync('tar', ['-xf', fixtureOf(releaseCommits[0]), '-C', root, ...skipped, member]);
  const directory = join(root, 'copy');
  const reset = () => {
    rmSync(directory, { recursive: true, force: true });
    cpSync(join(root, member), directory, { recursive: true, verbatimSymlinks: true });
  };
  reset();
  const [content, before] = [await read(directory), await readStored(directory)];
  reset();
  let writes = 0;
  await migrate(directory, () => void writes++);
  const after = await readStored(directory);
  expect(after).not.toEqual(before);
  expect(writes).toBeGreaterThan(3);
  for (let failing = 0; failing < writes; failing++) {
    reset();
    let count = 0;
    const write = () => {
      if (count++ >= failing) throw new DiskError('EIO', directory, 'injected failure');
    };
    await (async () => migrate(directory, write))().catch((error) => {
      if (!inspect(error).includes('injected failure')) throw error;
    });
    expect(count).toBeGreaterThan(failing);
    expect(await read(directory), `after write ${failing}`).toEqual(content);
    await migrate(directory, () => {});
    expect(await readStored(directory), `after write ${failing}`).toEqual(after);
    expect(await read(directory), `after write ${failing}`).toEqual(content);
  }
  return after;
}

/** Runs synchronous code, so no other test sees the replaced functions. A failed write of a file leaves half of it. */
function withFailingFiles(write: Write, work: () => void): void {
  const spies = (['writeFileSync', 'chmodSync', 'fsyncSync', 'renameSync'] as const).map((name) => {
    const original = fs[name];
    return vi.spyOn(fs, name).mockImplementation((...args) => {
      try {
        write();
      } catch (error) {
        if (name === 'writeFileSync') original(args[0], args[1].slice(0, args[1].length / 2));
        throw Object.assign(new Error(error.message), { code: 'EIO', errno: -5, syscall: name });
      }
      return original(...args);
    });
  });
  syncBuiltinESMExports();
  try {
    work();
  } finally {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  }
}

/** Returns a disk, or a file of it, whose changes call `write` first. */
function failingDisk<T extends object>(target: T, write: Write): T {
  const changes = new Set(['rename', 'remove', 'syncDirectory', 'write', 'truncate', 'sync']);
  return new Proxy(target, {
    get: (_, name: string) =>
      typeof target[name] !== 'function'
        ? target[name]
        : async (...args) => {
            if (changes.has(name) || args[1] === 'create') write();
            const result = await target[name](...args);
            if (name !== 'open') return result;
            // A crash leaves the file open.
            onTestFinished(() => result.close());
            return failingDisk(result, write);
          },
  });
}

const readJson = (name: string) => (directory: string) =>
  JSON.parse(readFileSync(join(directory, name), 'utf8'));

describe('an interrupted migration loses nothing, and runs again', requires('compressors'), () => {
  it.each([
    ['server', readServerConfig, { mode: 'multi-host' }],
    ['agent', readAgentConfig, { registration: 'claimed', isolation: { runtime: 'process' } }],
  ] as const)('for the %s directory', async (role, readConfig, added) => {
    const stored = await crashAtEachWrite(
      paths[role],
      (directory, write) => withFailingFiles(write, () => migrateDirectory(role, directory)),
      (directory) => withVersion(role, readConfig(directory)),
      readJson(`${role}.json`),
    );
    expect(stored).toMatchObject(withVersion(role, added));
  });

  it('for a local cluster', async () => {
    const flags = { servers: '1', agents: '1', basePort: '16440', loopbackBlock: '96' };
    const stored = await crashAtEachWrite(
      paths.localCluster,
      (directory, write) => withFailingFiles(write, () => savePlan(directory, loadOrPlan(directory, flags))),
      readSavedPlan,
      (directory) =>
        ['cluster.json', 'server-1/server.json', 'agent-1/agent.json'].map((name) =>
          readJson(name)(directory),
        ),
    );
    expect(stored).toMatchObject([
      { version: 3, agents: 1 },
      withVersion('server', {}),
      withVersion('agent', {}),
    ]);
  });

  it("for a store's log", async () => {
    const platform = createOsPlatform({ hostname: 'test' });
    // The log's delayed sync would be a further write, but only in a run that is slow enough.
    const timers = vi.spyOn(platform.clock, 'setTimer').mockReturnValue({ cancel() {} });
    onTestFinished(() => timers.mockRestore());
    async function withLog(directory: string, disk, use) {
      const identity = await DurableLog.readIdentity(platform, directory);
      const options = { directory, identity, segmentBytes: 1 << 20, initialMembers: [] };
      const { log, backend } = await DurableLog.open({ ...platform, disk }, new LmdbBackends(), options);
      try {
        return await use(log, identity);
      } finally {
        await backend.close();
        await log.close();
      }
    }
    const stored = await crashAtEachWrite(
      paths.store,
      (directory, write) =>
        withLog(directory, failingDisk(platform.disk, write), (log) =>
          log.append([], log.storage.initialState().hardState, true),
        ),
      (directory) =>
        withLog(directory, platform.disk, (log, identity) => ({
          identity,
          entries: log
            .entries()
            .map(({ index, term, data }) => [index, term, Buffer.from(data).toString('hex')]),
          ...log.storage.initialState(),
        })),
      async (directory) => decode(await Wal.readMetadata(platform.disk, join(directory, 'wal'))),
    );
    expect(stored).toMatchObject({ format: usualVersions.log });
  });
});
