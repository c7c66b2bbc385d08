import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';

import { describe, expect, test } from 'vitest';

import { compareCase } from '../../bench/performance/commands/compare.ts';
import { caseNames, scriptOf } from '../../bench/performance/commands/run-case.ts';
import { scriptPath } from '../../src/host/program.ts';

/** Returns a function whose calls give one of these usages after another, and that counts the calls. */
function runsOf(...usages) {
  const run = async () => {
    const [cpuSeconds, megabytes] = usages[run.calls++];
    const usage = cpuSeconds && { cpuSeconds, wallSeconds: cpuSeconds, megabytes };
    return { usages: new Map([['sim', usage]]), failure: usage ? undefined : 'sim exited with 2' };
  };
  run.calls = 0;
  return run;
}

const repeat = (count, usage) => Array.from({ length: count }, () => usage);

describe('the comparison with a baseline', () => {
  test.each([
    ['a fifth more is accepted', [[12, 1200]], []],
    ['more CPU time, six times', [[13, 1000], ...repeat(5, [12.5, 1000])], ['cpuSeconds']],
    ['more memory, six times', [[10, 1300], ...repeat(5, [10, 1250])], ['megabytes']],
    [
      'a loss that the repetition does not confirm',
      [
        [13, 1300],
        [11, 1100],
      ],
      [],
    ],
  ])('%s', async (_, usages, losses) => {
    const own = runsOf(...usages);
    expect(await compareCase(own, runsOf(...repeat(6, [10, 1000])))).toMatchObject([{ name: 'sim', losses }]);
    expect(own.calls).toBe(usages.length);
  });

  test('a difference near the resolution of the clock is ignored', async () => {
    expect(await compareCase(runsOf([0.04, 50]), runsOf([0.03, 50]))).toMatchObject([{ losses: [] }]);
  });

  test('a command that fails is an error, except in the baseline', async () => {
    await expect(compareCase(runsOf([]), runsOf([1, 1]))).rejects.toThrow('sim exited with 2');
    expect(await compareCase(runsOf([1, 1]), runsOf([]))).toMatchObject([{ baseline: undefined }]);
  });
});

describe('the cases', () => {
  const scripts = caseNames.map(scriptOf).join('\n');

  test('time every command that leaves the machine unchanged', () => {
    const options = { encoding: 'utf8', cwd: tmpdir(), maxBuffer: 2 ** 24 } as const;
    const root = JSON.parse(
      execFileSync(process.execPath, [scriptPath('drydock'), 'describe-commands'], options),
    );
    const leavesOf = ({ path, commands }) => (commands.length === 0 ? [path] : commands.flatMap(leavesOf));
    const timed = scripts.replaceAll('\\\n', '').match(/\b(timed|start) .*/g);
    const isTimed = (path) =>
      timed.some((line) => new RegExp(`${path.replace(' --', ' .*--')}( |;|$)`).test(line));
    expect(leavesOf(root).filter((path) => !isTimed(path))).toEqual([
      // These change the host's files or packet filter, or need further hosts.
      'drydock server remove',
      'drydock server recover',
      'drydock cni',
      'drydock uninstall',
      'drydock proxy',
      // It needs Maelstrom.
      'drydock maelstrom',
    ]);
  });

  test.each(['sim', 'scheduling', 'testing'])('time every function of drydock/%s', (entry) => {
    const declarations = readFileSync(`dist/program/cli/${entry}-api.d.ts`, 'utf8');
    const exports = declarations.match(/(?<=^export declare function )\w+/gm);
    expect(exports.filter((name) => !scripts.includes(`call ${entry} ${name} `))).toEqual([]);
  });
});
