/** Reads the rows of examples/outages/README.md, and tests manifests as `drydock sim test` does. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { onTestFinished } from 'vitest';
import { parseAllDocuments } from 'yaml';

import { ApplicationInput } from '../../../sim/application/runner/application-input.ts';
import { runApplicationTest } from '../../../sim/application/runner/application-test.ts';
import { loadGroups, loadTest } from '../../../src/cli/commands/sim/test/application.ts';

export const root = resolve(import.meta.dirname, '../../../examples/outages');
const page = readFileSync(join(root, 'README.md'), 'utf8');
export const rows = [...page.matchAll(/^\| \[(.+?)\].*\| `(--.+)` \| `(.+)` \| (yes|no) \|$/gm)].map(
  ([, name, words, cause, patch]) => {
    const flags = [...words.matchAll(/--(\S+) (\S+)/g)].map(([, flag, value]) => [
      flag.replaceAll(/-(.)/g, (_, letter) => letter.toUpperCase()),
      value.endsWith('.yaml') ? join(root, name, value) : value,
    ]);
    return {
      name,
      cause,
      isGuessed: words.includes('confirmed.yaml'),
      hasPatch: patch === 'yes',
      flags: Object.fromEntries(flags),
    };
  },
);

/** Returns the faulty examples that fit into one namespace, each in its own. */
export function separableExamples() {
  return rows.flatMap((row) => {
    const text = readFileSync(join(root, row.name, 'faulty.yaml'), 'utf8');
    if (/namespace|\.svc|hostPort|hostNetwork|^kind: (?:\w+Class|PersistentVolume)$/m.test(text)) return [];
    const objects = parseAllDocuments(text).map((document) => document.toJS());
    for (const { metadata } of objects) metadata.namespace = row.name;
    return { ...row, objects };
  });
}

/** Writes text, or a list of manifests, to a file that lasts until the test ends. */
export function fileWith(content: string | readonly object[]): string {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-input-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'input.yaml');
  writeFileSync(
    file,
    typeof content === 'string' ? content : content.map((one) => JSON.stringify(one)).join('\n---\n'),
  );
  return file;
}

export async function load(file, flags = {}, loader = loadTest) {
  const [input, old] = [new ApplicationInput(), new ApplicationInput()];
  await input.add(file);
  if (flags.from !== undefined) await old.add(flags.from);
  return loader(input, old, flags, false);
}

export async function run(file, flags, verify = 'never') {
  const test = await load(file, flags);
  const { report } = await runApplicationTest(await load(file, flags, loadGroups), {
    seeds: flags.seed ? [Number(flags.seed)] : flags.seeds,
    failOn: flags.failOn ?? 'error',
    baseline: [],
    jobs: 1,
    failFast: false,
    verify,
    onProgress: () => {},
  });
  return { test, report };
}
