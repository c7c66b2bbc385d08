import { Command } from 'commander';
import { afterEach, describe, expect, it, vi } from 'vitest';

import { addTestCommand } from '../../src/cli/commands/sim/test/test.ts';
import { rejectForeignFlags } from '../../src/cli/commands/sim/test/help.ts';

afterEach(() => vi.restoreAllMocks());

function createSim(): Command {
  const sim = new Command('drydock').exitOverride().command('sim');
  addTestCommand(sim);
  return sim;
}

/** Returns what `drydock sim WORDS` prints. */
function help(words: string): string {
  let text = '';
  const write = vi.spyOn(process.stdout, 'write').mockImplementation((part) => Boolean((text += part)));
  expect(() => createSim().parse(words.split(' '), { from: 'user' })).toThrow(
    expect.objectContaining({ exitCode: 0 }),
  );
  write.mockRestore();
  return text;
}

const flagsIn = (text: string): string[] =>
  [...text.matchAll(/^ {2}(?:-\w, )?(--[\w-]+)/gm)]
    .map(([, flag]) => flag)
    .filter((flag) => flag !== '--help');

const controllerOnly =
  '--controller --changes --controller-arg --controller-env --image --service-account --native --ignore --settle --minutes --first-seed --continue --plan --only-changes';
const applicationOnly =
  '--from --since --service --group --complete --failover --max-outage --min-availability --max-lost-requests --max-downtime --load-balancer-delay --quorum --policy --zones --node-capacity --cache --write-baseline --write-behaviours --patch --skip-remedies --details --markdown --sarif --sarif-source';

describe.each([
  ['an application', [], 'test --help', controllerOnly, 'requires --controller', '--details'],
  [
    'a controller',
    ['--controller', 'x'],
    'test --controller --help',
    applicationOnly,
    'cannot be combined with --controller',
    '--ignore',
  ],
])('`sim test` for %s', (_, mode, words, others, message, lastCommonFlag) => {
  const foreign = others.split(' ');
  const { options } = createSim().commands[0];

  it('has the usage, examples and common flags in the first 30 lines of its help', () => {
    const screen = help(words).split('\n').slice(0, 30).join('\n');
    expect(screen).toMatch(
      /^Usage: drydock sim test [^]*^Examples:\n( {2}drydock sim test .*\n){3}[^]*^Common/m,
    );
    expect(flagsIn(screen).slice(0, 5).at(-1)).toBe(lastCommonFlag);
  });

  it('lists each of its flags once, under a topic, and none of the other tool', () => {
    const own = options.map(({ long }) => long).filter((flag) => !foreign.includes(flag));
    expect(flagsIn(help(words)).toSorted()).toEqual(own.toSorted());
    expect(help(words)).toMatch(/^Other options:\n {2}-h, --help .*\n\n/m);
  });

  it('rejects exactly the flags of the other tool', () => {
    for (const { long, required, argChoices = ['x'] } of options) {
      if (long === '--controller') continue;
      const [command] = createSim().commands;
      command.parseOptions([...mode, long, ...(required ? [argChoices[0]] : [])]);
      if (foreign.includes(long)) expect(() => rejectForeignFlags(command)).toThrow(`${long} ${message}`);
      else expect(() => rejectForeignFlags(command), long).not.toThrow();
    }
  });
});

describe('the help of `sim test`', () => {
  it.each(['test --controller -h', 'test . --controller x --help', 'test --help --controller x'])(
    'is that of controllers for `sim %s`',
    (words) => expect(help(words)).toBe(help('test --controller --help')),
  );

  it('is that of applications for `sim help test`, and points to the other', () => {
    const text = help('help test');
    expect(text).toBe(help('test --help'));
    expect(text).toContain('drydock sim test --controller --help');
  });

  it('names the kinds of fault of each tool only', () => {
    expect(help('test --help')).toMatch(/zone-loss/);
    expect(help('test --help')).not.toMatch(/interrupt/);
    expect(help('test --controller --help')).toMatch(/crash,stale,hide,interrupt,random/);
    expect(help('test --controller --help')).not.toMatch(/zone-loss/);
  });
});
