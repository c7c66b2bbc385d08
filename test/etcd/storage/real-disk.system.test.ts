import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';

/**
 * Kills a single member with SIGKILL while it writes to a real disk, and checks that every acknowledged write
 * is there after a restart. The page cache survives a kill, so this does not test fsync. The simulator does.
 */

const build = resolve(import.meta.dirname, '../../../dist/src');
const kills = 12;

const from = (path: string): string => JSON.stringify(pathToFileURL(join(build, path)).href);

/** Prints the member's state, then writes forever with eight clients and prints each acknowledgement. */
const program = `
import { writeSync } from 'node:fs';
import { createOsPlatform } from ${from('platform/os/os-platform.js')};
import { Member } from ${from('etcd/member/member.js')};
import { LmdbBackends } from ${from('host/store/lmdb/lmdb-backend.js')};
import { LocalEtcdClient } from ${from('etcd/client/local-client.js')};
import { encodeUtf8, decodeUtf8 } from ${from('base/bytes.js')};

const [directory, run] = process.argv.slice(1);
const report = (message) => writeSync(1, JSON.stringify(message) + '\\n');
const os = createOsPlatform({ hostname: 'a', logger: { debug() {}, info() {}, warn() {}, error() {} } });
// A single member has no peers, so it needs no listener.
const links = { listen: async () => ({ close: async () => {} }) };
const platform = { ...os, network: { ...os.network, links } };
const member = await Member.start(platform, {
  name: 'a',
  cluster: { token: 't', members: [{ name: 'a', peerAddress: { host: 'a', port: 1 } }] },
  dataDirectory: directory,
  backends: new LmdbBackends(),
  tickMillis: 10,
  electionTicks: 3,
  snapshotEntries: 40,
  catchUpEntries: 5,
  segmentBytes: 8192,
});
const client = new LocalEtcdClient(member);
const { kvs, header } = await client.range({ key: '\\0', rangeEnd: '\\0' });
member.checkInvariants();
const held = kvs.map((kv) => [kv.key, decodeUtf8(kv.value), kv.modRevision]);
report({ type: 'started', revision: header.revision, held });
for (let writer = 0; writer < 8; writer++) {
  void (async () => {
    for (let i = 0; ; i++) {
      const key = 'k' + writer + '-' + (i % 5);
      const value = run + '.' + i;
      const { header } = await client.put({ key, value: encodeUtf8(value.padEnd(10 + ((i * 37) % 400), ' ')) });
      report({ type: 'acknowledged', key, value, revision: header.revision });
    }
  })();
}
`;

interface Started {
  readonly type: 'started';
  readonly revision: number;
  readonly held: readonly (readonly [key: string, value: string, revision: number])[];
}

interface Acknowledged {
  readonly type: 'acknowledged';
  readonly key: string;
  readonly value: string;
  readonly revision: number;
}

/** Runs the program once, and kills it `killAfterMillis` after its first line of output. */
async function runUntilKilled(
  directory: string,
  run: number,
  killAfterMillis: number,
): Promise<{ readonly started: Started | undefined; readonly acknowledged: readonly Acknowledged[] }> {
  const child = spawn(process.execPath, ['--input-type=module', '-e', program, directory, String(run)]);
  let errors = '';
  child.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
  const acknowledged: Acknowledged[] = [];
  let started: Started | undefined;
  let timer: NodeJS.Timeout | undefined;
  const ended = new Promise<NodeJS.Signals | null>((resolve_) =>
    child.once('close', (_, signal) => resolve_(signal)),
  );
  createInterface({ input: child.stdout }).on('line', (line) => {
    // The kill may truncate the last line.
    if (!line.endsWith('}')) return;
    const message = JSON.parse(line) as Started | Acknowledged;
    if (message.type === 'started') started = message;
    else acknowledged.push(message);
    timer ??= setTimeout(() => child.kill('SIGKILL'), killAfterMillis);
  });
  const giveUp = setTimeout(() => child.kill('SIGKILL'), 10_000);
  const signal = await ended;
  clearTimeout(giveUp);
  clearTimeout(timer);
  expect(signal, errors).toBe('SIGKILL');
  return { started, acknowledged };
}

it('retains every acknowledged write on a real disk when killed at any time', async () => {
  expect(existsSync(build), 'run `npm run build` first').toBe(true);
  const directory = mkdtempSync(join(tmpdir(), 'drydock-real-disk-'));
  const newest = new Map<string, Acknowledged>();
  let total = 0;
  try {
    for (let run = 0; run <= kills; run++) {
      const { started, acknowledged } = await runUntilKilled(
        join(directory, 'data'),
        run,
        20 + ((run * 67) % 300),
      );
      expect(started, `run ${run} started`).toBeDefined();
      const held = new Map(started!.held.map(([key, value, revision]) => [key, { value, revision }]));
      for (const { key, value, revision } of newest.values()) {
        expect(started!.revision).toBeGreaterThanOrEqual(revision);
        const now = held.get(key);
        // A newer write may have been in flight at the kill, and may have been committed.
        expect(now?.revision, `${key} of revision ${revision}`).toBeGreaterThanOrEqual(revision);
        if (now!.revision === revision) expect(now!.value.trimEnd()).toBe(value);
      }
      for (const each of acknowledged) {
        if (each.revision > (newest.get(each.key)?.revision ?? 0)) newest.set(each.key, each);
      }
      total += acknowledged.length;
    }
    expect(total).toBeGreaterThan(kills * 10);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});
