import { describe, expect, it } from 'vitest';

import { readCosts, rotationCpuSecondsMax, sumCpuSeconds, totalCpuSecondsMax, updateCosts } from './costs.ts';
import { rotationAt, sampleOf } from './history.ts';
import { planRun } from './plan.ts';
import { listTestFiles } from './projects.ts';
import { rankRelated } from './related.ts';
import { selectRotation, selectShard } from './selection.ts';
import { describeExcess } from './unit-cost-reporter.ts';
import {
  readUnitCosts,
  sumUnitCosts,
  unitBudgetOf,
  unitTotalCpuSecondsMax,
  updateUnitCosts,
} from './unit-costs.ts';

const costs = readCosts();
const files = listTestFiles('slow', 'system');
const costOf = (selected) => sumCpuSeconds(costs.filter(({ file }) => selected.includes(file)));
const mapOf = (object) => new Map(Object.entries(object));
const select = (rotation, priorities = {}) =>
  selectRotation(costs, { rotation, failed: [], related: [], ...priorities });

describe('the table of costs', () => {
  it('has one row for each system and slow file', () => {
    const listed = costs.map(({ file }) => file).toSorted();
    expect(listed, 'run .ci/run --measure FILE').toEqual(files);
  });

  it('stays within the total budget', () => {
    expect(costOf(files), 'make a test cheaper').toBeLessThanOrEqual(totalCpuSecondsMax);
  });

  it('keeps the turn of a file that is measured again, and gives a new file the cheapest turn', () => {
    const known = ['core', 0, 1, 2, 3, 4, 5, 6, 7].map((turn) => ({ file: `${turn}`, cpuSeconds: 9, turn }));
    const measured = ['2', 'new'].map((file) => ({ file, cpuSeconds: 1 }));
    expect(updateCosts(known, measured)).toEqual(
      known.toSpliced(3, 1, { file: '2', cpuSeconds: 1, turn: 2 }, { file: 'new', cpuSeconds: 1, turn: 2 }),
    );
  });
});

describe('the table of unit costs', () => {
  const unitFiles = listTestFiles('unit');
  const unitCosts = readUnitCosts();

  it('has no file above its budget', () => {
    const above = unitFiles.filter((file) => unitCosts.get(file) > unitBudgetOf(file));
    expect(above, 'make the file cheaper, or name it *.slow.test.ts').toEqual([]);
  });

  it('stays within the total budget', () => {
    expect(sumUnitCosts(unitFiles, unitCosts), 'make a test cheaper').toBeLessThanOrEqual(
      unitTotalCpuSecondsMax,
    );
  });

  it('counts a file without a row, but not a row without a file', () => {
    expect(sumUnitCosts(['listed', 'new'], mapOf({ listed: 3, deleted: 5 }))).toBe(3.25);
  });

  it('keeps the rows of files that were not measured, and drops those of cheap and deleted files', () => {
    const known = mapOf({ kept: 3, faster: 4, slower: 2, deleted: 5 });
    const measured = mapOf({ faster: 0.9, slower: 6.2, new: 1.6 });
    expect(updateUnitCosts(['kept', 'faster', 'slower', 'new', 'cheap'], known, measured)).toEqual(
      mapOf({ kept: 3, slower: 6, new: 2 }),
    );
  });

  it('is not needed to report a file far above its budget', () => {
    const measured = mapOf({ near: 2 * unitBudgetOf('near'), far: 100 });
    expect(describeExcess(measured)).toEqual([expect.stringMatching(/^far took 100 CPU seconds/)]);
  });
});

describe('a rotation', () => {
  it.each([0, 1, 2, 3, 4, 5, 6, 7])('has the core, and stays within its budget in turn %i', (rotation) => {
    const selected = select(rotation, { related: files });
    expect(costOf(selected), 'move a file to a cheaper turn').toBeLessThanOrEqual(rotationCpuSecondsMax);
    expect(selected).toEqual(
      expect.arrayContaining([
        'test/multi-host/acceptance.test.ts',
        'test/multi-host/cluster.test.ts',
        'test/upgrade/cluster.test.ts',
        'test/package/installed.test.ts',
        'test/docs/tutorials.slow.test.ts',
        'test/docs/tutorials.system.test.ts',
      ]),
    );
  });

  it('reaches every file within eight rotations, whatever has changed', () => {
    const selected = [6, 7, 8, 9, 10, 11, 12, 13].flatMap((rotation) => select(rotation, { related: files }));
    expect(new Set(selected)).toEqual(new Set(files));
  });

  it('prefers related files, and keeps failed ones even beyond its budget', () => {
    const usual = select(0);
    const leftOut = files
      .filter((file) => !usual.includes(file))
      .toSorted((a, b) => costOf([a]) - costOf([b]));
    expect(select(0, { related: [leftOut[0]] })).toContain(leftOut[0]);
    expect(select(0, { failed: leftOut })).toEqual(expect.arrayContaining(leftOut));
  });

  it('advances only with a commit after it has passed', () => {
    expect(rotationAt('fix', { rotation: 7, failed: [] })).toBe(7);
    expect(rotationAt('fix', { rotation: 7, passedAt: 'fix', failed: [] })).toBe(7);
    expect(rotationAt('next', { rotation: 7, passedAt: 'fix', failed: [] })).toBe(8);
  });

  it('gives a file consecutive samples in its turns', () => {
    expect([1, 9, 17].map(sampleOf)).toEqual([0, 1, 2]);
  });
});

it('shards have each file once, and equal costs', () => {
  const shards = ['1/3', '2/3', '3/3'].map((shard) => selectShard(costs, shard));
  expect(shards.flat().toSorted()).toEqual(files);
  for (const shard of shards) expect(costOf(shard) / costOf(files)).toBeCloseTo(1 / 3, 2);
});

it('only the first shard runs npm test', () => {
  const scopes = ['1/10', '10/10'].map((shard) => planRun(['--shard', shard], { failed: [] }).scope);
  expect(scopes).toEqual(['shard', 'files']);
});

it('a test is related to a change by its own file, its imports or its name', () => {
  const [dns, helm, store] = ['multi-host/dns', 'e2e/helm', 'upgrade/store'].map(
    (name) => `test/${name}.test.ts`,
  );
  expect(rankRelated([dns, helm, store], ['src/dns/upstream.ts', helm])).toEqual([helm, dns]);
  expect(rankRelated([dns, helm], ['test/requirements.ts'])).toEqual([dns, helm]);
});

it('--failed selects the failed files that still exist, in their rotation', () => {
  const history = { rotation: 5, failed: [files[0], 'test/deleted.test.ts'] };
  expect(planRun(['--failed'], history)).toMatchObject({ files: [files[0]], rotation: 5, scope: 'files' });
});

it.each([
  ['--shard 0/2', 'invalid --shard'],
  ['--shard 3/2', 'invalid --shard'],
  ['--rotation x', 'invalid --rotation'],
  ['--all --failed', 'conflicting selections'],
  ['--failed', 'no test file has failed'],
  ['test/absent.test.ts', 'unknown test file'],
  ['--everything', 'Unknown option'],
])('.ci/run rejects %s', (args, message) => {
  expect(() => planRun(args.split(' '), { rotation: 0, failed: [] })).toThrow(message);
});
