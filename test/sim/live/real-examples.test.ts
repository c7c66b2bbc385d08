/** Builds the images of examples/real from Debian's packages, and runs its pairs and its tutorial. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';

import { scriptPath } from '../../../src/host/program.ts';
import { readPage, readSteps, readTranscripts, root } from '../../docs/pages.ts';
import { expectShown, runSteps } from '../../docs/run-guide.ts';
import { requires } from '../../requirements.ts';
import { isThorough } from '../../thorough.ts';
import { findTool } from '../../tools.ts';

const example = 'examples/real';
const files = readdirSync(join(root, example)).filter((name) => name.endsWith('.yaml'));

const data = mkdtempSync(join(tmpdir(), 'examples-data-'));
afterAll(() => rmSync(data, { recursive: true, force: true }));

const run = (script) =>
  runSteps(script, {
    example,
    variables: {
      XDG_DATA_HOME: data,
      DRYDOCK: `${process.execPath} ${scriptPath('drydock')}`,
      PATH: `${dirname(findTool('helm'))}:${process.env.PATH}`,
    },
  });

describe('examples/real', { ...requires('test-hosts', 'helm'), timeout: 1_200_000 }, () => {
  it.each(files)('%s is valid, and points to --real', async (file) => {
    const { stdout } = await run([{ script: `drydock sim ${example}/${file} 2>&1\n`, exitCode: 2 }]);
    expect(stdout).toContain('runs only on real processes: use --real');
  });

  // Each of these downloads packages, and takes minutes.
  if (!isThorough) return;

  it.each(files)('%s fails only without its remedy', async (file) => {
    const [build] = readPage(`${example}/${file}`).match(/\.\/build-image .*/);
    const script = `cd ${example}\n${build}\ndrydock sim ${file} --real\n`;
    expect((await run([{ script, exitCode: 0 }])).stdout).toMatch(
      /reproduced .*: (set|register) is violated only/,
    );
  });

  it('the README shows the lost writes of Redis', async () => {
    const build = readSteps('README.md').find(({ script }) => script.includes('./build-image'));
    const [transcript, ...others] = readTranscripts('README.md').filter(({ isReal }) => isReal);
    expect(others).toEqual([]);
    const { stdout } = await run([{ ...build, script: `{ ${build.script}} >&2\n` }, transcript]);
    // The counts vary between runs, but lost writes must remain distinct from none.
    expectShown(stdout, transcript.shown, (text) =>
      text.replaceAll(/\d+ (writes acknowledged|failed)/g, '$1').replaceAll(/[1-9]\d* lost/g, 'some lost'),
    );
  });

  it('the tutorial finds lost writes, and their remedy', async () => {
    const { stdout } = await run(readSteps('docs/guides/lost-writes.md'));
    const lost = [...stdout.matchAll(/set: .* (\d+) lost/g)].map(([, count]) => Number(count));
    expect(lost.map((count) => count > 0)).toEqual([true, true, true, false]);
    expect(lost[1]).toBeLessThan(lost[0]);
  });
});
