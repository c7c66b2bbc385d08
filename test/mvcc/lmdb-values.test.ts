import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';

import type { Backend, BackendReader } from '../../src/mvcc/backend.ts';
import { LmdbBackends } from '../../src/host/store/lmdb/lmdb-backend.ts';

let directory: string;
let backend: Backend;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'drydock-lmdb-values-'));
  backend = await new LmdbBackends({ commitMillis: 600_000 }).open(directory);
});

afterEach(async () => {
  await backend.close();
  rmSync(directory, { recursive: true });
});

const listed = (reader: BackendReader, prefix: string): string[] =>
  Array.from(reader.values(prefix), ([name, value]) => `${name} ${value[0]}`);

it('merges durable, submitted, waiting and uncommitted values over several pages, also in views', async () => {
  const model = new Map<string, number>();
  const expected = (): string[] => [...model].map(([name, value]) => `${name} ${value}`).toSorted();
  /** Sets every `stride`th name, and removes a third of those. */
  const change = (stride: number): void => {
    for (let i = 0; i < 1500; i += stride) {
      const isRemoved = (i / stride) % 3 === 0;
      backend.setValue(`lease/${i}`, isRemoved ? undefined : Uint8Array.of(stride));
      if (isRemoved) model.delete(`lease/${i}`);
      else model.set(`lease/${i}`, stride);
    }
  };
  for (const name of ['a', 'z']) backend.setValue(name, Uint8Array.of(0));
  change(1);
  backend.commit();
  await backend.flush();
  change(2);
  backend.commit();
  const submitted = backend.flush();
  change(5);
  backend.commit();
  const [view, atView] = [backend.view(), expected()];
  change(7);
  expect(listed(backend, 'lease/')).toEqual(expected());
  backend.commit();
  await submitted;
  await backend.flush();
  expect(listed(backend, '')).toEqual(['a 0', ...expected(), 'z 0']);
  expect(listed(view, 'lease/')).toEqual(atView);
  expect([view.value('lease/7'), backend.value('lease/7')]).toEqual([Uint8Array.of(1), Uint8Array.of(7)]);
  view.close();
  expect(() => listed(view, '')).toThrow('read of a closed view');
});

it('makes a bulk writer of small values wait for the transaction in flight', async () => {
  let transactions = 0;
  backend.onDurable = () => transactions++;
  for (let i = 0; i < 10_000; i++) {
    backend.setValue(`lease/${i}`, Uint8Array.of(1));
    backend.commit();
    await backend.drained();
  }
  expect(transactions).toBeGreaterThanOrEqual(3);
});
