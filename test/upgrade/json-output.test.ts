import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { requires } from '../requirements.ts';
import { releaseRoot, Workspace } from './builds.ts';

/** These maps are keyed by what happened in the run, which depends on the trace. */
const counters = new Set(['steps', 'faults', 'points', 'branches', 'probes']);

/** Returns the path and type of every value, with all items of a list under one path. */
function fieldsOf(value, path = '') {
  if (Array.isArray(value)) return [`${path}: list`, ...value.flatMap((item) => fieldsOf(item, `${path}[]`))];
  if (typeof value !== 'object' || value === null) return [`${path}: ${typeof value}`];
  return Object.entries(value).flatMap(([key, item]) =>
    fieldsOf(counters.has(key) && typeof item === 'object' ? true : item, `${path}.${key}`),
  );
}

const scenario = join(releaseRoot, 'scenarios/brief-outages.yaml');
const trace = '--trace synthetic,nodes=5,jobs=50 --jobs 1';

describe('the JSON output of the release', { ...requires('release'), timeout: 120_000 }, () => {
  let workspace;
  beforeAll(() => void (workspace = new Workspace()));
  afterAll(() => workspace.close());

  it.each([
    ['sim', `sim ${scenario}`],
    ['a sweep', `sim ${scenario} --seeds 1..2 --jobs 1 --twice`],
    ['sim replay', `sim replay ${scenario} --seed 1 --futures 1 --points 1`],
    ['bench compare', `bench compare ${trace} --seeds 1..2 --faults --patience 60`],
  ])('has no field that %s has lost', async (_, command) => {
    const [released, current] = await Promise.all(
      ['released', 'current'].map(async (build) =>
        fieldsOf(JSON.parse(await workspace.run(build, ...command.split(' '), '--json'))),
      ),
    );
    expect(released.length).toBeGreaterThan(1);
    expect(released.filter((field) => !current.includes(field))).toEqual([]);
  });
});
