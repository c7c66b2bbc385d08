import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { readPolicyBundle } from '../../src/host/policies/read-bundle.ts';
import { mayReadOtherInputs } from '../../src/scheduler/loading/other-inputs.ts';

function mayRead(helper: string): boolean {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-inputs-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'policy.ts'), "import * as all from './helper.ts';\nexport default all;");
  writeFileSync(join(directory, 'helper.ts'), helper);
  writeFileSync(join(directory, 'weights.json'), '{"process": "require(1)"}');
  return readPolicyBundle('policy.ts', directory).parts.some(mayReadOtherInputs);
}

it.each([
  "import { readFileSync } from 'node:fs'; readFileSync('a');",
  "await import('node:fs');",
  'const { env } = process\nexport const weight = env.WEIGHT',
  'export const weight = Reflect.get(process, "env").WEIGHT',
  'export const all = { ...process }',
  'export const text = `${[globalThis][0].process.env.WEIGHT}`',
  'const load = require; load("node:fs");',
  'arguments[1]("node:fs");',
  'export const get = fetch;',
  'eval("process.env");',
  'new Function("return process")();',
  '(() => {}).constructor("return process")();',
  'const { constructor } = () => {};',
  String.raw`pro\u0063ess.env;`,
  'export const hour = new Date().getHours();',
])('finds that a module may read other inputs: %s', (code) => {
  expect(mayRead(code)).toBe(true);
});

it.each([
  "import weights from './weights.json'; export const weight = Math.max(...Object.values(weights));",
  '// The global queue: process.env and fetch(1) are not used.\nexport const text = "a process; \\u00e9" + /global/;',
  'export const step = (job) => job.process + job?.global + new Float64Array(1)[0];',
  'export class Queue { constructor() { throw new RangeError(String(new Map())); } }',
])('finds that a module reads only its files: %s', (code) => {
  expect(mayRead(code)).toBe(false);
});
