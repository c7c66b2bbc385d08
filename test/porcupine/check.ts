/**
 * The step `porcupine` of the release check. Porcupine checks the histories of some scenarios and swarm seeds, and must
 * also reject each of them after one read was changed to a stale one.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { exportHistory } from '../../sim/runner/history-export.ts';
import { loadScenario, type ScenarioSource } from '../../sim/runner/source.ts';
import { toolCache } from '../tools.ts';
import { scenarioSourceOf } from '../../sim/dispatch/source.ts';

interface Operation {
  readonly Input: { Op: string; Key: unknown; Value: unknown; Serializable?: boolean; Revision?: number };
  readonly Output: { Value: unknown; Unknown?: boolean };
  readonly Call: number;
  readonly Return: number;
}

/** The shipped scenarios have long histories with few unknown outcomes. The swarm has every kind of operation. */
const shipped = ['leader-crash', 'leader-partition', 'power-loss', 'inconsistent-revision'];
const sources: readonly ScenarioSource[] = [
  ...shipped.map((file) => ({ type: 'file', file }) as const),
  ...Array.from({ length: 8 }, () => scenarioSourceOf({ type: 'swarm', scope: 'store' })),
];
/** The step fails if more histories than this share are too hard, because it would then show little. */
const undecidedShareMax = 0.5;

/** Makes a read return a value that was overwritten before the read began. Returns false if no read is suitable. */
function makeStale(history: readonly Operation[]): boolean {
  for (const read of history) {
    const { Op, Key, Serializable, Revision } = read.Input;
    if (Op !== 'read' || Serializable === true || Revision !== undefined || read.Output.Unknown === true)
      continue;
    const writes = history.filter(
      ({ Input, Return }) => Input.Op === 'write' && Input.Key === Key && Return < read.Call,
    );
    const overwritten = writes.find(({ Return }) => Return < writes.at(-1)!.Call);
    if (overwritten === undefined) continue;
    read.Output.Value = overwritten.Input.Value;
    return true;
  }
  return false;
}

const directory = mkdtempSync(join(tmpdir(), 'drydock-porcupine-'));
process.on('exit', () => rmSync(directory, { recursive: true }));
const program = join(directory, 'porcupine');
const env = { ...process.env, PATH: `${toolCache}/go/bin:${process.env['PATH']}` };
execFileSync('go', ['build', '-o', program, '.'], { cwd: import.meta.dirname, env, stdio: 'inherit' });

function check(history: readonly Operation[]): string {
  const file = join(directory, 'history.json');
  writeFileSync(file, JSON.stringify(history));
  return execFileSync(program, [file], { encoding: 'utf8' }).trim();
}

const firstSeed = Number(process.argv[2] ?? 1);
const totals = { operations: 0, accepted: 0, undecided: 0, corruptedAndRejected: 0 };
const problems: string[] = [];
for (const [i, source] of sources.entries()) {
  const seed = firstSeed + i;
  const scenario = loadScenario(source, seed);
  const history = JSON.parse(await exportHistory(scenario, seed, 'porcupine')) as Operation[];
  const verdict = check(history);
  console.log(`${scenario.name}, seed ${seed}: ${history.length} operations, ${verdict}`);
  if (verdict === 'Illegal') problems.push(`the history of seed ${seed} is not linearizable`);
  if (verdict === 'Unknown') totals.undecided++;
  if (verdict !== 'Ok') continue;
  totals.accepted++;
  totals.operations += history.length;
  if (!makeStale(history)) continue;
  const corrupted = check(history);
  if (corrupted === 'Ok') problems.push(`a stale read in the history of seed ${seed} was accepted`);
  if (corrupted === 'Illegal') totals.corruptedAndRejected++;
}
if (totals.undecided > undecidedShareMax * sources.length) problems.push('too many histories are undecided');
if (totals.corruptedAndRejected === 0) problems.push('no corrupted history was rejected');
console.log(totals);
for (const problem of problems) console.error(problem);
process.exitCode = problems.length > 0 ? 1 : 0;
