import { UserError } from '../../../../src/base/user-error.ts';
import type { PolicySource } from '../../../../src/scheduler/framework.ts';
import { policySeedOf } from '../../replay/policy-seed.ts';
import {
  nodeListPath,
  openbPodLists,
  podListPath,
  readOpenbNodes,
  readOpenbPods,
} from '../../traces/openb.ts';
import { validRows } from '../../traces/rows.ts';
import { prepareTrace, runFgd, type FgdRun } from './experiment.ts';
import { readPublishedRuns, type PublishedRun } from './published.ts';

interface FgdSweepOptions {
  /** The directory of the openb trace. */
  readonly directory: string;
  /** Comma-separated names of pod lists, or `all`. */
  readonly lists: string;
  readonly policies: readonly PolicySource[];
  readonly seeds: readonly number[];
  /** Names of metrics and paths of files, as for a replay. */
  readonly metrics?: readonly string[] | undefined;
  /** The directory of the authors' results, if the runs are to be compared with them. */
  readonly publishedDirectory: string | undefined;
  readonly onWarning: (line: string) => void;
  /** Called before each run. */
  readonly onProgress: (name: string, done: number, total: number) => void;
}

/** One run with its parameters, and the authors' result for the same parameters. */
export interface NamedRun extends FgdRun {
  readonly list: string;
  readonly policy: string;
  readonly seed: number;
  readonly published: PublishedRun | undefined;
}

/** Runs the experiment for every combination of pod list, policy and seed. @throws UserError */
export function sweepFgd(options: FgdSweepOptions): readonly NamedRun[] {
  const { directory, policies, seeds, publishedDirectory, onWarning, onProgress } = options;
  const known = openbPodLists(directory);
  const lists = options.lists === 'all' ? known : options.lists.split(',').map((name) => name.trim());
  const missing = lists.find((name) => !known.includes(name));
  if (missing !== undefined) {
    const message = `unknown pod list ${JSON.stringify(missing)} in ${directory}: expected one of ${known.join(', ')}`;
    throw new UserError(message, { exitCode: 2 });
  }
  const publishedRuns = publishedDirectory === undefined ? [] : readPublishedRuns(publishedDirectory);
  if (publishedDirectory !== undefined && !publishedRuns.some(({ seed }) => seeds.includes(seed)))
    onWarning('--published has no effect, because it has none of these seeds: the paper uses --seeds 42..51');
  const nodes = validRows(nodeListPath(directory, 'gpu'), readOpenbNodes, onWarning);
  // Read all lists first, so that an invalid one is not reported after an hour of runs.
  const podLists = lists.map(
    (list) => [list, validRows(podListPath(directory, list), readOpenbPods, onWarning)] as const,
  );
  const total = lists.length * policies.length * seeds.length;
  const runs: NamedRun[] = [];
  for (const [list, pods] of podLists) {
    const trace = prepareTrace(nodes, pods);
    for (const policy of policies) {
      for (const seed of seeds) {
        onProgress(`${list} ${policy.name} ${seed}`, runs.length, total);
        const published = publishedRuns.find(
          (each) => each.list === list && each.policy === policy.name && each.seed === seed,
        );
        runs.push({
          list,
          policy: policy.name,
          seed,
          ...runFgd(trace, policy.create(policySeedOf(seed)), seed, options.metrics),
          published,
        });
      }
    }
  }
  return runs;
}
