import { readdirSync } from 'node:fs';
import { dirname } from 'node:path';

import type { DecisionRecord } from '../../scheduler/cycle/decision-record.ts';
import { readInputBytes } from './input-file.ts';
import { selectBackups } from './log-backups.ts';
import { RotatingFile } from './rotating-file.ts';
import { checkOutputs, writeOutput } from './output-path.ts';

/** File name of the decision log in a server's data directory. */
export const decisionLogName = 'decisions.jsonl';

/** One line of the decision log. */
export interface LoggedDecision extends DecisionRecord {
  /** Time of the decision in RFC 3339 format, by the host's clock. */
  readonly time: string;
}

/**
 * Returns a function that appends each decision as a JSON line. The file is rotated at `megabytesMax`, and
 * one backup is retained.
 */
export function openDecisionLog(path: string, megabytesMax: number): (record: DecisionRecord) => void {
  const bounds = {
    bytesMax: megabytesMax * 1024 * 1024,
    backupsMax: 1,
    daysMax: Infinity,
    compresses: false,
  };
  const log = new RotatingFile(path, bounds);
  return (record) => {
    const line: LoggedDecision = { time: new Date().toISOString(), ...record };
    void log.write(`${JSON.stringify(line)}\n`);
  };
}

/**
 * Like `openDecisionLog`, but for a simulation: it uses simulated time and never rotates. The first decision replaces
 * the file, and `finish` empties it if there was none.
 *
 * @throws UserError
 */
export function openSimulatedDecisionLog(path: string): {
  write(record: DecisionRecord): void;
  finish(): void;
} {
  const output = { flag: '--decisions', path };
  checkOutputs(output);
  let mode: 'w' | 'a' = 'w';
  const add = (text: string): void => {
    writeOutput(output, text, mode);
    mode = 'a';
  };
  return {
    write(record) {
      const line: LoggedDecision = { time: new Date(record.atMillis).toISOString(), ...record };
      add(`${JSON.stringify(line)}\n`);
    },
    finish: () => add(''),
  };
}

/** Returns the latest decision for `pod` (`namespace/name`) in the given logs and their backups. */
export function findDecision(paths: readonly string[], pod: string): LoggedDecision | undefined {
  const found = paths.map((path) => {
    const backups = selectBackups(path, readdirSync(dirname(path)));
    for (const file of [path, ...backups.map((backup) => backup.path)]) {
      // A log that is being written may end within a character.
      const decision = findLastDecision(readInputBytes(file)?.toString() ?? '', pod);
      if (decision !== undefined) return decision;
    }
    return undefined;
  });
  return found
    .filter((each) => each !== undefined)
    .toSorted((a, b) => (a.time < b.time ? -1 : 1))
    .at(-1);
}

function findLastDecision(text: string, pod: string): LoggedDecision | undefined {
  const at = text.lastIndexOf(`,"pod":${JSON.stringify(pod)},`);
  if (at < 0) return undefined;
  const end = text.indexOf('\n', at);
  // The last line may be only partially written.
  if (end < 0) return findLastDecision(text.slice(0, text.lastIndexOf('\n') + 1), pod);
  return JSON.parse(text.slice(text.lastIndexOf('\n', at) + 1, end)) as LoggedDecision;
}
