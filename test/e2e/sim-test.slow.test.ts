import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';

import type { TestReport } from '../../sim/application/test-report.ts';
import { service, workload } from '../sim/application/application-manifests.ts';

const drydock = resolve(import.meta.dirname, '../../dist/program/cli/drydock.js');
const manifests = [workload('web', { replicas: 2, spec: { strategy: { type: 'Recreate' } } }), service('web')]
  .map((object) => JSON.stringify(object))
  .join('\n---\n');

describe('drydock sim test', () => {
  const directory = mkdtempSync(join(tmpdir(), "drydock sim's test-"));
  afterAll(() => rmSync(directory, { recursive: true }));
  const options = { cwd: directory, env: { ...process.env, TMPDIR: directory }, encoding: 'utf8' } as const;
  const sim = (args: readonly string[], input = '') =>
    spawnSync(process.execPath, [drydock, 'sim', ...args], { ...options, input });
  const small = ['--faults', 'rollout', '--nodes', '1', '--seed', '1'];

  it('explains an outage of piped manifests, and prints a command that replays it', () => {
    const run = sim(['test', '-', ...small, '-n', 'shop', '--json', '--junit', 'out/report.xml'], manifests);
    const report = JSON.parse(run.stdout) as TestReport;
    expect([run.status, report.services[0]?.service]).toEqual([1, 'shop/web']);
    expect(report.services[0]?.outages).toMatchObject([{ reason: 'recreate-strategy', exceedsLimit: true }]);
    expect(readFileSync(join(directory, 'out/report.xml'), 'utf8')).toContain('tests="3" failures="1"');
    const replay = spawnSync('sh', ['-c', `${report.services[0]?.replay} --json`], options);
    expect(report.findings[0]).toMatchObject({
      id: 'recreate-strategy/Deployment/shop/web',
      file: '<stdin>',
      line: 1,
      remedy: { isVerified: true },
    });
    // Locations name the file that was read.
    expect(JSON.parse(replay.stdout.replaceAll(/(?<=")\/[^"]*input-1\.yaml(?=[:"])/g, '<stdin>'))).toEqual(
      report,
    );
  });

  it('prints a command that accepts its gaps, and no error', () => {
    const route = { apiVersion: 'networking.istio.io/v1', kind: 'VirtualService', metadata: { name: 'web' } };
    mkdirSync(join(directory, 'app'));
    writeFileSync(join(directory, 'app/web.yaml'), `${manifests}\n---\n${JSON.stringify(route)}`);
    const inApp = (command: string) => spawnSync('sh', ['-c', `cd app && ${command}`], options);
    const test = `node '${drydock}' sim test . ${small.join(' ')} --skip-remedies`;
    const lenient = `${test} --max-outage 1m --max-lost-requests 9999`;
    const { status, stdout } = inApp(`${lenient} --markdown ../summary.md`);
    expect([status, stdout.trimEnd().split('\n').at(-1)]).toEqual([1, expect.stringContaining('incomplete')]);
    const [command] = /node .* --accept untested\/VirtualService\/default\/web$/m.exec(stdout)!;
    expect(readFileSync(join(directory, 'summary.md'), 'utf8')).toContain(command);
    expect(inApp(command).status).toBe(0);
    expect(inApp(`${lenient} --baseline accepted.yaml`).status).toBe(0);
    expect(inApp(inApp(test).stdout.match(/node .* --accept .*/)![0]).status).toBe(1);
  });

  it.each([[[]], [['--seeds', '1..2']]])(
    'prints a line that accepts the gaps of a scenario (%j)',
    (flags) => {
      const text =
        'name: a\ncluster: {store: 1}\nworkload: {kv: {clients: 1, keys: 1}}\ntimeline: [{at: 0s, heal: all}]\nduration: 1s\nexpect:\n';
      writeFileSync(join(directory, 'idle.yaml'), `${text}  always: []\n`);
      const { status, stdout } = sim(['idle.yaml', ...flags]);
      expect([status, stdout]).toEqual([1, expect.stringMatching(/^\S*! incomplete/)]);
      writeFileSync(join(directory, 'app.yaml'), `# Moved.\n${text}${stdout.trimEnd().split('\n').at(-1)}\n`);
      expect(sim([join(directory, 'app.yaml'), ...flags]).status).toBe(0);
    },
  );

  it('saves a scenario that does not need the piped input', () => {
    const before = readdirSync(directory);
    expect(sim(['test', '-', ...small, '--save', 'saved.yaml'], manifests).status).toBe(0);
    expect(readdirSync(directory).toSorted()).toEqual([...before, 'saved.yaml'].toSorted());
    expect(sim(['saved.yaml', '--print'])).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('Recreate'),
    });
  });

  it('rejects invalid input with its line', () => {
    expect(sim(['test', '-'], 'kind: Service\n')).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('<stdin>:1'),
    });
    writeFileSync(join(directory, 'models.yaml'), '- {image: web}\n- {image: wbe}\n');
    expect(sim(['test', '-', '--behaviours', 'models.yaml'], manifests)).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('models.yaml:2: behaviours[1]'),
    });
  });
});
