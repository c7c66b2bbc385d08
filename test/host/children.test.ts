import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { fatalErrorOf } from '../../src/host/supervisor/children.ts';

it('finds the fatal error of a child among later log lines, but not that of an earlier run', () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-children-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const logFile = join(directory, 'log');
  const error = 'drydock: server-2 stopped\n';
  writeFileSync(logFile, `${error}info moving to another API server\n`);
  expect(fatalErrorOf({ logFile, logStart: 0 })).toBe('server-2 stopped');
  expect(fatalErrorOf({ logFile, logStart: error.length })).toBeUndefined();
});
