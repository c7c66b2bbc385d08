import { execFileSync } from 'node:child_process';
import { Command } from 'commander';
import { describe, expect, it, vi } from 'vitest';

import { addBenchCommand } from '../../src/cli/commands/bench/bench.ts';
import { addCompletionCommand } from '../../src/cli/commands/completion.ts';
import { addUpCommand } from '../../src/cli/commands/up.ts';
import { requires } from '../requirements.ts';

const program = new Command('drydock');
addUpCommand(program);
await addBenchCommand(program);
addCompletionCommand(program);

/** Returns the script that the command prints. */
function scriptFor(shell: string): string {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  try {
    program.parse(['completion', shell], { from: 'user' });
    return write.mock.calls.map(([text]) => String(text)).join('');
  } finally {
    write.mockRestore();
  }
}

/** Returns the completions that bash offers after these words, once it has loaded the script. */
function complete(...words: readonly string[]): readonly string[] {
  const quoted = words.map((word) => `'${word}'`).join(' ');
  const script = `COMP_WORDS=(drydock ${quoted}); COMP_CWORD=${words.length}; _drydock; echo "\${COMPREPLY[*]}"`;
  const output = execFileSync('bash', ['-c', `${scriptFor('bash')}\n${script}`], { encoding: 'utf8' });
  return output.trim().split(' ');
}

describe('bash completion', requires('bash'), () => {
  it('offers commands, flags, subcommands and the choices of arguments', () => {
    expect(complete('')).toEqual(['up', 'bench', 'completion', 'help']);
    expect(complete('u')).toEqual(['up']);
    expect(complete('up', '--se')).toEqual(['--servers']);
    expect(complete('up', '--servers', '3', '--ag')).toEqual(['--agents']);
    expect(complete('bench', 'c')).toEqual(['compare']);
    expect(complete('bench', 'replay', '--po')).toContain('--policies');
    expect(complete('completion', '')).toEqual(expect.arrayContaining(['bash', 'zsh', 'fish']));
  });
});

it('lists every command in the fish script', () => {
  for (const name of ['up', 'bench', 'completion']) {
    expect(scriptFor('fish')).toContain(`__fish_use_subcommand -a ${name} `);
  }
});
