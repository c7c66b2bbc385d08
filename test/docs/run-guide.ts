import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';

import { scriptPath } from '../../src/host/program.ts';
import { joinSteps, readSteps, root } from './pages.ts';

/** Runs a guide in a new directory, which has a copy of the named example. */
export const runLocally = (name: string, example?: string, variables = {}) =>
  runSteps(readSteps(`docs/guides/${name}.md`), { example, variables });

/** Runs steps in a new directory, which has the files and a copy of the named example. */
export async function runSteps(steps, { example, files = [], variables = {} }) {
  const cwd = mkdtempSync(join(tmpdir(), 'drydock-tutorial-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  if (example !== undefined) cpSync(join(root, example), join(cwd, example), { recursive: true });
  for (const { name, text } of files) writeFileSync(join(cwd, name), text);
  const command = `drydock() { '${process.execPath}' '${scriptPath('drydock')}' "$@"; }\n`;
  const script = command + joinSteps(steps);
  const env = { ...process.env, XDG_CACHE_HOME: join(cwd, '.cache'), ...variables };
  const stdout = await new Promise<string>((resolve, reject) =>
    execFile('bash', ['-c', script], { cwd, env }, (error, output) =>
      error === null ? resolve(output) : reject(new Error(`${output}\n${error.message}`)),
    ),
  );
  return { stdout, read: (path: string) => readFileSync(join(cwd, path), 'utf8') };
}

/** Compares all output with what a page shows. `normalize` replaces the parts of both that may vary. */
export function expectShown(output: string, shown: string, normalize = (text: string) => text) {
  const parts = normalize(shown).split(/^\.\.\.\n/m);
  const escaped = parts.map((part) =>
    part.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll('\\.\\.\\.', '.*'),
  );
  expect(normalize(output)).toMatch(new RegExp(`^${escaped.join('(?:.*\n)+')}$`));
}

export function expectSuccess({ code, stdout, stderr }) {
  expect(code, `${stdout}\n${stderr}`).toBe(0);
  return stdout;
}
