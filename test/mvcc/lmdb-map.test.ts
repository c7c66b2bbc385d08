import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { LmdbBackends } from '../../src/host/store/lmdb/lmdb-backend.ts';
import { ownLimits } from '../../src/platform/os/process/own-limits.ts';

const mebibyte = 1024 * 1024;
const shortage = /^cannot map the database .* more address space .*ulimit -v/;
const setFree = (mebibytes) =>
  vi.spyOn(ownLimits, 'freeAddressSpaceBytes').mockReturnValue(mebibytes * mebibyte);
const open = () => new LmdbBackends().open(directory);
let directory;

beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'drydock-lmdb-map-'))));
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

/** Appends records of 1 MiB, each filled with its revision. */
function append(backend, count) {
  for (let i = 0; i < count; i++) {
    const main = backend.recordCount + 1;
    backend.put(main, 0, Buffer.alloc(mebibyte, main));
  }
  backend.commit();
  return backend.flush();
}

it('explains a lack of address space when it opens, rewrites or grows, and keeps its data', async () => {
  setFree(300);
  await expect(open()).rejects.toThrow(shortage);
  setFree(384);
  const backend = await open();
  setFree(256);
  await expect(backend.rewrite()).rejects.toThrow(shortage);
  await append(backend, 1);
  await expect(append(backend, 33)).rejects.toThrow(shortage);
  expect((await backend.failed).message).toMatch(shortage);
  await backend.close();
  setFree(Infinity);
  const reopened = await open();
  expect(reopened.recordCount).toBe(1);
  await reopened.close();
});

it('outgrows its first map while a view is open', async () => {
  setFree(384);
  const backend = await open();
  setFree(1024);
  await append(backend, 10);
  const view = backend.view();
  await append(backend, 120);
  expect([view.get(1, 0)[0], backend.get(1, 0)[0], backend.get(130, 0)[0]]).toEqual([1, 1, 130]);
  await backend.close();
});
