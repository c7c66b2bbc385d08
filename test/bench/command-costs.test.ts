import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';

import { describe, expect, test } from 'vitest';

import { compareCase } from '../../bench/performance/commands/compare.ts';
import { caseNames, scriptOf } from '../../bench/performance/commands/run-case.ts';
import { scriptPath } from '../../src/host/program.ts';

/** Returns a build whose runs have these pairs of CPU seconds and megabytes, in a cycle. It fails for an empty pair. */
function runsOf(...usages) {
  let calls = 0;
  return async () => {
    const [cpuSeconds, megabytes] = usages[calls++ % usages.length];
    const usage = cpuSeconds && { cpuSeconds, wallSeconds: cpuSeconds, megabytes };
    return { usages: new Map([['sim', usage]]), failure: usage ? undefined : 'sim exited with 2' };
  };
}

describe('the comparison with a baseline', () => {
  const [same, slower, larger] = [10, 13, 10].map((seconds, i) => [seconds, i === 2 ? 1300 : 1000]);

  test.each([
    ['a fifth more is accepted', [[12, 1200]], []],
    ['more CPU time is a loss', [slower], ['cpuSeconds']],
    ['more memory is a loss', [larger], ['megabytes']],
    ['three good pairs of seven do not hide a loss', [slower, same], ['cpuSeconds']],
    ['three bad pairs of seven are no loss', [same, slower], []],
  ])('%s', async (_, usages, losses) => {
    expect(await compareCase(runsOf(...usages), runsOf(same))).toMatchObject([{ name: 'sim', losses }]);
  });

  test('the builds alternate in going first, and the number of runs does not depend on the result', async () => {
    for (const usage of [same, slower]) {
      let order = '';
      const logged = (letter, run) => () => ((order += letter), run());
      await compareCase(logged('o', runsOf(usage)), logged('b', runsOf(same)));
      expect(order).toBe('boobboobboobbo');
    }
  });

  test('a ratio is that of a pair, so the speed of the machine may change between pairs', async () => {
    const runs = (...seconds) => runsOf(...seconds.map((one) => [one, 1]));
    const [row] = await compareCase(runs(10, 10, 10, 20, 20, 20, 20), runs(10, 10, 10, 10, 20, 20, 20));
    expect(row).toMatchObject({ ratios: { cpuSeconds: 1 }, losses: [] });
  });

  test.each([
    [1, 0.98, 1],
    [1.3, 0, 0.17],
    [1.5, 0, 0.01],
  ])(
    'with noise of up to a half, a true ratio of %d passes in %d to %d of the trials',
    async (ratio, min, max) => {
      let state = 1;
      const noise = () => 1 + (0.5 * (state = (state * 48_271) % 2_147_483_647)) / 2_147_483_647;
      const noisy = (seconds) => () => runsOf([seconds * noise(), 100])();
      const trials = 4000;
      let passes = 0;
      for (let i = 0; i < trials; i++)
        if ((await compareCase(noisy(10 * ratio), noisy(10)))[0].losses.length === 0) passes++;
      expect(passes / trials).toBeGreaterThanOrEqual(min);
      expect(passes / trials).toBeLessThanOrEqual(max);
    },
  );

  test('a difference near the resolution of the clock is ignored', async () => {
    expect(await compareCase(runsOf([0.04, 50]), runsOf([0.03, 50]))).toMatchObject([{ losses: [] }]);
  });

  test('a command that fails is an error, and is not compared if it fails in any run of the baseline', async () => {
    await expect(compareCase(runsOf([]), runsOf(same))).rejects.toThrow('sim exited with 2');
    for (const baseline of [runsOf([]), runsOf(same, same, [])])
      expect(await compareCase(runsOf(same), baseline)).toMatchObject([{ ratios: undefined }]);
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
