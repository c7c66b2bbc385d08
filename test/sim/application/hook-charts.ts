/** Builds releases with Helm hooks, and runs the rollout of `sim test` on them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { onTestFinished } from 'vitest';

import { ApplicationInput } from '../../../sim/application/runner/application-input.ts';
import { runApplicationTest } from '../../../sim/application/runner/application-test.ts';
import { loadGroups } from '../../../src/cli/commands/sim/test/application.ts';

export const plain = (kind, name, fields = {}) => ({ apiVersion: 'v1', kind, metadata: { name }, ...fields });
export const documentsOf = (objects) => objects.map((one) => JSON.stringify(one)).join('\n---\n');

export function hook(object, events, weight = 0, policy = undefined) {
  const annotations = {
    'helm.sh/hook': events,
    'helm.sh/hook-weight': `${weight}`,
    'helm.sh/hook-delete-policy': policy,
  };
  return { ...object, metadata: { ...object.metadata, annotations } };
}

/** Returns the Job `migrate`, which needs a Secret, a ConfigMap or a ServiceAccount. */
export function jobWith({ kind, metadata: { name } }) {
  const envFrom = { Secret: [{ secretRef: { name } }], ConfigMap: [{ configMapRef: { name } }] }[kind];
  const spec = {
    restartPolicy: 'Never',
    containers: [{ name: 'main', image: 'host', command: ['true'], envFrom }],
    ...(kind === 'ServiceAccount' && { serviceAccountName: name }),
  };
  return { ...plain('Job', 'migrate', { spec: { template: { spec } } }), apiVersion: 'batch/v1' };
}

export async function generateRelease(seed: number) {
  const events = fc.constantFrom(
    'pre-install,pre-upgrade',
    'pre-install',
    'pre-upgrade',
    'post-install,post-upgrade',
    'pre-install,post-upgrade',
  );
  const options = fc.tuple(
    events,
    fc.constantFrom(0, 0, -1, 1),
    fc.constantFrom(undefined, 'hook-succeeded', 'hook-failed', 'before-hook-creation,hook-succeeded'),
  );
  const choices = fc.tuple(
    fc.constantFrom('Secret', 'ConfigMap', 'ServiceAccount'),
    fc.constantFrom('access', 'migrate', 'settings'),
    fc.option(options, { freq: 4 }),
    options,
  );
  const [kind, name, ofNeeded, ofJob] = (
    await fc.sample(choices, { seed: 1, numRuns: seed, plugins: [fc.unbiased()] })
  ).at(-1);
  const needed = plain(kind, name);
  return [ofNeeded === null ? needed : hook(needed, ...ofNeeded), hook(jobWith(needed), ...ofJob)];
}

export async function rolloutFindings(objects, old = undefined, { behaviours = [], seeds } = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'rollout-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const inputs = [new ApplicationInput(), new ApplicationInput()];
  for (const [i, version] of [objects, old].filter(Boolean).entries()) {
    writeFileSync(join(directory, `${i}.yaml`), documentsOf(version));
    await inputs[i].add(join(directory, `${i}.yaml`));
  }
  const file = join(directory, 'behaviours.yaml');
  writeFileSync(file, JSON.stringify(behaviours));
  const test = loadGroups(...inputs, {
    faults: 'rollout',
    nodes: '1',
    zones: '1',
    behaviours: file,
    from: inputs[1].paths[0],
  });
  const { report } = await runApplicationTest(test, {
    failOn: 'error',
    baseline: [],
    jobs: 1,
    verify: 'never',
    onProgress() {},
    seeds,
  });
  return report.findings;
}
