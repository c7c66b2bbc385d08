import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { componentOf } from '../../../sim/swarm/component-seeds.ts';
import { readCosts } from '../costs.ts';
import { root as checkout } from '../projects.ts';
import { subjectsByPrefix } from './concerns.ts';
import { parseOptions } from './options.ts';
import { ReleaseCheck } from './release-check.ts';
import { Results } from './results.ts';
import { defaultResultsFile, Source } from './source.ts';
import { statusLines } from './status.ts';
import { checkMinutesMax, listSteps } from './step-table.ts';
import { swarmSeedsOf } from './swarm-seeds.ts';

describe('the release check', () => {
  const [a, b] = ['test/a/a.test.ts', 'test/b/b.test.ts'];
  const swarm = { name: 'swarm', features: ['swarm'], commands: [['components'], ['clusters']] };
  const tests = { name: 'tests', files: [a, b] };
  const vm = { name: 'vm', features: [], inputs: ['test/vm/'], setup: [['build-vm']], commands: [['vm']] };
  const steps = [swarm, tests, vm];
  const everything = ['components', 'clusters', a, b, 'build-vm', 'vm'];
  let root;
  let nowMillis = 0;

  function write(path, text) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }

  function commit(files) {
    for (const [path, text] of Object.entries(files)) write(path, text);
    const git = 'git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false';
    execFileSync('sh', ['-c', `git init -q && git add -A && ${git} commit -qm change`], { cwd: root });
  }

  /** Each call reads the results from their file, as a new process does. */
  const open = (met = [], version = '1.0.0') =>
    new ReleaseCheck(
      new Source(root),
      new Results(join(root, defaultResultsFile), version),
      (name) => met.includes(name),
      () => nowMillis,
    );
  const status = (shown = steps) => statusLines(open(), shown).join('\n');

  /** Runs the check with commands and test files that pass unless they are `failing`. Returns those that ran. */
  async function run({ failing = [], leftOut = [], met = [], before = () => {}, selected = steps } = {}) {
    const ran = [];
    const start = (name) => {
      before(name);
      ran.push(name);
      return !failing.includes(name);
    };
    const test = async (project, files, { onResult }) => {
      for (const file of project === 'system' ? files : [])
        onResult({ file, state: start(file) ? 'passed' : 'failed', leftOut: file === a ? leftOut : [] });
    };
    const check = open(met);
    check.carryOver(selected);
    await check.run(selected, { run: async (name) => start(name), test });
    return ran;
  }

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'drydock-release-check-'));
    commit({
      '.ci/run': '',
      [a]: "import '../helper.ts';",
      [b]: "import '../docs/pages.ts'; read('docs/guide.md');",
      'docs/guide.md': '',
      'test/helper.ts': '',
    });
  });
  afterEach(() => rmSync(root, { recursive: true }));

  it('runs each step once for a source', async () => {
    expect(status()).toContain('has not passed. These steps remain: swarm, tests, vm.');
    expect(await run()).toEqual(everything);
    commit({});
    expect(await run()).toEqual([]);
    expect(status()).toMatch(/vm +passed at \w{12}\nThe release check has passed\.$/);
    expect(open([], '1.1.0').hasPassed(swarm)).toBe(false);
  });

  it('continues with the test file at which it was interrupted', async () => {
    const before = (name) => expect(name).not.toBe(b);
    await expect(run({ before })).rejects.toThrow();
    expect(await run()).toEqual([b, 'build-vm', 'vm']);
  });

  it.each([
    ['src/raft.ts', everything],
    ['new-directory/file', everything],
    ['sim/application/trials.ts', [b]],
    ['src/cli/commands/sim/test/options.ts', [b]],
    ['bench/plan/plan.ts', [b]],
    ['sim/swarm/scopes.ts', ['components', 'clusters', b]],
    ['sim/runner/source.ts', everything],
    ['test/helper.ts', [a]],
    ['test/b/data.yaml', [b]],
    ['docs/guide.md', [b]],
    ['docs/other.md', []],
    ['test/vm/guest.yaml', ['build-vm', 'vm']],
    ['.github/workflows/ci.yml', []],
  ])('repeats what a change of %s makes out of date', async (path, repeated) => {
    await run();
    commit({ [path]: '// changed' });
    expect(status().includes('out of date')).toBe(repeated.length > 0);
    expect(await run()).toEqual(repeated);
  });

  it('repeats a test that computes the path of a page after any change of the manual', async () => {
    commit({ [b]: 'read(`docs/${name}.md`);' });
    await run();
    commit({ 'docs/other.md': '' });
    expect(await run()).toEqual([b]);
  });

  it('does not run a failed step again until the source changes', async () => {
    expect(await run({ failing: ['components'] })).toEqual(['components', 'clusters']);
    commit({ 'README.md': 'changed' });
    expect(await run()).toEqual([]);
    expect(status()).toMatch(/swarm +failed at[^]*has not passed[^]*Commit a fix/);
    commit({ 'src/raft.ts': 'fixed' });
    expect(await run()).toEqual(everything);
    expect(status()).toMatch(/swarm +passed at \w+\n +failed at \w+\n/);
  });

  it.each([
    ['edited', { [a]: '// another message' }],
    ['made to run another feature', { [a]: "drydock('sim');" }],
    ['left alone while a feature that it does not run changed', { 'bench/plan/plan.ts': '// changed' }],
  ])('needs a reason for a failure whose test was %s', async (_, files) => {
    commit({ 'sim/swarm/scopes.ts': '' });
    await run({ failing: [a] });
    commit(files);
    expect(await run()).not.toContain(a);
    expect(status()).toMatch(/tests +1 failed/);
    open().allowRetry(steps, 'the test was wrong');
    expect(await run()).toContain(a);
    expect(status()).toMatch(/retried \(the test was wrong\)[^]*has passed/);
  });

  it('needs a reason for a failure whose test was removed', async () => {
    await run({ failing: [a] });
    rmSync(join(root, a));
    commit({});
    const selected = [{ name: 'tests', files: [b] }];
    expect(status(selected)).toMatch(/1 failed, 1 passed\n +failed at \w+: test\/a/);
    open().allowRetry(selected, 'another test covers it');
    expect(await run({ selected })).toEqual([]);
    expect(open().hasPassed(selected[0])).toBe(true);
  });

  describe('after a fix', () => {
    const subjects = { swarm: 'simulation', upstream: 'controllers', conformance: 'kubernetes', vm: 'host' };
    const names = Object.keys(subjects);
    const long = names.map((name) => ({
      name,
      subject: subjects[name],
      inputs: [`test/${name}/`],
      commands: [[name]],
    }));
    const selected = [...long, tests];

    it.each([
      ['src/raft/log.ts', ['swarm']],
      ['src/host/install.ts', ['vm']],
      ['src/host/runtime/cni.ts', ['conformance', 'vm']],
      ['src/diagnosis/causes.ts', ['vm']],
      ['src/controllers/job.ts', ['swarm', 'upstream', 'conformance']],
      ['src/console/page.ts', []],
      ['src/base/lists.ts', names],
      ['src/new-directory/file.ts', names],
      ['package-lock.json', names],
    ])('of %s repeats the tests and %j', async (path, repeated) => {
      await run({ selected });
      const candidate = new Source(root).commit;
      commit({ [path]: 'fixed' });
      expect(status(selected)).toContain('has not passed');
      expect(await run({ selected })).toEqual([...repeated, a, b]);
      const shown = status(selected);
      for (const name of names) {
        const [state, note] = repeated.includes(name)
          ? ['passed', `repeated after its pass at ${candidate}, because of ${path}`]
          : ['carried', `passed at ${candidate}, and not repeated for ${path}`];
        expect(shown).toMatch(new RegExp(`${name} +${state} at \\w+\n +${note}\n`));
      }
      expect(shown.includes('did not run on this source')).toBe(repeated !== names);
      expect(shown).toContain('has passed');
    });

    it('compares with the real pass, also after a carried result and for a file that moved away', async () => {
      commit({ 'src/raft/log.ts': 'a text that git recognizes after its move' });
      await run({ selected: long });
      commit({ 'src/console/a.ts': '' });
      expect(await run({ selected: long })).toEqual([]);
      execFileSync('git', ['mv', 'src/raft/log.ts', 'src/console/b.ts'], { cwd: root });
      commit({});
      expect(await run({ selected: long })).toEqual(['swarm']);
      expect(status(long)).toContain('not repeated for src/console/a.ts, src/console/b.ts, src/raft/log.ts');
    });

    it('carries nothing over without a pass, over a failure, or over a change of its own files', async () => {
      await run({ selected: long.slice(0, 3) });
      commit({ 'src/raft/log.ts': '' });
      await run({ selected: long, failing: ['swarm'] });
      rmSync(join(root, 'src/raft/log.ts'));
      commit({ 'src/console/page.ts': '', 'test/upstream/case.ts': '' });
      expect(await run({ selected: long })).toEqual(['swarm', 'upstream', 'vm']);
    });

    it('carries nothing over from a commit that the clone lacks', async () => {
      await run({ selected: long });
      rmSync(join(root, '.git'), { recursive: true });
      commit({ 'src/console/page.ts': '' });
      expect(await run({ selected: long })).toEqual(names);
    });

    it('runs a carried step on request', async () => {
      await run({ selected: long });
      expect(() => open().allowRepeat(long)).toThrow('--repeat has no effect');
      commit({ 'src/console/page.ts': '' });
      await run({ selected: long });
      const check = open();
      check.allowRepeat([long[0]]);
      await check.run(long, { run: async () => true });
      expect(status(long)).toMatch(/swarm +passed at \w+\n +repeated on request\n +upstream +carried/);
    });
  });

  it('records the time of each result and what a step did not compare', async () => {
    const speed = { name: 'speed', budgetMinutes: 1, commands: [['x']], readNote: () => 'not compared: y' };
    const selected = [{ ...tests, budgetMinutes: 5 }, speed];
    await run({ selected, before: () => void (nowMillis += 120_000) });
    expect(open().results.rows.map(({ seconds }) => seconds)).toEqual([120, 120, 120]);
    expect(status(selected)).toMatch(
      /2 passed \(4 of 5 min\)\n.*\(2 of 1 min, OVER BUDGET\)\n +not compared: y\nAll attempts took 6 min/,
    );
  });

  it('reads and keeps the rows that have no time', async () => {
    const old = '1.0.0\tclone\tretry\tc\tp\ti\t-\tIt took 20\n';
    write(defaultResultsFile, `version\tname\toutcome\tcommit\tproduct\tinputs\tleft_out\treason\n${old}`);
    await run();
    expect(readFileSync(join(root, defaultResultsFile), 'utf8')).toContain(`\tseconds\n${old}`);
    expect(() => new Results(join(checkout, defaultResultsFile), '0.7.0')).not.toThrow();
  });

  it('repeats only the part of a step that has failed or changed', async () => {
    const parts = ['x', 'y', 'z'].map((name) => ({ name, inputs: [`bench/${name}`], commands: [[name]] }));
    const selected = [{ name: 'speed', parts }];
    expect(await run({ selected, failing: ['x', 'y'] })).toEqual(['x', 'y', 'z']);
    commit({ 'bench/x': 'fixed' });
    open().allowRetry([{ name: 'speed', parts: [parts[0]] }], 'the case was wrong');
    expect(await run({ selected })).toEqual(['x']);
    expect(statusLines(open(), selected).join('\n')).toMatch(
      /speed +1 failed, 2 passed\n +failed at \w+: x, y\n +retried .*: x\n.*has not passed/,
    );
    open().allowRetry(selected, 'the machine was busy');
    expect(await run({ selected })).toEqual(['y']);
    expect(open().hasPassed(selected[0])).toBe(true);
  });

  it('shows a failure and the reason for its retry after the pass', async () => {
    await run({ failing: [a] });
    expect(() => open().allowRetry([swarm], 'luck')).toThrow('--retry has no effect');
    open().allowRetry(steps, 'the disk\twas full');
    expect(await run()).toEqual([a, 'build-vm', 'vm']);
    expect(status()).toMatch(
      /2 passed\n +failed at \w+: test\/a\S+\n +retried \(the disk was full\): test\/a/,
    );
  });

  it.each([
    ["import '../sim/application/trials.ts';", 'sim/application/trials.ts'],
    ["drydock('sim', 'test');", 'sim/application/trials.ts'],
    ['run(`bench plan ${dump}`);', 'bench/plan/plan.ts'],
  ])('repeats a test whose helper has %s after a change of %s', async (helper, path) => {
    commit({ 'test/helper.ts': helper });
    await run();
    commit({ [path]: '// changed' });
    expect(await run()).toEqual([a, b]);
  });

  it('reports the tests that it left out, and runs them once their data is there', async () => {
    await run({ leftOut: ['request-recordings'] });
    expect(status()).toMatch(/left out the tests that need recorded Kubernetes requests.*: test\/a/);
    expect(await run()).toEqual([]);
    expect(await run({ met: ['request-recordings'] })).toEqual([a]);
    expect(status()).not.toContain('left out');
  });

  it('records nothing if the setup fails or the source changes during a step', async () => {
    await expect(run({ failing: ['build-vm'] })).rejects.toThrow('failed to prepare the step vm');
    await expect(run({ before: () => write('src/new.ts', '') })).rejects.toThrow('src/new.ts has changed');
    expect(status()).toMatch(/vm +not run/);
  });

  it('keeps the results of a step that ran at the same time', async () => {
    const checks = [open(), open()];
    await checks[0].run([swarm], { run: async () => true });
    await checks[1].run([vm], { run: async () => true });
    expect(status()).toContain('These steps remain: tests.');
  });

  it('rejects a damaged file of results', () => {
    write(defaultResultsFile, '\n1.0.0\tswarm\tpassed\n');
    expect(open).toThrow('release-results.tsv:2: restore the file');
  });

  it('keeps a result of the previous version until its check has run again, but does not count it', () => {
    const file = join(root, defaultResultsFile);
    const check = (name) => ({ name, product: 'p', inputs: 'i' });
    const add = (version, name) =>
      new Results(file, version).add({
        ...check(name),
        outcome: 'passed',
        commit: 'c',
        leftOut: [],
        reason: '',
      });
    const stored = () => readFileSync(file, 'utf8').match(/^\d\S+\t\S+/gm);
    for (const name of ['vm', 'unit']) add('1.0.0', name);
    add('1.1.0', 'unit');
    expect(stored()).toEqual(['1.0.0\tvm', '1.1.0\tunit']);
    expect(open([], '1.1.0').stateOf(check('vm'))).toBe('not run');
    add('1.2.0', 'swarm');
    expect(stored()).toEqual(['1.1.0\tunit', '1.2.0\tswarm']);
  });
});

