import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';

import { scriptPath } from '../../src/host/program.ts';
import { joinSteps, readSteps, root } from './pages.ts';

/** Runs a guide in a new directory, which has a copy of the named example. */
export async function runLocally(name: string, example?: string, variables = {}) {
  const cwd = mkdtempSync(join(tmpdir(), 'drydock-tutorial-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  if (example !== undefined) cpSync(join(root, example), join(cwd, example), { recursive: true });
  const command = `drydock() { '${process.execPath}' '${scriptPath('drydock')}' "$@"; }\n`;
  const script = command + joinSteps(readSteps(`docs/guides/${name}.md`));
  const env = { ...process.env, XDG_CACHE_HOME: join(cwd, '.cache'), ...variables };
  const stdout = await new Promise<string>((resolve, reject) =>
    execFile('bash', ['-c', script], { cwd, env }, (error, output) =>
      error === null ? resolve(output) : reject(new Error(`${output}\n${error.message}`)),
    ),
  );
  return { stdout, read: (path: string) => readFileSync(join(cwd, path), 'utf8') };
}

export function expectSuccess({ code, stdout, stderr }) {
  expect(code, `${stdout}\n${stderr}`).toBe(0);
  return stdout;
}
