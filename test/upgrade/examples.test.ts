import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { runCommand } from '../e2e/live-cluster.ts';
import { checkout } from '../package/install.ts';
import { requires } from '../requirements.ts';
import { isThorough } from '../thorough.ts';
import { findCachedTool } from '../tools.ts';
import { programs, release, Workspace } from './builds.ts';

// The operator's own tests have real deadlines, so this file cannot run at the low priority of the slow tests.
const suiteOptions = { ...requires('release'), timeout: 900_000 };

describe('the examples of the last release', suiteOptions, () => {
  let workspace: Workspace;
  const path = (...parts: string[]) => join(workspace.directory, ...parts);
  const drydock = (args: string, program = programs.current) => [
    process.execPath,
    program,
    ...args.split(' '),
  ];

  /** Runs a command, which may start with variables, in an example's directory and returns its output. */
  async function run(example: string, command: string[], expectedCode = 0): Promise<string> {
    const { code, stdout, stderr } = await runCommand('env', command, path(example));
    expect(code, stdout + stderr).toBe(expectedCode);
    return stdout;
  }

  async function expectReleasedResults(policy: string, ...variables: string[]): Promise<void> {
    const replay = async (program) => {
      const args = `bench replay --trace synthetic,nodes=5,jobs=100 --policies ${policy} --json`;
      return JSON.parse(await run('policies', [...variables, ...drydock(args, program)]))[0].metrics;
    };
    const { wait, jct, unfinished } = await replay(release.program);
    expect(wait).toBeGreaterThan(0);
    expect(await replay(programs.current)).toMatchObject({
      wait,
      jct,
      unfinished,
    });
  }

  beforeAll(() => {
    workspace = new Workspace();
    cpSync(join(release.root, 'examples'), workspace.directory, { recursive: true });
    mkdirSync(path('node_modules'));
    symlinkSync(checkout, path('node_modules/drydock'));
    for (const name of ['@kubernetes', 'fast-check', 'vitest', '.bin'])
      symlinkSync(join(checkout, 'node_modules', name), path('node_modules', name));
  });
  afterAll(() => workspace.close());

  it('schedule with the TypeScript policies', () => expectReleasedResults('./queue.ts+./placement.ts'));

  it('schedule through the Python client', requires('python'), () =>
    expectReleasedResults('./python_policy.py'),
  );

  // CI runs the current versions of the remaining examples.
  if (!isThorough) return;

  it('train a policy, and schedule with it', requires('gymnasium'), async () => {
    const variables = [
      `PATH=${dirname(findCachedTool('gymnasium/bin/python')!)}:${process.env['PATH']}`,
      `DRYDOCK='${process.execPath}' '${programs.current}'`,
    ];
    await run('policies', [...variables, 'python3', 'learned_policy.py', 'train', '1']);
    await expectReleasedResults('./learned_policy.py', ...variables);
  });

  it.each([
    ['simulation', / pass 2\n. fail 0\n/],
    ['scheduling-policy', /seed 1, bin-packing: \S+ nodes/],
    ['typescript-operator', /Tests +2 passed \(2\)/],
  ])('run the project %s', async (example, expected) => {
    expect(await run(example, ['npm', 'start'])).toMatch(expected);
  });

  it("find the outage of the application's database, and none of its web server", async () => {
    const faulty = drydock('sim test manifests --behaviours behaviours.yaml --seed 3');
    expect(await run('application', faulty)).toContain('warning  single-replica/StatefulSet/default/db');
    // The outage of a singleton fails the test only with a bound.
    const bounded = [...faulty, '--max-outage', '1s'];
    expect(await run('application', bounded, 1)).toContain('a drain evicted the only replica of db');
    // This bound needs the fast timings.
    await run(
      'application',
      drydock('sim test manifests/web.yaml --min-availability 80% --failover fast --seed 1'),
    );
  });
});
