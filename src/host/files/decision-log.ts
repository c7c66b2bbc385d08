import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import type { DecisionRecord } from '../../scheduler/decision-record.ts';
import { UserError } from '../../base/user-error.ts';
import { readInput } from './input-file.ts';
import { backupsOf, RotatingFile } from './rotating-file.ts';

/** In the data directory of a server. */
export const decisionLogName = 'decisions.jsonl';

/** A line of the log. */
export interface LoggedDecision extends DecisionRecord {
  /** By the clock of the host, RFC 3339. */
  readonly time: string;
}

/** Writes each decision as one line of JSON. Full, the file is put aside, and the one before it goes. @throws UserError */
export function openDecisionLog(path: string, megabytesMax: number): (record: DecisionRecord) => void {
  const bounds = {
    bytesMax: megabytesMax * 1024 * 1024,
    backupsMax: 1,
    daysMax: Infinity,
    compresses: false,
  };
  const fail = (error: Error): never => {
    throw new UserError(`the decision log ${path} cannot be written: ${error.message}`, { cause: error });
  };
  const log = new RotatingFile(path, bounds, fail);
  return (record) => {
    const line: LoggedDecision = { time: new Date().toISOString(), ...record };
    log.write(`${JSON.stringify(line)}\n`);
  };
}

/** The same for a simulated cluster, whose time is its own: the file is written anew. @throws UserError */
export function writeDecisions(path: string): (record: DecisionRecord) => void {
  const write = (text: string, flag: 'w' | 'a'): void => {
    try {
      writeFileSync(path, text, { flag });
    } catch (error) {
      throw new UserError(`${path} cannot be written: ${(error as Error).message}`, {
        exitCode: 2,
        cause: error,
      });
    }
  };
  write('', 'w');
  return (record) => {
    const line: LoggedDecision = { time: new Date(record.atMillis).toISOString(), ...record };
    write(`${JSON.stringify(line)}\n`, 'a');
  };
}

/** The last decision about a pod in these logs and what was put aside of them; `pod` is `namespace/name`. */
export function findDecision(paths: readonly string[], pod: string): LoggedDecision | undefined {
  const found = paths.map((path) => {
    // Their names are in order of time.
    const backups = backupsOf(path).map(({ name }) => join(dirname(path), name));
    for (const file of [path, ...backups.toSorted().toReversed()]) {
      const decision = lastIn(readInput(file) ?? '', pod);
      if (decision !== undefined) return decision;
    }
    return undefined;
  });
  return found
    .filter((each) => each !== undefined)
    .toSorted((a, b) => (a.time < b.time ? -1 : 1))
    .at(-1);
}

function lastIn(text: string, pod: string): LoggedDecision | undefined {
  const at = text.lastIndexOf(`,"pod":${JSON.stringify(pod)},`);
  if (at < 0) return undefined;
  const end = text.indexOf('\n', at);
  // The last line may still be on its way to the file.
  if (end < 0) return lastIn(text.slice(0, text.lastIndexOf('\n') + 1), pod);
  return JSON.parse(text.slice(text.lastIndexOf('\n', at) + 1, end)) as LoggedDecision;
}
