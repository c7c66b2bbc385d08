/** Names and the order of documents mean nothing to Kubernetes, so they must not decide a verdict unnoticed. */
import * as fc from 'fast-check';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';

import { lineOf } from '../../../sim/application/guesses/guess-text.ts';
import { oneOf } from '../../thorough.ts';
import { fileWith, load, root, rows, run } from '../scenario/outage-examples.ts';

/** Most of these contain a word on which a guess depends. */
const renamings = fc.record({
  prefix: fc.constantFrom('skills', 'image', 'metrics', 'public', 'redis', 'envoy', 'tracing'),
  setting: fc.constantFrom('IMAGE_SERVICE_URL', 'BIOMETRICS', 'PUBLIC_API', 'X', 'OTEL_URL', 'LISTEN'),
  argument: fc.constantFrom('--table=skills', '--mode=kill', '--no-shutdown-hook', '--tag=a-Xmx9g'),
  order: fc.array(fc.nat(), { minLength: 8, maxLength: 8 }),
});

const objectsIn = (text) => parseAllDocuments(text).map((document) => document.toJS());

/** Returns the example's file and flags after a renaming, and the function that renames its objects in a text. */
function renamed({ name, flags }, { prefix, setting, argument, order }) {
  const file = join(root, name, 'faulty.yaml');
  const names = objectsIn(readFileSync(file, 'utf8'))
    .filter(({ kind }) => /^(Service|Deployment|StatefulSet|DaemonSet|CronJob)$/.test(kind))
    .map(({ metadata }) => metadata.name);
  const pattern = new RegExp(`(?<![\\w-])(${names.join('|')})(?!\\w|/v1)`, 'g');
  const rename = (text) => text.replaceAll(pattern, `${prefix}-$1`);
  const edit = (container) => ({
    ...container,
    env: container.env?.map((one, i) => ({ ...one, name: `${setting}_${i}` })),
    // An argument would change what `sleep` does, so a container with a command gets none.
    args: container.command
      ? container.args
      : [
          ...(container.args ?? []).map((one) => one.replace(/^--[\w-]+/, `--${setting.toLowerCase()}`)),
          argument,
        ],
  });
  const manifests = (path) =>
    fileWith(
      JSON.parse(JSON.stringify(objectsIn(rename(readFileSync(path, 'utf8')))), (key, value) =>
        key === 'containers' ? value.map(edit) : value,
      )
        .map((object, i) => ({ object, rank: order[i % order.length] }))
        .toSorted((a, b) => a.rank - b.rank)
        .map(({ object }) => object),
    );
  const from = flags.from && manifests(flags.from);
  const behaviours = flags.behaviours && fileWith(rename(readFileSync(flags.behaviours, 'utf8')));
  return { file: manifests(file), flags: { ...flags, from, behaviours }, rename };
}

/** Returns the pattern of the note that replaces a guessed dependency. */
const noteFor = ({ service, container }) => `does not need ${service ?? `its container ${container}`} (`;
const notesOf = ({ assumptions }) => assumptions.map(({ text }) => text).join('\n');
const guessesOf = ({ traits }) => traits.filter(({ statement }) => statement['depends-on']?.length !== 0);
const doubtsOf = ({ doubts }) => doubts.map(({ severity, reason }) => `${severity} ${reason}`).toSorted();

const guessing = rows.map((row) =>
  row.isGuessed ? { ...row, flags: { ...row.flags, behaviours: undefined } } : row,
);

describe('renaming objects, variables and arguments, and reordering documents', () => {
  it.each(guessing)('keeps or reports each guess about $name, and adds none', async (row) => {
    const { plan: before } = await load(join(root, row.name, 'faulty.yaml'), row.flags);
    const property = fc.property(renamings, async (renaming) => {
      const { file, flags, rename } = renamed(row, renaming);
      const { plan } = await load(file, flags);
      const lines = guessesOf(plan).map(lineOf);
      expect(guessesOf(before).map(lineOf).map(rename)).toEqual(expect.arrayContaining(lines));
      expect(doubtsOf(plan)).toEqual(doubtsOf(before));
      const lost = guessesOf(before).filter((one) => !lines.includes(rename(lineOf(one))));
      // A quorum can follow from a list of peers, and is then lost with it.
      const dependencies = lost.flatMap(({ statement }) => statement['depends-on'] ?? []);
      expect(
        lost
          .filter(
            ({ statement }) => !statement['depends-on'] && !(statement.quorum && dependencies.length > 0),
          )
          .map(lineOf),
      ).toEqual([]);
      for (const dependency of dependencies) expect(notesOf(plan)).toContain(rename(noteFor(dependency)));
    });
    await fc.assert(property, { numRuns: 4 });
  });

  it.each(oneOf(guessing))('keeps or explains the finding of $name, and adds no error', async (row) => {
    const { report: before } = await run(join(root, row.name, 'faulty.yaml'), row.flags);
    const { file, flags } = renamed(row, (await fc.sample(renamings, rows.length))[guessing.indexOf(row)]);
    const { report } = await run(file, flags);
    const errorsOf = ({ findings }) =>
      findings.flatMap(({ severity, cause }) => (severity === 'error' ? cause : []));
    expect(before.findings.map(({ cause }) => cause)).toContain(row.cause);
    expect(errorsOf(before)).toEqual(expect.arrayContaining(errorsOf(report)));
    const isExplained = row.isGuessed && report.assumptions.some(({ topic }) => topic === 'reference');
    expect(report.findings.map(({ cause }) => cause)).toEqual(
      expect.arrayContaining(isExplained ? [] : before.findings.map(({ cause }) => cause)),
    );
  });
});
