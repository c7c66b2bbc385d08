import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { runIfStale } from '../../src/tools/build/stamp.js';

it('runs a build step only if its inputs or outputs changed, or it failed', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-stamp-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = (name: string) => join(directory, name);
  const build = async (step = () => writeFileSync(path('output'), 'built')): Promise<boolean> => {
    let hasRun = false;
    await runIfStale(path('stamp'), [path('src')], [path('output')], () => {
      hasRun = true;
      step();
    });
    return hasRun;
  };
  const changes = {
    'first build': () => mkdirSync(path('src/deep'), { recursive: true }),
    'added input': () => writeFileSync(path('src/deep/a'), '1'),
    'edited input': () => writeFileSync(path('src/deep/a'), '22'),
    'renamed input': () => renameSync(path('src/deep/a'), path('src/deep/b')),
    'removed input': () => rmSync(path('src/deep/b')),
    'removed output': () => rmSync(path('output')),
  };
  for (const [name, change] of Object.entries(changes)) {
    change();
    expect([await build(), await build()], name).toEqual([true, false]);
  }
  writeFileSync(path('src/c'), '');
  await expect(build(() => expect.unreachable('syntax error'))).rejects.toThrow('syntax error');
  expect(await build()).toBe(true);
});
