import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { bundleSimulator } from '../../../bench/mutants/bundle.ts';
import { storeMutants } from '../../../bench/mutants/registry.ts';
import { runTrial } from '../../../bench/mutants/trial-process.ts';
import { witnessTrial } from '../../../bench/mutants/witness.ts';

async function plant(name: string) {
  const mutant = storeMutants.find((one) => one.name === name);
  // The bundle is below dist/, so that it resolves the packages in node_modules.
  mkdirSync('dist', { recursive: true });
  const directory = mkdtempSync(resolve('dist/mutants-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return { mutant, script: await bundleSimulator(directory, mutant) };
}

/** The release check runs the witnesses of all mutants. */
describe('bugs in the store', () => {
  it.each([
    ['recovery-trusts-page-cache', /^(durable-before-ack|no-lost-ack)$/],
    ['deposed-leader-revokes-leases', /^lease-rules$/],
  ])('%s fails its witness', async (name, checker) => {
    const { mutant, script } = await plant(name);
    const { failure } = await runTrial(script, witnessTrial(mutant, mutant.witnesses[0]));
    expect(failure?.checker).toMatch(checker);
  });

  it('ack-before-fsync fails one of the first seeds of the swarm', async () => {
    const { script } = await plant('ack-before-fsync');
    const source = { type: 'swarm', scope: 'store' };
    const { failure } = await runTrial(script, { source, firstSeed: 1, lastSeed: 5, cpuSecondsMax: 300 });
    expect(failure?.checker).toBe('durable-before-ack');
  });
});
