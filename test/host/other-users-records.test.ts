import { chmodSync, mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { expect, onTestFinished, test, vi } from 'vitest';

import { recordedPrivatePaths } from '../../src/host/setup-record.ts';

test("an agent starts although it cannot read another user's setup records", () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-records-'));
  vi.stubEnv('DRYDOCK_RECORD_DIR', directory);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmdirSync(directory);
  });
  chmodSync(directory, 0);
  // Root can read any directory.
  const isRoot = process.geteuid() === 0;
  if (isRoot) process.seteuid(65_534);
  try {
    expect(recordedPrivatePaths()).toEqual([]);
  } finally {
    if (isRoot) process.seteuid(0);
  }
});
