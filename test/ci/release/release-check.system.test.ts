import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { componentOf } from '../../../sim/swarm/component-seeds.ts';
import { parseOptions } from './options.ts';
import { ReleaseCheck } from './release-check.ts';
import { Results } from './results.ts';
import { defaultResultsFile, Source } from './source.ts';
import { statusLines } from './status.ts';
import { swarmSeedsOf } from './swarm-seeds.ts';

describe('the release check', () => {
  const [a, b] = ['test/a/a.test.ts', 'test/b/b.test.ts'];
  const swarm = { name: 'swarm', features: ['swarm'], commands: [['components'], ['clusters']] };
  const tests = { name: 'tests', files: [a, b] };
  const vm = { name: 'vm', features: [], inputs: ['test/vm/'], setup: [['build-vm']], commands: [['vm']] };
  const steps = [swarm, tests, vm];
  const everything = ['components', 'clusters', a, b, 'build-vm', 'vm'];
  let root;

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
    new ReleaseCheck(new Source(root), new Results(join(root, defaultResultsFile), version), (name) =>
      met.includes(name),
    );
  const status = () => statusLines(open(), steps).join('\n');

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
    await open(met).run(selected, { run: async (name) => start(name), test });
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

  it('repeats only the part of a step that has failed or changed', async () => {
    const parts = ['x', 'y', 'z'].map((name) => ({ name, inputs: [`bench/${name}`], commands: [[name]] }));
    const selected = [{ name: 'speed', parts }];
    expect(await run({ selected, failing: ['x', 'y'] })).toEqual(['x', 'y', 'z']);
    commit({ 'bench/x': 'fixed' });
    expect(await run({ selected })).toEqual(['x']);
    expect(statusLines(open(), selected).join('\n')).toMatch(
      /speed +1 failed, 2 passed\n +failed at \w+: x, y\n.*has not passed/,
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
    expect(new Results(file, '1.1.0').stateOf(check('vm'))).toBe('not run');
    add('1.2.0', 'swarm');
    expect(stored()).toEqual(['1.1.0\tunit', '1.2.0\tswarm']);
  });
});

it("the swarm's seeds follow from the version, and cover components and clusters", () => {
  const seeds = swarmSeedsOf('0.5.0');
  expect(seeds).toEqual(['1000500000000..1000500009999', '500000000..500000599']);
  expect(seeds.map((range) => componentOf({}, Number.parseInt(range)) !== undefined)).toEqual([true, false]);
  expect(swarmSeedsOf('0.5.0-rc.2')).toEqual(seeds);
  expect(swarmSeedsOf('1.0.1')[1]).toBe('10001000000..10001000599');
  expect(() => swarmSeedsOf('0.100.0')).toThrow('invalid version');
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
    ['swarm --retry=', 'the reason is empty'],
    ['--status --retry why', 'conflicting flags'],
  ])('%s are rejected', (args, message) => {
    expect(() => parse(args)).toThrow(message);
  });
});
