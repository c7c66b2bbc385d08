import { spawn } from 'node:child_process';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { decodeUtf8, encodeUtf8 } from '../../src/base/bytes.ts';
import type { Backend, BackendReader } from '../../src/mvcc/backend.ts';
import { DiskError } from '../../src/platform/errors.ts';
import { LmdbBackends } from '../../src/host/store/lmdb/lmdb-backend.ts';
import { backendCompliance } from './backend.compliance.ts';

backendCompliance(
  'LMDB',
  async () => {
    const directory = await mkdtemp(join(tmpdir(), 'drydock-lmdb-'));
    const backends = new LmdbBackends({ commitMillis: 2 });
    return {
      open: () => backends.open(`${directory}/db`),
      remove: () => rm(directory, { recursive: true, force: true }),
    };
  },
  { durable: true, runs: 40 },
);

const build = resolve(import.meta.dirname, '../../dist/src');
const kept = 50;

/**
 * Step n puts revision n, deletes revision n - 50, and records n under `applied`. The program prints each
 * flush.
 */
const program = `
import { writeSync } from 'node:fs';
import { LmdbBackends } from ${JSON.stringify(pathToFileURL(join(build, 'host/store/lmdb/lmdb-backend.js')).href)};
const report = (message) => writeSync(1, JSON.stringify(message) + '\\n');
const backend = await new LmdbBackends({ commitMillis: 1 }).open(process.argv[1]);
void backend.failed.then((error) => report({ failed: error.message }));
const applied = backend.value('applied');
let step = applied === undefined ? 0 : Number(new TextDecoder().decode(applied));
report({ started: step });
for (;;) {
  for (let i = 0; i < 20; i++) {
    step++;
    backend.put(step, 0, new TextEncoder().encode('record ' + step + 'x'.repeat((step * 37) % 900)));
    if (step > ${kept}) backend.delete(step - ${kept}, 0);
    backend.setValue('applied', new TextEncoder().encode(String(step)));
    backend.commit();
  }
  const before = step;
  if (process.argv[2] === 'rewrite') void backend.rewrite();
  if (step % 3 === 0) {
    try {
      await backend.flush();
      report({ flushed: before });
    } catch (error) {
      await backend.failed;
      report({ refused: error.message });
      process.exit(3);
    }
  } else await new Promise((resolve) => setImmediate(resolve));
}
`;

interface Report {
  readonly started?: number;
  readonly flushed?: number;
  readonly failed?: string;
  readonly refused?: string;
}

/**
 * Runs the program on `directory` after the shell commands in `prefix`. `end` sees each message and may kill
 * it.
 */
async function run(
  directory: string,
  prefix: string,
  end: (report: Report, kill: () => void) => void,
  mode = '',
): Promise<readonly Report[]> {
  const script = `${prefix} exec "$0" --input-type=module -e "$1" "$2" ${mode}`;
  const child = spawn('/bin/sh', ['-c', script, process.execPath, program, directory]);
  const reports: Report[] = [];
  let errors = '';
  child.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
  createInterface({ input: child.stdout }).on('line', (line) => {
    if (!line.endsWith('}')) return;
    const report = JSON.parse(line) as Report;
    reports.push(report);
    end(report, () => child.kill('SIGKILL'));
  });
  const giveUp = setTimeout(() => child.kill('SIGKILL'), 10_000);
  await new Promise((resolve) => void child.once('close', resolve));
  clearTimeout(giveUp);
  // LMDB itself prints failed writes, so stderr is checked only without the file size limit.
  if (prefix === '') expect(errors).toBe('');
  return reports;
}

