/** Runs the examples of the manual as they are written, with the installed package. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { installPackage } from '../package/install.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { joinSteps, readPage, readSteps } from './pages.ts';
import { expectSuccess } from './run-guide.ts';

const timeout = 600_000;

let directory;
let setPath;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'drydock-tutorials-'));
  const bin = dirname(await installPackage(directory));
  for (const tool of ['kubectl', 'etcdctl']) {
    if (findTool(tool) !== undefined) symlinkSync(findTool(tool), join(bin, tool));
  }
  setPath = `export PATH=${bin}:$PATH\n`;
}, timeout);

afterAll(() => rmSync(directory, { recursive: true, force: true }));

const shellArguments = (script) => ['-c', `${setPath}mkdir -p ~ && cd\n${script}`];

const runOn = async (host, script) => expectSuccess(await host.run('bash', shellArguments(script)));

describe('the manual', { timeout }, () => {
  it('runs the examples of the library reference', () => {
    const examples = [...readPage('docs/reference/library.md').matchAll(/^```js\n([^]*?)^```$/gm)];
    // The package is in lib/node_modules, so scripts in lib can import it.
    symlinkSync(realpathSync('node_modules/fast-check'), join(directory, 'lib/node_modules/fast-check'));
    const options = { cwd: join(directory, 'lib'), encoding: 'utf8' } as const;
    const dump = execFileSync(process.execPath, ['examples/cluster-plan/generate.js']);
    writeFileSync(join(options.cwd, 'cluster.json'), dump);
    expect(
      examples.map(([, input]) =>
        execFileSync(process.execPath, ['--input-type=module'], { ...options, input }),
      ),
    ).toEqual([
      expect.stringMatching(/^passed \w{16}\n$/),
      '',
      expect.stringMatching(/^\S*[\d.]+\S* \w{64}\n$/),
      expect.stringMatching(/^\S*2\.28\S* \[\] \[\]\n$/),
    ]);
  });

  // These pages use the default ports, so they need a network of their own.
  it('runs single components', requires('test-hosts', 'kubectl', 'etcdctl'), async () => {
    await using hosts = await TestHosts.create(1);
    const stdout = await runOn(hosts.all[0], joinSteps(readSteps('docs/guides/components.md')));
    expect(stdout).toContain('deployment.apps/web condition met');
  });

  it('tunes a score, and runs it on a local cluster', requires('test-hosts', 'kubectl'), async () => {
    await using hosts = await TestHosts.create(1);
    // A test host covers parts of its /proc, and a user namespace may mount its own only beside an uncovered one.
    await runOn(hosts.all[0], 'mkdir /run/proc && mount -t proc proc /run/proc');
    const stdout = await runOn(hosts.all[0], joinSteps(readSteps('docs/guides/scoring.md')));
    const [without, weighted] = [...stdout.matchAll(/\),(?:0|16),(.+),(.+)/g)].map((row) =>
      row.slice(1).map(Number),
    );
    expect(weighted[0], 'traffic within nodes').toBeGreaterThan(without[0]);
    expect(weighted[1], 'loss of a node').toBeGreaterThan(without[1]);
    // The rows of differences have signs, and are left out.
    const means = [...stdout.matchAll(/^traffic-in-node, % +([\d. ]+?)[ -]*$/gm)];
    const [[cluster], [standard, tuned]] = means.map((row) => row[1].split(/ +/).map(Number));
    expect(cluster).toBeGreaterThan(standard);
    expect(Math.abs(cluster - tuned)).toBeLessThan(cluster - standard);
  });

  it('runs the examples of the reference on a local cluster', requires('test-hosts', 'kubectl'), async () => {
    await using hosts = await TestHosts.create(1);
    const [host] = hosts.all;
    const up = host.start('bash', shellArguments('drydock up'));
    await vi.waitFor(() => expect(up.output).toContain('everything verified'), 120_000);
    const pages = [
      'guides/console',
      'guides/team-namespace',
      ...['apiserver', 'controllers', 'nodes'].map((name) => `reference/${name}`),
    ];
    const steps = pages.flatMap((page) => readSteps(`docs/${page}.md`));
    const script = `export KUBECONFIG=$PWD/.drydock/kubeconfig\n${joinSteps(steps)}`;
    const result = await host.run('bash', shellArguments(script));
    expect(expectSuccess(result)).toContain('node_cpu_usage_seconds_total');
    // The team's forbidden commands must fail for the reasons that the guide gives.
    expect(result.stderr).toContain('User "alice" cannot list resource "secrets"');
    expect(result.stderr).toContain('User "alice" cannot delete resource "networkpolicies"');
    expect(result.stderr).toContain('is forbidden: violates PodSecurity');
    expect(result.stderr).toContain('is forbidden: exceeded quota: team');
  });
});
