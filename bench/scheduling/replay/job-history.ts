import { createReadStream, existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';

import { UserError } from '../../../src/base/user-error.ts';
import type { DecisionRecord } from '../../../src/scheduler/cycle/decision-record.ts';
import type { LoggedDecision } from './decision-log.ts';
import { recordInput } from '../../../src/host/files/recorded-inputs.ts';

/** What the logs of a replay say about one job. */
export interface JobHistory {
  /** The job, as `namespace/name`. */
  readonly job: string;
  /** In order, and at least one. */
  readonly decisions: readonly LoggedDecision[];
  /** The nodes' scores at the job's last start, or their rejections if it never started. */
  readonly explanation?: DecisionRecord | undefined;
}

/** Reports whether the file is the decision log of a replay, as opposed to that of a scheduler. */
export async function isReplayLog(path: string): Promise<boolean> {
  if (!existsSync(path)) return false;
  for await (const line of linesOf(path)) return line.startsWith('{"at":');
  return false;
}

/**
 * Reads the history of a job, or of the job of a gang's pod such as `default/job-7-0`. The explanation comes from
 * the file `explanations-*` beside the log.
 *
 * @throws UserError
 */
export async function readJobHistory(path: string, key: string): Promise<JobHistory> {
  let job = key;
  let decisions = await entriesOf<LoggedDecision>(path, job);
  const [, gang, index] = /^(.+)-(\d+)$/.exec(key) ?? [];
  if (decisions.length === 0 && gang !== undefined) {
    job = gang;
    decisions = await entriesOf<LoggedDecision>(path, job);
    if (Number(index) >= podCountOf(decisions)) decisions = [];
  }
  if (decisions.length === 0)
    throw new UserError(`${path} has no decision for ${key}: the jobs' names are in jobs.csv`);
  const explanations = join(dirname(path), basename(path).replace(/^decisions-/, 'explanations-'));
  if (basename(explanations) === basename(path) || !existsSync(explanations)) return { job, decisions };
  const pod = job === key && podCountOf(decisions) > 0 ? `${job}-0` : key;
  const start = decisions.findLast(({ node }) => node !== null);
  const explanation = (await entriesOf<DecisionRecord>(explanations, pod)).findLast(({ node, atMillis }) =>
    start === undefined ? node === null : node !== null && atMillis === start.at,
  );
  return { job, decisions, explanation };
}

/** Returns the number of pods of a gang that started, or 0. */
function podCountOf(decisions: readonly LoggedDecision[]): number {
  const nodes = decisions.find((decision) => decision.nodes !== undefined)?.nodes ?? {};
  return Object.values(nodes).reduce((sum, count) => sum + count, 0);
}

async function entriesOf<T>(path: string, pod: string): Promise<T[]> {
  const field = `,"pod":${JSON.stringify(pod)},`;
  const entries: T[] = [];
  let number = 0;
  for await (const line of linesOf(path)) {
    number++;
    if (!line.includes(field)) continue;
    try {
      entries.push(JSON.parse(line) as T);
    } catch (error) {
      throw new UserError(`${path}:${number}: invalid JSON: run the replay again`, { cause: error });
    }
  }
  return entries;
}

async function* linesOf(path: string): AsyncIterable<string> {
  recordInput(path);
  const input = createReadStream(path);
  try {
    yield* createInterface({ input });
  } catch (error) {
    throw new UserError(`failed to read ${path}: ${(error as Error).message}`, { cause: error });
  } finally {
    input.destroy();
  }
}
