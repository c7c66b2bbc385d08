import { execFile, execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { requires } from '../requirements.ts';
import { isThorough } from '../thorough.ts';
import { checkout, createRepository, globalInstallArguments, packTarball } from './install.ts';
import { unprivilegedUser } from './unprivileged-user.ts';

const installedBytesMax = 50_000_000;
const { version } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'));

const methods = [
  {
    name: 'a tarball',
    prepare: async (home: string) => ({
      spec: await packTarball(home),
      commit: readFileSync(join(checkout, 'dist/commit'), 'utf8').trim(),
    }),
  },
  {
    name: 'a git URL',
    prepare: async (home: string) => ({
      spec: `git+file://${home}/repository`,
      commit: (await createRepository(join(home, 'repository'))).slice(0, 12),
    }),
  },
];

// Installing from a git URL downloads the build tools and builds again, so only thorough mode does it.
const sampled = isThorough ? methods : methods.slice(0, 1);

describe.each(sampled)('the package installed from $name', { timeout: 300_000 }, ({ name, prepare }) => {
  let home: string;
  let user: ReturnType<typeof unprivilegedUser>;
  let commit: string;
  let installation: string;
  const drydock = (...args: string[]) => user.run(home, join(home, 'prefix/bin/drydock'), ...args);

  /** Copies a project into the user's home and makes the installed package its only dependency. */
  function copyProject(source: string): string {
    const project = mkdtempSync(join(home, 'project-'));
    cpSync(join(checkout, source), project, {
      recursive: true,
      filter: (path) => !path.endsWith('node_modules'),
    });
    mkdirSync(join(project, 'node_modules'));
    symlinkSync(installation, join(project, 'node_modules/drydock'));
    user.ownHome();
    return project;
  }

  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), 'drydock-package-'));
    installation = join(home, 'prefix/lib/node_modules/drydock');
    user = unprivilegedUser(home);
    const source = await prepare(home);
    commit = source.commit;
    user.ownHome();
    await user.run(home, 'npm', ...globalInstallArguments(join(home, 'prefix'), source.spec));
    rmSync(join(home, 'repository'), { recursive: true, force: true });
  }, 600_000);
  afterAll(() => rmSync(home, { recursive: true, force: true }));

  it('takes at most 50 MB and contains no developer tools', () => {
    expect(lstatSync(installation).isDirectory()).toBe(true);
    const kibibytes = Number.parseInt(
      execFileSync('du', ['-sk', join(home, 'prefix')], { encoding: 'utf8' }),
    );
    expect(kibibytes * 1024).toBeLessThanOrEqual(installedBytesMax);
    const list = (path: string) => readdirSync(join(installation, path)).toSorted();
    expect(list('.')).toEqual([
      'CHANGELOG.md',
      'LICENSE',
      'README.md',
      'bench',
      'dist',
      'examples',
      'manifests',
      'monitoring',
      'node_modules',
      'package.json',
      'scenarios',
      'sim',
    ]);
    expect([list('sim'), list('sim/runner')]).toEqual([['runner'], ['go-overlay']]);
    expect(list('dist')).toEqual([
      'THIRD-PARTY-NOTICES.txt',
      'cluster-probe.mjs',
      'cni',
      'commit',
      'console',
      'program',
      'sbom.cdx.json',
      'stand-in.mjs',
      'sucrase.cjs',
      'view',
      'worst-placement.mjs',
    ]);
    expect(list('dist/program')).toEqual(['cli']);
  });

  it('keeps the paths that systemd units and CNI plugins contain', () => {
    for (const path of ['dist/program/cli/drydock.js', 'dist/cni/plugin.js']) {
      expect(existsSync(join(installation, path)), path).toBe(true);
    }
  });

  it('ships the licences of bundled libraries, and cannot be published', () => {
    const read = (path: string) => readFileSync(join(installation, path), 'utf8');
    expect(read('dist/THIRD-PARTY-NOTICES.txt')).toMatch(/^commander \S+ \(MIT\)\n\n.*\n\nCopyright/m);
    expect(JSON.parse(read('package.json')).private).toBe(true);
  });

  it('lists bundled libraries and dependencies in a CycloneDX file, with the versions of the lock file', () => {
    const { bomFormat, components } = JSON.parse(
      readFileSync(join(installation, 'dist/sbom.cdx.json'), 'utf8'),
    );
    const { packages } = JSON.parse(readFileSync(join(checkout, 'package-lock.json'), 'utf8'));
    expect(bomFormat).toBe('CycloneDX');
    for (const library of ['%40peculiar/x509', 'jose', 'ws', 'yaml', 'lmdb']) {
      const locked = packages[`node_modules/${decodeURIComponent(library)}`];
      expect(components.map(({ purl }) => purl)).toContain(`pkg:npm/${library}@${locked.version}`);
    }
  });

  it('prints its version and commit', async () => {
    expect(await drydock('--version')).toBe(`${version} (commit ${commit})\n`);
  });

  it('can load every command', async () => {
    expect(await drydock('completion', 'bash')).toMatch(/^ {4}bench\\ compare\) words=".*--policies/m);
  });

  // Both methods install the same files, so the slow tests run only once.
  if (name !== 'a tarball') return;

  it('runs a cluster', async () => {
    const place = ['--base-port', '18940', '--loopback-block', '1'];
    const { nodes, pods } = JSON.parse(await drydock('up', '--once', '--json', ...place));
    expect(nodes).toEqual(['agent-1', 'agent-2']);
    expect(pods).toHaveLength(3);
  });

  it('lists the shipped scenarios and runs one by name', async () => {
    const names = ['scenarios', 'scenarios/pairs']
      .flatMap((directory) => readdirSync(join(checkout, directory)))
      .flatMap((file) => /^(.*)\.yaml$/.exec(file)?.[1] ?? []);
    const listed = (await drydock('sim', 'list')).trim().split('\n').slice(1);
    expect(listed.map((line) => line.split(' ')[0])).toEqual(names.toSorted());
    expect(await drydock('sim', 'lost-disk')).toMatch(/^✔ passed {2}lost-disk, seed 1\n/);
  });

  it('compares policies, including a TypeScript file, and writes a report with charts', async () => {
    expect(await drydock('bench', 'compare')).toMatch(/KUBE-DEFAULT +MOST-ALLOCATED\ncpu, %/);
    await drydock('policy', 'new', 'mine');
    const flags = ['--trace', 'synthetic,nodes=10,jobs=100', '--policies', 'kube-default,./mine.ts'];
    expect(await drydock('bench', 'compare', ...flags, '--out', 'results')).toMatch(/KUBE-DEFAULT +MINE\n/);
    expect(readFileSync(join(home, 'results/report.html'), 'utf8')).toMatch(
      /<svg [^]*class="line"[^]*>mine</,
    );
    expect(readFileSync(join(home, 'results/jobs.parquet'), 'latin1').slice(0, 4)).toBe('PAR1');
  });

  it('runs the simulation example', async () => {
    const output = await user.run(copyProject('examples/simulation'), 'npm', 'start');
    expect(output).toMatch(/ pass 2\n. fail 0\n/);
  });

  // Outside thorough mode, the test of the controller guide runs this example with the same program.
  // It runs as the current user, whose Go build cache is warm.
  if (isThorough)
    it('runs the Go operator example', { ...requires('go'), timeout: 900_000 }, () => {
      const flags = '--faults random --seeds 1..1 --settle 2s --jobs 1'.split(' ');
      const output = execFileSync('npm', ['start', '--', ...flags], {
        cwd: join(checkout, 'examples/go-operator'),
        env: { ...process.env, PATH: `${join(home, 'prefix/bin')}:${process.env['PATH']}` },
        encoding: 'utf8',
        stdio: 'pipe',
      });
      expect(output).toContain('0 findings in 5 runs on 1 node; 1 fault happened (1 random); compared ');
    });

  it('runs the tests of the TypeScript operator', async () => {
    const project = copyProject('examples/typescript-operator');
    // The checkout has the same dependencies. Only the current user is sure to be able to read them.
    for (const name of ['@kubernetes', 'fast-check', 'vitest', '.bin'])
      symlinkSync(join(checkout, 'node_modules', name), join(project, 'node_modules', name));
    const env = { PATH: process.env['PATH'], NO_COLOR: '1' };
    const { stdout } = await promisify(execFile)('npm', ['start'], { cwd: project, env });
    expect(stdout).toMatch(/Tests +2 passed \(2\)/);
  });

  it('runs the scheduling example, whose policy uses fewer nodes', async () => {
    const output = await user.run(copyProject('examples/scheduling-policy'), 'npm', 'start');
    const nodesOf = (policy: string) =>
      Number(new RegExp(`seed 1, ${policy}: (\\S+) nodes`).exec(output)?.[1]);
    expect(nodesOf('bin-packing')).toBeLessThan(nodesOf('kube-default'));
  });

  it('has declarations that a strict project accepts without any other package', () => {
    const project = copyProject('examples/scheduling-policy');
    writeFileSync(join(project, 'consumer.ts'), consumer);
    cpSync(join(checkout, 'examples/typescript-operator/checks.ts'), join(project, 'checks.ts'));
    cpSync(join(installation, 'examples/policies'), project, { recursive: true });
    const compilerOptions = { strict: true, noEmit: true, module: 'nodenext', checkJs: true, types: [] };
    writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    expect(execFileSync(join(checkout, 'node_modules/.bin/tsc'), ['-p', project], { encoding: 'utf8' })).toBe(
      '',
    );
  });
});

const consumer = `
import { listPolicies, runReplay, type ReplayResult } from 'drydock/scheduling';
import { listScenarios, runScenario, type Violation } from 'drydock/sim';
// @ts-expect-error: internal modules are not exported
import * as internal from 'drydock/dist/program/cli/sim-api.js';

export const violations: readonly Violation[] = (await runScenario(listScenarios()[0]!.name)).violations;
export const result: ReplayResult = await runReplay({ policy: listPolicies()[0]!, faults: true });
await runReplay({ policy: () => ({ schedule: (pass) => void pass.start(pass.pending[0]!) }) });
// @ts-expect-error: a seed is a number
await runScenario('leader-crash', { seed: '1' });
// @ts-expect-error: a score is a number
await runReplay({ policy: { name: 'wrong', score: (pod) => pod.namespace } });
`;
