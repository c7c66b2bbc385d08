import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { firstFileScript, idleScript } from '../../../sim/live/evidence/unused-parts.ts';

const run = (script, argument) => execFileSync('sh', ['-ec', script, '--', argument], { encoding: 'utf8' });
const listen = `require("net").createServer().listen(0, "127.0.0.1", () => console.log())`;

it.runIf(process.platform === 'linux').each([
  ['only waits', 'echo; read -r _', 'idle\n'],
  ['has run a command', 'cat /dev/null; echo; read -r _', ''],
  ['has a child with a socket', `"$0" -e '${listen}; process.stdin.resume().on("end", process.exit)'; :`, ''],
])('decides whether a container is idle if it %s', async (_title, command, output) => {
  const child = spawn('sh', ['-c', command, process.execPath]);
  onTestFinished(() => void child.stdin.end());
  await once(child.stdout, 'data');
  expect(run(idleScript, String(child.pid))).toBe(output);
});

it('takes a volume for unused until it has a file', () => {
  const volume = mkdtempSync(join(tmpdir(), 'drydock-volume-'));
  onTestFinished(() => rmSync(volume, { recursive: true }));
  mkdirSync(join(volume, 'sub-path'));
  expect(run(firstFileScript, volume)).toBe('');
  writeFileSync(join(volume, 'sub-path', 'log'), '');
  expect(run(firstFileScript, volume)).not.toBe('');
});
