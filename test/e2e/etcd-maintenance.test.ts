import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { requires } from '../requirements.ts';
import { EtcdProcess, freePorts, type EtcdOptions } from './etcd-process.ts';
import {
  base64,
  call,
  etcdctl,
  etcdctlOk,
  gateway,
  fetchHashes,
  readAll,
  runDrydock,
  Writers,
  type CommandResult,
} from './etcd-tools.ts';

/**
 * Tests snapshots, the quota and the offline check on real `drydock etcd` processes, through etcdctl and the
 * CLI.
 */

const cleanups: (() => Promise<void> | void)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

async function startMember(options: Partial<EtcdOptions> = {}): Promise<EtcdProcess> {
  const member = await EtcdProcess.start({ flavour: 'drydock', ...options });
  cleanups.push(() => member.close());
  return member;
}

function createTempDirectory(): string {
  const path = mkdtempSync(join(tmpdir(), 'drydock-maintenance-'));
  cleanups.push(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

function restore(file: string, directory: string, ...flags: readonly string[]): Promise<CommandResult> {
  return runDrydock(['etcd', 'snapshot', 'restore', file, '--data-dir', directory, ...flags]);
}

/** Expects exit code 1 and an error message without a stack trace. */
function expectFailure({ code, output }: CommandResult, message: RegExp): void {
  expect(output).toMatch(message);
  expect(output).not.toMatch(/^ {4}at /m);
  expect(code, output).toBe(1);
}

describe('a snapshot that etcdctl saves', requires('etcdctl'), () => {
  it('is restored to one member and to three, with all keys, leases and users', async () => {
    const files = createTempDirectory();
    const backup = join(files, 'backup.db');
    const member = await startMember();
    for (let i = 0; i < 20; i++) await etcdctlOk(member, 'put', `k/${i % 7}`, `value ${i}`);
    await etcdctlOk(member, 'del', 'k/0');
    const lease = must(/lease (\w+) granted/.exec(await etcdctlOk(member, 'lease', 'grant', '1000'))?.[1]);
    await etcdctlOk(member, 'put', 'leased', 'x', `--lease=${lease}`);
    await etcdctlOk(member, 'user', 'add', 'reader:secret');
    const before = await etcdctlOk(member, 'get', '', '--prefix', '--write-out=json');
    // Save during concurrent writes: the snapshot must be consistent.
    const writers = new Writers([member]);
    await etcdctlOk(member, 'snapshot', 'save', backup);
    await writers.stop();
    const restored = before.replace(/"header":\{[^}]*\},/, '');

    const lone = join(files, 'lone');
    const one = await restore(backup, lone);
    expect(one.code, one.output).toBe(0);
    const ports = await freePorts();
    // The restore recorded the default address. The member publishes its real address when it starts.
    const alone = await startMember({ dataDirectory: lone, ports });
    expect(await etcdctlOk(alone, 'user', 'list')).toBe('reader\n');
    expect(await etcdctlOk(alone, 'lease', 'timetolive', lease, '--keys')).toContain('leased');
    for (const text of ['value 19', 'value 18']) {
      expect(await etcdctlOk(alone, 'get', 'k/', '--prefix')).toContain(text);
    }
    expect(await etcdctlOk(alone, 'get', 'k/0')).toBe('');
    const kept = await etcdctlOk(alone, 'get', 'k/', '--prefix', '--write-out=json');
    const keptKvs = (JSON.parse(kept) as { kvs: { key: string }[] }).kvs;
    const beforeKvs = (JSON.parse(`{${restored.slice(1)}`) as { kvs: { key: string }[] }).kvs;
    expect(keptKvs).toEqual(
      beforeKvs.filter(({ key }) => Buffer.from(key, 'base64').toString().startsWith('k/')),
    );
    await etcdctlOk(alone, 'put', 'after', 'the restore');

    const threePorts = await Promise.all(['a', 'b', 'c'].map(() => freePorts()));
    const initialCluster = threePorts.map(({ peer }, i) => `${'abc'[i]}=http://127.0.0.1:${peer}`).join(',');
    const members: EtcdProcess[] = [];
    for (const [i, own] of threePorts.entries()) {
      const name = must('abc'[i]);
      const dataDirectory = join(files, name);
      const result = await restore(
        backup,
        dataDirectory,
        '--name',
        name,
        '--initial-cluster',
        initialCluster,
      );
      expect(result.code, result.output).toBe(0);
      const options = { name, ports: own, dataDirectory, initialCluster };
      const process_ = await EtcdProcess.create({ flavour: 'drydock', ...options });
      cleanups.push(() => process_.close());
      members.push(process_);
    }
    await Promise.all(members.map((each) => each.start()));
    const [first, second] = [must(members[0]), must(members[1])];
    await etcdctlOk(first, 'put', 'k/new', 'written');
    expect(await etcdctlOk(second, 'get', 'k/new', '--print-value-only')).toBe('written\n');
    const hashes = await fetchHashes(members);
    expect(new Set(hashes.values()).size, JSON.stringify([...hashes])).toBe(1);
    expect([...(await readAll(first, 'k/')).keys()].length).toBe(keptKvs.length + 1);
  });

  it('is rejected if it is corrupt, truncated or not a snapshot, or if the target directory is not empty', async () => {
    const files = createTempDirectory();
    const backup = join(files, 'backup.db');
    const member = await startMember();
    await etcdctlOk(member, 'put', 'k', 'v');
    await etcdctlOk(member, 'snapshot', 'save', backup);
    const sound = readFileSync(backup);
    for (const [name, bytes] of [
      ['changed', Buffer.from(sound.map((byte, i) => (i === 100 ? byte ^ 1 : byte)))],
      ['cut', sound.subarray(0, sound.length - 100)],
      ['empty', Buffer.alloc(0)],
      ['text', Buffer.from('no snapshot at all')],
    ] as const) {
      const path = join(files, name);
      writeFileSync(path, bytes);
      expectFailure(await restore(path, join(files, 'new')), /^drydock: .* is corrupt or truncated /);
    }
    expectFailure(
      await restore(join(files, 'nowhere'), join(files, 'new')),
      /^drydock: failed to read .*nowhere/,
    );
    expect(existsSync(join(files, 'new'))).toBe(false);
    // With the hash check skipped, a file that no member wrote is still rejected.
    const foreign = join(files, 'foreign');
    writeFileSync(foreign, Buffer.alloc(512));
    const skipped = await restore(foreign, join(files, 'foreign-data'), '--skip-hash-check');
    expectFailure(skipped, /not a drydock snapshot/);
    // The target contains a member's data, or other files.
    expectFailure(
      await restore(backup, member.dataDirectory),
      /is not empty: specify a new or empty --data-dir/,
    );
    expectFailure(await restore(backup, files), /is not empty/);
    expect(await etcdctlOk(member, 'get', 'k', '--print-value-only')).toBe('v\n');
  });
});

describe('drydock etcd check', () => {
  it('passes a stopped member’s directory, rejects a running member’s, and detects corruption', async () => {
    const member = await startMember();
    for (let i = 0; i < 50; i++) {
      await gateway(member, '/v3/kv/put', { key: base64(`k${i}`), value: base64('x'.repeat(1000)) });
    }
    const check = (...args: readonly string[]): Promise<CommandResult> =>
      runDrydock(['etcd', 'check', member.dataDirectory, ...args]);
    expectFailure(await check(), /^drydock: data directory .* is in use by a running member: stop it first/);
    await member.stop('SIGKILL');

    const sound = await check();
    expect(sound.output).toMatch(/\nsound\n$/);
    expect(sound.code).toBe(0);
    const report = JSON.parse((await check('--json')).stdout) as {
      sound: boolean;
      backend: { keys: number };
    };
    expect(report).toMatchObject({ sound: true, backend: { keys: 50, revision: 51 } });

    const log = join(member.dataDirectory, 'wal');
    const segment = join(log, must(readdirSync(log).toSorted()[0]));
    const bytes = readFileSync(segment);
    const damaged = Buffer.from(bytes);
    damaged[20_000]! ^= 1;
    writeFileSync(segment, damaged);
    const report2 = await check();
    expect(report2.code, report2.output).toBe(1);
    expect(report2.output).toContain(`${segment} at byte`);
    expect(report2.output).toMatch(/^drydock: data directory .* is corrupt/m);
    await expect(member.start()).rejects.toThrow(/drydock: .* at byte .*--discard-damaged/);
    writeFileSync(segment, bytes);
    await member.start();
    expectFailure(
      await runDrydock(['etcd', 'check', join(member.dataDirectory, 'nothing')]),
      /data directory .* does not exist/,
    );
  });
});

describe('the quota', requires('etcdctl'), () => {
  const health = async (member: EtcdProcess, query = ''): Promise<[number, string]> => {
    const { status, text } = await call(`${member.clientUrl}/health${query}`);
    return [status, text.trim()];
  };

  it('raises NOSPACE, which rejects only requests that need space; a compaction alone frees space', async () => {
    const member = await startMember({ flags: ['--quota-backend-bytes', `${1024 * 1024}`] });
    const value = base64('x'.repeat(100_000));
    const put = (key: string): Promise<unknown> => gateway(member, '/v3/kv/put', { key: base64(key), value });
    await put('other');
    const fill = async (): Promise<string> => {
      for (let i = 0; i < 20; i++) {
        try {
          await put('k');
        } catch (error) {
          return String(error);
        }
      }
      return 'the quota was never exceeded';
    };
    expect(await fill()).toMatch(/429.*etcdserver: mvcc: database space exceeded/);
    const alarmed = await etcdctlOk(member, 'alarm', 'list');
    expect(alarmed).toMatch(/^memberID:\d+ alarm:NOSPACE/);
    expect(await health(member)).toEqual([503, '{"health":"false","reason":"ALARM NOSPACE"}']);
    expect((await health(member, '?exclude=NOSPACE'))[0]).toBe(200);
    const status = await etcdctlOk(member, 'endpoint', 'status', '--write-out=json');
    expect(status).toContain('alarm:NOSPACE');

    // Small puts and lease grants are rejected too. Reads, deletes, compactions and delete-only transactions
    // succeed.
    expect((await etcdctl(member, 'put', 'small', 'x')).output).toContain('database space exceeded');
    expect((await etcdctl(member, 'lease', 'grant', '10')).output).toContain('database space exceeded');
    expect(await etcdctlOk(member, 'get', 'other', '--keys-only')).toContain('other');
    expect(await etcdctlOk(member, 'del', 'other')).toBe('1\n');
    const request = { requestDeleteRange: { key: base64('nobody') } };
    await gateway(member, '/v3/kv/txn', { success: [request] });
    const { header } = await gateway<{ header: { revision: string } }>(member, '/v3/kv/range', {
      key: base64('k'),
    });

    // If the alarm is disarmed without freeing space, the next put raises it again.
    expect(await etcdctlOk(member, 'alarm', 'disarm')).toMatch(/alarm:NOSPACE/);
    expect((await etcdctl(member, 'put', 'k', 'x'.repeat(100_000))).output).toContain(
      'database space exceeded',
    );
    expect(await etcdctlOk(member, 'alarm', 'list')).toContain('NOSPACE');

    await etcdctlOk(member, 'compact', header.revision, '--physical');
    await etcdctlOk(member, 'alarm', 'disarm');
    expect(await etcdctlOk(member, 'alarm', 'list')).toBe('');
    await put('k');
    expect(await health(member)).toEqual([200, '{"health":"true","reason":""}']);
    // An alarm survives a restart.
    expect(await fill()).toContain('database space exceeded');
    await member.stop('SIGKILL');
    await member.start();
    expect(await etcdctlOk(member, 'alarm', 'list')).toContain('NOSPACE');
  });
});
