import { join } from 'node:path';

import { beforeAll, describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import type { Node } from '../../src/api/types/node.ts';
import { policies } from '../../src/scheduler/policies/registry.ts';
import { prepareTrace, runFgd } from '../../bench/scheduling/experiments/fgd/experiment.ts';
import {
  distance,
  readPublishedRuns,
  type PublishedRun,
} from '../../bench/scheduling/experiments/fgd/published.ts';
import {
  nodeListPath,
  podListPath,
  readOpenbNodes,
  readOpenbPods,
} from '../../bench/scheduling/traces/openb.ts';
import { requires } from '../requirements.ts';
import { shareOf } from '../thorough.ts';
import { referenceData } from '../tools.ts';

const data = referenceData;

/**
 * Tolerances in percentage points. The authors rounded to hundredths, and rounded allocation before averaging
 * it.
 */
const tolerances = { allocatedPercent: 0.01, fragmentedPercent: 0.00501, fragmentedOfFreePercent: 0.00501 };

describe('the experiment of "Beware of Fragmentation"', requires('fgd-data'), () => {
  let nodes: readonly Node[];
  let published: readonly PublishedRun[];
  beforeAll(() => {
    nodes = readOpenbNodes(nodeListPath(join(data, 'openb'), 'gpu')).rows;
    published = readPublishedRuns(join(data, 'fgd/expected'));
  });

  const runs = [
    ['dot-product', 'default'],
    ['gpu-clustering', 'default'],
    ['gpu-packing', 'default'],
    ['best-fit', 'default'],
    ['fgd', 'default'],
    ['fgd', 'multigpu50'],
  ];

  it.each(shareOf(runs, 2))('reproduces the published curves for policy %s and pod list %s', (name, list) => {
    const policy = must(policies.find((each) => each.name === name));
    const expected = published.find((run) => run.list === list && run.policy === name && run.seed === 42);
    const trace = prepareTrace(nodes, readOpenbPods(podListPath(join(data, 'openb'), list)).rows);
    const { columns } = runFgd(trace, policy, 42);
    for (const figure of ['allocatedPercent', 'fragmentedPercent', 'fragmentedOfFreePercent'] as const) {
      expect(distance(columns, must(expected), figure), figure).toBeLessThanOrEqual(tolerances[figure]);
    }
  });
});