it("the swarm's seeds follow from the version, and cover components and clusters", () => {
  const seeds = swarmSeedsOf('0.5.0');
  expect(seeds).toEqual(['1000500000000..1000500004999', '500000000..500000299']);
  expect(seeds.map((range) => componentOf({}, Number.parseInt(range)) !== undefined)).toEqual([true, false]);
  expect(swarmSeedsOf('0.5.0-rc.2')).toEqual(seeds);
  expect(swarmSeedsOf('1.0.1')[1]).toBe('10001000000..10001000299');
  expect(() => swarmSeedsOf('0.100.0')).toThrow('invalid version');
});

describe('the steps', () => {
  const steps = listSteps('1.0.0', []);
  const tests = steps.find(({ name }) => name === 'tests');

  it('that a release needs have budgets of at most three hours', () => {
    const needed = steps.filter(({ isOptional }) => !isOptional);
    expect(needed.reduce((sum, { budgetMinutes }) => sum + budgetMinutes, 0)).toBeLessThanOrEqual(
      checkMinutesMax,
    );
    expect(checkMinutesMax).toBe(3 * 60);
  });

  it('give the test files the time that their costs need on two cores', () => {
    const cpuSeconds = readCosts().reduce((sum, cost) => sum + cost.cpuSeconds, 0);
    expect(cpuSeconds / 2 / 60).toBeLessThanOrEqual(tests.budgetMinutes);
  });

  it('run all cases of the upgrades, and the same sample of other files in every attempt', () => {
    expect(tests.envOf('test/upgrade/hosts.test.ts')).toMatchObject({ DRYDOCK_THOROUGH: '1' });
    expect(tests.envOf('test/e2e/kubectl.test.ts')).toEqual({
      DRYDOCK_STRICT_TESTS: '1',
      DRYDOCK_SAMPLE: '1',
    });
  });

  it('name only cases and directories that exist', () => {
    const cases = steps.find(({ name }) => name === 'speed').parts.map(({ inputs }) => inputs[0]);
    const paths = [...cases, ...Object.keys(subjectsByPrefix)];
    expect(paths.filter((path) => !existsSync(join(checkout, path)))).toEqual([]);
  });
});

describe('the arguments', () => {
  const parse = (args) => parseOptions(args.split(' '), '1.0.0');

  it('select every test file with the four quarters', () => {
    const [quarters, whole] = ['tests-1 tests-2 tests-3 tests-4', 'tests'].map(
      (args) => parse(args).selected,
    );
    expect(quarters.map(({ files }) => files.toSorted())).toEqual([whole[0].files]);
  });

  it('pass further flags to the archive', () => {
    expect(parse('archive --arch arm64').selected[0].commands[0].slice(-2)).toEqual(['--arch', 'arm64']);
  });

  it.each([
    ['tests-5', 'unknown step "tests-5"'],
    ['swarm --seeds 1..2', '--seeds has no effect'],
    ['--status --repeat', '--repeat has no effect'],
    ['swarm --retry=', 'the reason is empty'],
    ['--status --retry why', 'conflicting flags'],
  ])('%s are rejected', (args, message) => {
    expect(() => parse(args)).toThrow(message);
  });
});
