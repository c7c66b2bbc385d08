import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { readCosts, runSecondsMax, sumSeconds, totalCpuSecondsMax } from './costs.ts';
import { addResults, findSample } from './history.ts';
import { planRun } from './plan.ts';
import { listTestFiles } from './projects.ts';
import { TestIndex } from './related.ts';
import { acceptanceTest, queueFiles, selectShard, selectWithinBudget } from './selection.ts';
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
const costOf = (selected) => sumSeconds(costs.filter(({ file }) => selected.includes(file)));
const mapOf = (object) => new Map(Object.entries(object));
const index = new TestIndex(files);
const fresh = { failed: [], passes: [] };
const passedAt = (commit) => ({ failed: [], passes: files.map((file) => [file, commit]) });

/** Each commit is a list of paths, and is named by its age. */
function select(commits, history = fresh, uncommitted = []) {
  const changes = [{ paths: uncommitted }, ...commits.map((paths, age) => ({ commit: `${age}`, paths }))];
  return selectWithinBudget(queueFiles(costs, index, changes, history));
}

describe('the table of costs', () => {
  it('has one row for each system and slow file', () => {
    const listed = costs.map(({ file }) => file).toSorted();
    expect(listed, 'run .ci/run --measure FILE').toEqual(files);
  });

  it('stays within the total budget', () => {
    const cpuSeconds = costs.reduce((sum, cost) => sum + cost.cpuSeconds, 0);
    expect(cpuSeconds, 'make a test cheaper').toBeLessThanOrEqual(totalCpuSecondsMax);
  });

  it('has no file that a run has no room for', () => {
    const tooLarge = files.filter((file) => costOf([acceptanceTest, file]) > runSecondsMax);
    expect(tooLarge, 'split the file').toEqual([]);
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

describe('a run', () => {
  const [guard, guides] = ['test/multi-host/guard.test.ts', 'test/docs/guides.slow.test.ts'];

  it('has the acceptance test, and stays within its budget if everything has changed', () => {
    const selected = select([files]);
    expect(selected).toContain(acceptanceTest);
    expect(costOf(selected)).toBeLessThanOrEqual(runSecondsMax);
    expect(costOf(selected)).toBeGreaterThan(0.9 * runSecondsMax);
  });

  it('has the failed files, even beyond its budget', () => {
    expect(select([[]], { failed: files, passes: [] })).toEqual(files);
  });

  it('takes failed files, then changed ones, then related ones', () => {
    const selected = select([['src/dns/upstream.ts'], [guides]], { failed: [files[0]], passes: [] });
    expect(selected.slice(0, 3)).toEqual([files[0], acceptanceTest, guides]);
    expect(selected.slice(3, 8)).toContain('test/dns/dns-for-pods.system.test.ts');
  });

  it('has the files of the work tree and of the last commit, whatever changed before', () => {
    const scenarios = 'test/sim/scenario/scenarios.slow.test.ts';
    expect(select([[scenarios], files], fresh, [guides])).toEqual(
      expect.arrayContaining([scenarios, guides]),
    );
  });

  it.each([
    ['src/kubelet/node/cgroups.ts', 'test/multi-host/cgroups.test.ts'],
    ['src/mvcc/hash-kv.ts', 'test/mvcc/hash-kv.system.test.ts'],
    ['bench/scheduling/traces/openb.ts', 'test/bench/fgd.slow.test.ts'],
  ])('reaches the tests of %s, although earlier commits changed every test', (source, test) => {
    expect(existsSync(source)).toBe(true);
    expect(select([['README.md'], [source], files])).toContain(test);
  });

  it('counts a change only for the files that have not passed since', () => {
    const commits = [['README.md'], [guard], []];
    expect(select(commits, passedAt('2'))).toContain(guard);
    expect(select(commits, passedAt('1'))).not.toContain(guard);
    expect(select(commits, passedAt('0'), [guard])).toContain(guard);
  });

  it('reaches every file in turn if nothing changes', () => {
    let history = fresh;
    const runs = Math.ceil(costOf(files) / (runSecondsMax - costOf([acceptanceTest])));
    for (let run = 0; run < runs + 2; run++) {
      const results = select([[]], history).map((file) => ({ file, state: 'passed' }));
      history = addResults(history, results, '0');
    }
    expect(history.passes.map(([file]) => file).toSorted()).toEqual(files);
  });
});

describe('the history', () => {
  it('keeps a failure until the file passes without a late error', () => {
    const results = [
      { file: 'fixed', state: 'passed' },
      { file: 'late', state: 'passed' },
      { file: 'late', state: 'failed' },
    ];
    expect(addResults({ failed: ['fixed', 'not run'], passes: [['late', 'old']] }, results, 'new')).toEqual({
      failed: ['late', 'not run'],
      passes: [
        ['late', 'old'],
        ['fixed', 'new'],
      ],
    });
  });

  it('keeps the sample only while a file has failed', () => {
    expect(findSample({ failed: [files[0]], sample: 7 })).toBe(7);
    expect(findSample({ failed: ['test/deleted.test.ts'], sample: 7 })).toBe(findSample(fresh));
  });
});

it('shards have each file once, and equal costs', () => {
  const shards = ['1/3', '2/3', '3/3'].map((shard) => selectShard(costs, shard));
  expect(shards.flat().toSorted()).toEqual(files);
  for (const shard of shards) expect(costOf(shard) / costOf(files)).toBeCloseTo(1 / 3, 2);
});

it('only the first shard runs npm test', () => {
  const plans = ['1/10', '10/10'].map((shard) => planRun(['--shard', shard], fresh));
  expect(plans).toMatchObject([{ isWhole: true }, { isWhole: false }]);
});

it('--failed selects the failed files that still exist', () => {
  const history = { failed: [files[0], 'test/deleted.test.ts'], passes: [] };
  expect(planRun(['--failed'], history)).toMatchObject({ files: [files[0]], isWhole: false });
});

it.each([
  ['--shard 0/2', 'invalid --shard'],
  ['--shard 3/2', 'invalid --shard'],
  ['--all --failed', 'conflicting selections'],
  ['--failed', 'no test file has failed'],
  ['test/absent.test.ts', 'unknown test file'],
  ['--everything', 'Unknown option'],
])('.ci/run rejects %s', (args, message) => {
  expect(() => planRun(args.split(' '), fresh)).toThrow(message);
});
