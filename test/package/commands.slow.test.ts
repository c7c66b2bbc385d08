import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';

import { commandTable } from '../../src/cli/command-table.ts';
import { scriptPath } from '../../src/host/program.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-commands-'));
afterAll(() => rmSync(directory, { recursive: true }));

async function node(...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, args, { cwd: directory, maxBuffer: 1 << 28 })).stdout;
}
const drydock = (...args: string[]) => node(scriptPath('drydock'), ...args);

const tinyScenario = 'name: tiny\ncluster: {store: 1}\nexpect: {always: [election-safety]}\nduration: 1s\n';

describe('loading commands on demand', () => {
  /** Returns the bundle's scripts that the program loads, as reported by V8's debugger. */
  async function loadedScripts(...args: string[]): Promise<string[]> {
    const preload = `
      import { Session } from 'node:inspector';
      const session = new Session();
      session.connect();
      session.on('Debugger.scriptParsed', ({ params }) => console.log(params.url));
      session.post('Debugger.enable');`;
    const output = await node(
      `--import=data:text/javascript,${encodeURIComponent(preload)}`,
      scriptPath('drydock'),
      ...args,
    );
    return [...output.matchAll(/^file:.*\/([^/]+)\.js$/gm)].map(([, name]) => name!).toSorted();
  }

  it.each(['--version', '--help'])('loads no command for %s', async (flag) => {
    expect(await loadedScripts(flag)).toEqual(['drydock', 'program', 'root-help']);
  });

  it('loads only the requested command', async () => {
    const scripts = await loadedScripts('cni', '--help');
    expect(scripts).toContain('cni');
    expect(scripts).not.toContain('maelstrom');
  });

  it('loads the simulator for a sweep of a scenario, but not for a sweep of policies', async () => {
    writeFileSync(join(directory, 'policies.yaml'), "traces: ['synthetic,first=20']\npolicies: [fcfs]\n");
    const sweep = (name) => loadedScripts('bench', 'sweep', name, '--jobs', '1', '--out', `${name}.out`);
    expect(await sweep('leader-crash')).toContain('api-server');
    expect(await sweep('policies.yaml')).not.toContain('api-server');
  });

  it('lists every command in completion scripts, and all but maelstrom in the help', async () => {
    const [help, bash, fish] = await Promise.all([
      drydock('--help'),
      drydock('completion', 'bash'),
      drydock('completion', 'fish'),
    ]);
    expect(await drydock('help')).toBe(help);
    for (const name of Object.keys(commandTable)) {
      expect(help.includes(`\n  ${name} `), name).toBe(name !== 'maelstrom');
      expect(bash).toContain(`\n    ${name}\\ *) words=`);
      expect(fish).toContain(`__fish_use_subcommand -a ${name} `);
    }
    expect(bash).toMatch(/^ {4}etcd\\ \*\) words=".*--listen-client-urls/m);
  });

  it('prints the full help of a command for `help COMMAND`', async () => {
    expect(await drydock('help', 'up')).toMatch(/^Usage: drydock up [^]*--once/);
    expect(await drydock('help', 'maelstrom')).toMatch(/^Usage: drydock maelstrom /);
  });

  it.each([
    ['server', '--agent'],
    ['sim test', '--faults'],
    ['bench compare', '--policies'],
  ])('begins the help of %s with the common flags', async (command, flag) => {
    const help = await drydock(...command.split(' '), '--help');
    expect(/^(.*):\n {2}(-\S+)/m.exec(help)?.slice(1)).toEqual(['Common options', flag]);
    expect(help).toMatch(/^Other options:\n( .*\n)* {2}-h, --help/m);
  });

  it('suggests a command for a typo', async () => {
    await expect(drydock('stauts')).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringContaining('Did you mean status?'),
    });
  });
});

describe('shipped scenarios', () => {
  it('are listed as JSON', async () => {
    const scenarios = JSON.parse(await drydock('sim', 'list', '--json'));
    const { about, modes, path } = scenarios.find(({ name }: { name: string }) => name === 'host-reboot');
    expect(modes).toEqual(['sim', 'real']);
    expect(about).not.toBe('');
    expect(readFileSync(path, 'utf8')).toContain('name: host-reboot');
  });

  it('are shadowed by a file of the same name, but not by a directory', async () => {
    writeFileSync(join(directory, 'bad-disk'), tinyScenario);
    mkdirSync(join(directory, 'lost-disk'));
    expect(await drydock('sim', 'bad-disk', '--print')).toMatch(/^name: tiny$/m);
    expect(await drydock('sim', 'lost-disk', '--print')).toMatch(/^name: lost-disk$/m);
  });

  it('can be saved as a copy that still finds its manifests', async () => {
    const copy = await drydock('sim', 'leader-crash', '--print');
    writeFileSync(join(directory, 'copy.yaml'), copy);
    expect(await drydock('sim', 'copy.yaml', '--print')).toBe(copy);
  });

  it('are accepted by name in a sweep and by every subcommand', async () => {
    const name = 'single-node-lost-write';
    const json = async (...args: string[]) => JSON.parse(await drydock('sim', ...args, '--json'));
    expect(await json(name, '--seeds', '1..1')).toMatchObject({ seeds: 1, passed: 1 });
    expect(await json('replay', name, '--seed', '1', '--until', '1s')).toMatchObject({
      scenario: name,
      untested: expect.arrayContaining([expect.stringContaining('the run stopped at 1s')]),
    });
    expect(await drydock('sim', 'replay', name, '--seed', '1', '--until', '1s')).toMatch(
      /incomplete.*the run stopped at 1s/s,
    );
    expect(await json('view', name)).toMatchObject({ report: { scenario: name } });
    expect(await drydock('sim', 'history', name)).toMatch(/^\{"index":0,/);
    await expect(drydock('sim', 'shrink', name, '--seed', '1')).rejects.toThrow('seed 1 passes');
  });

  it('are mentioned when a name is unknown', async () => {
    await expect(drydock('sim', 'leader-crush')).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/^drydock: scenario "leader-crush" not found: .*`drydock sim list`/),
    });
  });
});

describe('invalid flags', () => {
  writeFileSync(join(directory, 'tiny.yaml'), `${tinyScenario}modes: [sim, real]\n`);

  it.each([
    ['sim tiny.yaml --real', '--check-determinism', 'cannot be combined with --real'],
    ['sim replay tiny.yaml --seed 1', '--continuations=0', '--continuations'],
    ['bench replay', '--late-after=x', '--late-after'],
    ['bench perf', '--setups=x', 'invalid --setups "x"'],
  ])('`%s` rejects %s', async (command, flag, message) => {
    await expect(drydock(...command.split(' '), flag)).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringContaining(message),
    });
  });
});
