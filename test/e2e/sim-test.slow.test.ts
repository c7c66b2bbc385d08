import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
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
