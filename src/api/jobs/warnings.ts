import { mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { podWarnings } from '../pods/warnings.ts';

const manyCompletions = 100_000;
const highParallelism = 10_000;

/** Returns the warnings for the Job spec at `path`. */
export function jobWarnings(spec: JsonMap, path: string): string[] {
  const isVeryLarge =
    spec['completionMode'] === 'Indexed' &&
    Number(spec['completions'] ?? 0) > manyCompletions &&
    Number(spec['parallelism'] ?? 0) > highParallelism;
  return [
    ...(isVeryLarge
      ? [
          `${path}: In Indexed Jobs with a number of completions higher than 10^5 and a parallelism higher than 10^4, Kubernetes might not be able to track completedIndexes when a big number of indexes fail`,
        ]
      : []),
    ...podWarnings(mapOf(spec['template']), `${path}.template`),
  ];
}