describe('LMDB on a real disk', () => {
  let directory: string;
  beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'drydock-lmdb-'))));
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  /** Checks that the database is exactly in the state of one step, and returns that step. */
  const check = async (): Promise<number> => {
    const backend = await new LmdbBackends().open(`${directory}/db`);
    const applied = backend.value('applied');
    const step = applied === undefined ? 0 : Number(decodeUtf8(applied));
    const mains: number[] = [];
    backend.scan(0, Infinity, (main, _sub, record) => {
      mains.push(main);
      expect(decodeUtf8(record)).toBe(`record ${main}${'x'.repeat((main * 37) % 900)}`);
    });
    const first = Math.max(1, step - kept + 1);
    expect(mains).toEqual(Array.from({ length: step - first + 1 }, (_, i) => first + i));
    expect(backend.recordCount).toBe(mains.length);
    await backend.close();
    return step;
  };

  it('recovers to some commit after a kill at any time, never older than the last flush (B2 in backend.ts)', async () => {
    expect(existsSync(build), 'run `npm run build` first').toBe(true);
    for (let attempt = 0; attempt < 8; attempt++) {
      let killScheduled = false;
      const reports = await run(
        `${directory}/db`,
        '',
        (report, kill) => {
          // Waits for the first flush, so that there is something to lose however slow the machine is.
          if (report.flushed === undefined || killScheduled) return;
          killScheduled = true;
          setTimeout(kill, (attempt * 53) % 150);
        },
        attempt % 2 === 0 ? '' : 'rewrite',
      );
      const flushed = reports.findLast((report) => report.flushed !== undefined)?.flushed ?? 0;
      expect(await check()).toBeGreaterThanOrEqual(flushed);
    }
    expect(await check()).toBeGreaterThan(100);
  });

  it('rewrites its file without deleted records, while commits and views continue', async () => {
    const backend = await new LmdbBackends().open(`${directory}/db`);
    const file = () => readFileSync(`${directory}/db/data.mdb`);
    const commit = (step: number): void => {
      backend.put(step, 0, encodeUtf8(`record ${step}${'x'.repeat((step * 37) % 900)}`));
      if (step > kept) backend.delete(step - kept, 0);
      backend.setValue('applied', encodeUtf8(String(step)));
      backend.commit();
    };
    let step = 0;
    while (step < kept) commit(++step);
    await backend.flush();
    const view = backend.view();
    while (step < 2 * kept) commit(++step);
    await backend.flush();
    expect(file().includes('record 17x')).toBe(true);

    const rewritten = backend.rewrite();
    while (file().includes('record 17x')) {
      commit(++step);
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(decodeUtf8(view.get(17, 0)!)).toMatch(/^record 17x/);
    view.close();
    await rewritten;
    commit(++step);
    // Closing cancels a rewrite.
    await Promise.all([backend.rewrite(), backend.close()]);
    expect(readdirSync(`${directory}/db`).filter((name) => name.startsWith('copy'))).toEqual([]);
    expect(await check()).toBe(step);
  });

  it('includes later deletions in a rewrite that is requested during another', async () => {
    const backend = await new LmdbBackends().open(`${directory}/db`);
    for (let main = 1; main <= 400; main++) backend.put(main, 0, new Uint8Array(10_000));
    backend.commit();
    const first = backend.rewrite();
    while (!existsSync(`${directory}/db/copy.mdb`)) await new Promise((resolve) => setImmediate(resolve));
    for (let main = 1; main < 400; main++) backend.delete(main, 0);
    backend.commit();
    await Promise.all([first, backend.rewrite()]);
    expect(backend.fileBytes).toBeLessThan(100_000);
    expect(backend.recordCount).toBe(1);
    await backend.close();
  });

  it('hides a large step from views and from the disk until it is committed (B1 to B3)', async () => {
    const count = 5000;
    const recordsOf = (reader: BackendReader): string[] => {
      const found: string[] = [];
      reader.scan(
        0,
        Infinity,
        (main, sub, record) => void found.push(`${main}.${sub} ${decodeUtf8(record)}`),
      );
      return found;
    };
    const large = Array.from({ length: count }, (_, sub) => `3.${sub} t${sub}`).toSpliced(7, 1);
    const writeLargeStep = (backend: Backend): void => {
      backend.delete(1, 0);
      for (let sub = 0; sub < count; sub++) backend.put(3, sub, encodeUtf8(`t${sub}`));
      backend.delete(3, 7);
    };
    let backend = await new LmdbBackends().open(`${directory}/db`);
    backend.put(1, 0, encodeUtf8('one'));
    backend.put(2, 0, encodeUtf8('two'));
    backend.commit();
    writeLargeStep(backend);
    expect(recordsOf(backend)).toEqual(['2.0 two', ...large]);
    expect(decodeUtf8(backend.get(3, 1500)!)).toBe('t1500');
    expect(recordsOf(backend.view())).toEqual(['1.0 one', '2.0 two']);
    await backend.flush();
    expect(backend.pendingBytes).toBe(0);
    await backend.close();

    backend = await new LmdbBackends().open(`${directory}/db`);
    expect(recordsOf(backend)).toEqual(['1.0 one', '2.0 two']);
    writeLargeStep(backend);
    await backend.rewrite();
    backend.commit();
    expect(recordsOf(backend.view())).toEqual(['2.0 two', ...large]);
    await backend.close();

    backend = await new LmdbBackends().open(`${directory}/db`);
    expect(recordsOf(backend)).toEqual(['2.0 two', ...large]);
    expect(backend.recordCount).toBe(count);
    await backend.close();
  });

  it('reports a full disk, and retains what it had flushed', async () => {
    expect(existsSync(build), 'run `npm run build` first').toBe(true);
    // The limit is in 512-byte blocks: writes beyond 80 KiB fail with EFBIG.
    const reports = await run(`${directory}/db`, "trap '' XFSZ; ulimit -f 160;", (report, kill) => {
      if ((report.flushed ?? 0) > 100_000) kill();
    });
    expect(reports.some(({ failed }) => failed?.includes(`cannot write the database ${directory}/db`))).toBe(
      true,
    );
    expect(reports.at(-1)?.refused).toContain('repair the disk and restart this member');
    const flushed = reports.findLast((report) => report.flushed !== undefined)?.flushed ?? 0;
    expect(await check()).toBeGreaterThanOrEqual(flushed);
  });

  const filled = async (): Promise<string> => {
    const backend = await new LmdbBackends().open(`${directory}/db`);
    for (let main = 1; main <= 2000; main++) {
      backend.put(main, 0, encodeUtf8(`record ${main} ${'x'.repeat(300)}`));
      backend.commit();
    }
    await backend.close();
    return `${directory}/db/data.mdb`;
  };
  const failure = async (isInPlace = false): Promise<unknown> => {
    try {
      const backend = await new LmdbBackends().open(`${directory}/db`);
      try {
        if (isInPlace) backend.scanInPlace(0, 0, () => {});
        else backend.scan(0, Infinity, () => {});
      } finally {
        await backend.close();
      }
      return undefined;
    } catch (error) {
      return error;
    }
  };

  it('closes its open views when it is closed', async () => {
    await filled();
    const backend = await new LmdbBackends().open(`${directory}/db`);
    const view = backend.view();
    expect(view.get(5, 0)).toBeDefined();
    await backend.close();
    expect(() => view.get(5, 0)).toThrow('closed view');
    view.close();
    expect(await failure()).toBeUndefined();
  });

  it('writes and rewrites with 16 GiB of address space', async () => {
    const isFlushed = ({ flushed = 0 }) => flushed > 100;
    const reports = await run(
      `${directory}/db`,
      'ulimit -v 16777216;',
      (report, kill) => isFlushed(report) && kill(),
      'rewrite',
    );
    expect(reports.some(isFlushed)).toBe(true);
  });

  it('rejects a directory that is already open', async () => {
    const backend = await new LmdbBackends().open(`${directory}/db`);
    await expect(new LmdbBackends().open(`${directory}/db`)).rejects.toMatchObject({ code: 'ELOCKED' });
    await backend.close();
    expect(await failure()).toBeUndefined();
  });

  it('rejects a truncated, foreign or modified file with its path and the remedy, without crashing', async () => {
    const file = await filled();
    const whole = readFileSync(file);
    expect(await failure()).toBeUndefined();
    const damages: (readonly [string, () => void])[] = [
      ['is truncated', () => truncateSync(file, whole.length - 4096)],
      ['is truncated', () => truncateSync(file, 5000)],
      ['cannot be opened', () => writeFileSync(file, 'not a database. '.repeat(1000))],
      [
        'has a corrupt block of records starting at revision',
        () => {
          const changed = Buffer.from(whole);
          const at = changed.indexOf('record 777 ');
          changed[at + 20]! ^= 1;
          writeFileSync(file, changed);
        },
      ],
    ];
    for (const [reason, damage] of damages) {
      writeFileSync(file, whole);
      damage();
      const error = await failure();
      expect(error).toBeInstanceOf(DiskError);
      expect((error as Error).message).toContain(`${file} ${reason}`);
      expect((error as Error).message).toContain('etcdctl member remove');
      expect(await failure(true)).toHaveProperty('message', (error as Error).message);
    }
    writeFileSync(file, whole);
    expect(await failure()).toBeUndefined();
  });

  it('fails with a disk error when its directory is removed while it is open', async () => {
    const backend = await new LmdbBackends().open(`${directory}/db`);
    rmSync(`${directory}/db`, { recursive: true });
    backend.put(2, 0, encodeUtf8('record'));
    backend.commit();
    await expect(backend.flush()).rejects.toThrow(/cannot write the database .*ENOENT/);
    expect(await backend.failed).toBeInstanceOf(DiskError);
    await expect(backend.close()).rejects.toThrow(/cannot unlock/);
  });

  it('reuses freed pages, so the file stops growing when the live data does', async () => {
    const backend = await new LmdbBackends({ commitMillis: 1 }).open(`${directory}/db`);
    const record = new Uint8Array(300).fill(1);
    const sizes: number[] = [];
    for (let main = 1; main <= 60_000; main++) {
      backend.put(main, 0, record);
      if (main > 2000) backend.delete(main - 2000, 0);
      backend.commit();
      if (main % 1000 === 0) await backend.flush();
      if (main % 20_000 === 0) sizes.push(backend.fileBytes);
    }
    expect(sizes[2]).toBeLessThanOrEqual(sizes[0]! * 1.2);
    await backend.close();
  });
});
