/** Runs the further guides that only compute, as they are written. */
import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';

import { requires } from '../requirements.ts';
import { readPage } from './pages.ts';
import { runLocally } from './run-guide.ts';

describe('the manual', requires('bash'), () => {
  it('reproduces the waits of a Slurm log, and compares policies on it', async () => {
    const { stdout, read } = await runLocally('slurm-log', 'examples/slurm-log');
    expect(stdout).toMatch(/^wait, s +(\d{3,}) +\1$/m);
    expect(read('results/report.html')).toContain('>recorded<');
  });

  it('plans changes to a cluster, and tests a saved row', async () => {
    const { stdout, read } = await runLocally('cluster-plan', 'examples/cluster-plan');
    const shown = [...readPage('docs/guides/cluster-plan.md').matchAll(/^```text\n([^`]*)```/gm)];
    expect(shown).toHaveLength(6);
    for (const line of shown.flatMap(([, text]) => text.split('\n'))) expect(stdout).toContain(line);
    expect(stdout).toContain('blocked-drain');
    expect(read('plan/report.html')).toMatch(/What it costs to survive a loss[^]*Cost against risk/);
  });

  it('explains the outages of an application', async () => {
    const { stdout, read } = await runLocally('testing-applications', 'examples');
    expect(stdout).toContain('a drain evicted the only replica of db');
    expect(stdout).toContain('affects: default/db, default/web');
    expect(stdout).toContain('of outage, 0 s with this patch');
    expect(read('fixes.resources.yaml')).toContain('kind: PodDisruptionBudget');
    expect(JSON.parse(read('report.sarif')).runs[0].results).toMatchObject([]);
    expect(read('report.xml')).toContain('default/web');
  });

  it('finds a bug that is planted in a controller', requires('go'), async () => {
    // Go's build cache stays where it is, so that only the edited package is compiled.
    const GOCACHE = execFileSync('go', ['env', 'GOCACHE'], { encoding: 'utf8' }).trim();
    const { stdout } = await runLocally('testing-controllers', 'examples/go-operator', { GOCACHE });
    expect(stdout).toContain('is "1Gi", but "2Gi" without faults');
    expect(stdout).toContain('{fault: crash, change: 4, after: delete StatefulSet 1}');
  });
});
