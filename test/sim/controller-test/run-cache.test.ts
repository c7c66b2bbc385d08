import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { RunCache } from '../../../sim/controller-test/runner/run-cache.ts';

const [request, record] = [{ nodes: 1 }, { change: 3 }];

function setUp() {
  const root = mkdtempSync(join(tmpdir(), 'drydock-runs-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [program, directory] = [join(root, 'main.js'), join(root, 'runs')];
  writeFileSync(program, 'old');
  const store = (test: unknown, loadedAtMillis = statSync(program).mtimeMs) => {
    const cache = new RunCache(directory, test);
    cache.add(request, record, [program], loadedAtMillis);
    cache.save();
  };
  const read = (test: unknown, wanted = request) => {
    const cache = new RunCache(directory, test);
    cache.load();
    return cache.get(wanted);
  };
  return { program, directory, store, read };
}

it('returns a run only for the same test, request and program', () => {
  const { program, store, read } = setUp();
  store('a');
  store('edited during the run', 0);
  expect(read('a')).toEqual(record);
  expect([read('b'), read('a', { nodes: 3 }), read('edited during the run')]).toEqual(
    Array(3).fill(undefined),
  );
  writeFileSync(program, 'new');
  expect(read('a')).toBeUndefined();
});

it('keeps a limited number of tests, and ignores damaged files', () => {
  const { directory, store, read } = setUp();
  for (let test = 0; test < 25; test++) store(test);
  expect(readdirSync(directory)).toHaveLength(20);
  for (const name of readdirSync(directory)) writeFileSync(join(directory, name), '{"files":');
  expect(read(24)).toBeUndefined();
});
