/** Runs the README's examples and the first tutorials of the simulator and of the scheduling testbed, as they are written. */
import { describe, expect, it } from 'vitest';

import { requires } from '../requirements.ts';
import { readFiles, readTranscripts } from './pages.ts';
import { expectShown, runLocally, runSteps } from './run-guide.ts';

describe('the README', requires('bash'), () => {
  // The system tests compare the transcripts of real hosts and of real images.
  const [comparison, ...others] = readTranscripts('README.md').filter(
    ({ hosts, isReal }) => !hosts && !isReal,
  );
  const files = readFiles('README.md');

  it('shows the comparison of its policy', async () => {
    const { stdout } = await runSteps([comparison], { files });
    expectShown(stdout, comparison.shown);
  });

  it('shows no other local output, which would be untested', () => {
    expect(others).toEqual([]);
  });
});

describe('the manual', requires('bash'), () => {
  it('finds the remedy of a retry storm', async () => {
    const { stdout } = await runLocally('retry-storm');
    expect(stdout).toMatch(/until the run ended.*not remedied.*3 of 3 seeds/s);
    for (const resource of ['CPU limit', 'workers', 'queue']) expect(stdout).toContain(`${resource} used up`);
  });

  it('times an election, and plots three timeouts', async () => {
    const { stdout, read } = await runLocally('raft-experiments');
    expect(stdout).toMatch(/passed {2}election, seed 1.*failover-time \d+ ms.*90 runs: 90 computed/s);
    expect(read('elections/figures/cdf-failover-time.svg')).toContain('150ms..155ms');
  });

  it('finds, shrinks and fixes a failing scenario', async () => {
    const { stdout, read } = await runLocally('failure-scenarios');
    expect(stdout).toContain('write-gap');
    expect(stdout).toContain('4 of 4 seeds passed');
    expect(stdout).toContain('the only replica of web was on agent-');
    expect(stdout).toContain('reproduced  zone, seed 1: longest-outage is violated only without the remedy');
    expect(read('outage-1-min.yaml')).toContain('crash: leader');
    expect(read('outage-1-min.yaml')).not.toContain('clock:');
  });

  it('compares policies and replays a job log', async () => {
    const { read } = await runLocally('scheduling-policies');
    expect(read('results/report.html')).toContain('<svg');
  });
});
