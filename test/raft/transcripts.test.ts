import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { ConfChanges } from './confchange-command.ts';
import { replay } from './data-driven.ts';
import type { Command } from './data-driven.ts';
import { Interaction } from './interaction.ts';
import { runQuorum } from './quorum-command.ts';

/**
 * `UPDATE=1 npx vitest run test/raft/transcripts.test.ts` rewrites the transcripts. Commit a change only if
 * you understand its cause.
 */
const root = join(import.meta.dirname, 'transcripts');

/** Runs the commands of one file. Each file gets a new environment. */
type Environment = (command: Command) => readonly string[];

function describeTranscripts(title: string, directory: string, environment: () => Environment): void {
  describe(title, () => {
    const names = readdirSync(directory).filter((name) => name.endsWith('.txt'));
    for (const name of names.toSorted()) {
      it(name, () => {
        const file = join(directory, name);
        const recorded = readFileSync(file, 'utf8');
        const replayed = replay(recorded, environment());
        if (process.env['UPDATE'] === '1') writeFileSync(file, replayed);
        else expect(replayed).toBe(recorded);
      });
    }
  });
}

describeTranscripts('transcripts of clusters', root, () => {
  const interaction = new Interaction();
  return (command) => interaction.run(command);
});

describeTranscripts('transcripts of quorums', join(root, 'quorum'), () => runQuorum);

describeTranscripts('transcripts of membership changes', join(root, 'confchange'), () => {
  const changes = new ConfChanges();
  return (command) => changes.run(command);
});
