/** Reads `cluster.counters`, and checks the names with which behaviours refer to counters, disks and volumes. */

import { suggestion } from '../../../src/base/nearest.ts';
import type { Behaviour } from '../containers/behaviour.ts';
import { objectSchema, type Report, type Schema } from '../input/schema.ts';

export interface Counter {
  readonly capacity: number;
  /** What has this capacity. Defaults to `cluster`. */
  readonly per?: 'cluster' | 'node' | 'container';
  /** What a start or a request does if the counter is used up. Defaults to `fail`. */
  readonly exhausted?: 'fail' | 'wait';
}

export type Counters = Readonly<Record<string, Counter>>;

export const countersSchema: Schema = {
  type: 'object',
  additionalProperties: objectSchema(
    {
      capacity: { type: 'integer', minimum: 1, maximum: 1e9 },
      per: { enum: ['cluster', 'node', 'container'] },
      exhausted: { enum: ['fail', 'wait'] },
    },
    ['capacity'],
  ),
};

const spaces = ['disk', 'volume'];

export function validateCounters(
  counters: Counters,
  behaviours: readonly Behaviour[],
  report: Report,
  reportUnused = report,
): void {
  const known = [...spaces, ...Object.keys(counters)];
  const used = new Set<string>();
  for (const [i, { uses, serve }] of behaviours.entries()) {
    const check = (path: readonly string[], amounts = {}, names = known): void => {
      for (const name of Object.keys(amounts)) {
        used.add(name);
        if (!names.includes(name))
          report(
            ['behaviours', i, ...path, name],
            ` is not a counter; use ${names.join(', ')}, or add it to \`cluster.counters\`${suggestion(name, names)}`,
          );
      }
    };
    check(['uses'], uses);
    check(['serve', 'holds'], serve?.holds);
    check(['serve', 'leaves'], serve?.leaves, ['memory', ...known]);
  }
  for (const name of Object.keys(counters)) {
    const path = ['cluster', 'counters', name];
    if ([...spaces, 'cpu', 'memory'].includes(name)) report(path, ' has a reserved name; rename it');
    else if (!used.has(name))
      reportUnused(path, " has no effect; add it to a behaviour's `uses` or `serve.holds`");
  }
}
