/** What etcdctl 3.5 prints for a real etcd, so that most runs can compare drydock without starting etcd. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';

import { isThorough } from '../thorough.ts';
import type { Flavour } from './etcd-process.ts';

export type Outcome = readonly [code: number | null, stdout: unknown, stderr: string];
type Entry = readonly [command: string, ...Outcome];

const isUpdating = process.env['UPDATE'] === '1';
const remedy = 'record again with UPDATE=1 npm run test:system -- e2e/etcdctl';

/** The implementations that a recorded suite runs against. etcd is first, because it writes the recording. */
export const flavours: readonly Flavour[] = isUpdating || isThorough ? ['etcd', 'drydock'] : ['drydock'];

export interface Recording {
  observe(command: string, outcome: Outcome): void;
  /** Must be called only if all tests of the suite have passed. */
  finish(): void;
}

/** Opens a recording to compare with it. With UPDATE=1, a real etcd replaces it instead, but drydock never does. */
export function openRecording(name: string, flavour: Flavour): Recording {
  const path = join(import.meta.dirname, 'etcdctl-recordings', `${name}.jsonl`);
  return isUpdating && flavour === 'etcd' ? recordTo(path) : compareWith(path);
}

function recordTo(path: string): Recording {
  const lines: string[] = [];
  return {
    observe: (command, outcome) => lines.push(`${JSON.stringify([command, ...outcome])}\n`),
    finish: () => writeFileSync(path, lines.join('')),
  };
}

function compareWith(path: string): Recording {
  const lines = readFileSync(path, 'utf8').trimEnd().split('\n');
  const unused = lines.map((line) => JSON.parse(line) as Entry);
  return {
    observe(command, outcome) {
      const index = unused.findIndex(([recorded]) => recorded === command);
      if (index === -1) throw new Error(`etcdctl ${command} has no recording in ${path}: ${remedy}`);
      const [entry] = unused.splice(index, 1);
      const message = `etcdctl ${command} (if the commands or the release of etcd have changed, ${remedy})`;
      // The assertion is soft, so that one run shows all differences.
      expect.soft([command, ...outcome], message).toEqual(entry);
    },
    finish: () => expect(unused, `${path} has commands that did not run: ${remedy}`).toEqual([]),
  };
}
