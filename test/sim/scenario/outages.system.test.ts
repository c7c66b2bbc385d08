/** Tests each row of examples/outages/README.md. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';

import { faultKinds } from '../../../sim/application/application.ts';
import { Draft } from '../../../sim/application/remedies/draft.ts';
import { patchFiles } from '../../../sim/application/remedies/patch-files.ts';
import { replan } from '../../../sim/application/remedies/replan.ts';
import { verifyRemedies } from '../../../sim/application/remedies/verify.ts';
import { requires } from '../../requirements.ts';
import { oneOf, shareOf } from '../../thorough.ts';
import { findTool } from '../../tools.ts';
import { root, rows, run } from './outage-examples.ts';

/** Tests with all faults take many simulations, so a sample has one: an example's remedies, or its fixed twin. */
const sample = new Set(oneOf(rows.flatMap(({ name }) => [`${name}/faulty`, `${name}/fixed`])));
/** The examples whose cause another test always simulates. A sample has only some of them. */
const simulatedElsewhere = [
  // outage-causes.slow.test.ts
  'no-prestop',
  'no-readiness-probe',
  // application-causes.slow.test.ts
  'no-budget',
  'wrong-selector',
  // application-health.slow.test.ts
  'load-balancer-delay',
  'probe-kills-start',
  'restart-cascade',
  'quorum',
  'target-port',
  'webhook-deadlock',
  // standing-causes.slow.test.ts
  'sidecar-stop-order',
  // The test of its warning, in this file
  'registry-outage',
];
const repeated = shareOf(simulatedElsewhere, 4);
const reported = rows.filter(
  ({ name }) => !simulatedElsewhere.includes(name) || repeated.includes(name) || sample.has(`${name}/faulty`),
);
/** With all faults, these examples have a second finding, which has a patch although their own cause has none. */
const patchedForAnotherCause = new Set(['not-evicted']);

/** Returns the patches for a report, without the runs that would verify them. */
async function changesFor({ test: { plan, planOptions, sources }, report: { findings } }) {
  const runs = new Map(findings.map(({ seed }) => [seed, { findings: [], outageMillis: new Map() }]));
  const { changes } = await verifyRemedies(
    { findings, runs },
    {
      plan,
      newDraft: () => new Draft(sources, undefined),
      test: async (draft) => (replan(draft, plan, planOptions).ok ? { findings: [], runs } : undefined),
    },
  );
  return changes;
}

function kustomize(file, changes, anyObject) {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-patch-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const names = { patches: 'fixes.yaml', resources: 'new.yaml' };
  cpSync(file, join(directory, 'app.yaml'));
  for (const [key, text] of Object.entries(patchFiles(changes, names, anyObject, [])))
    writeFileSync(join(directory, names[key]), text);
  writeFileSync(
    join(directory, 'kustomization.yaml'),
    'resources: [app.yaml, new.yaml]\npatches: [{path: fixes.yaml}]\n',
  );
  const output = execFileSync(findTool('kubectl'), ['kustomize', directory], { encoding: 'utf8' });
  return parseAllDocuments(output).map((document) => document.toJS());
}

describe('the examples of outages', { ...requires('kubectl'), timeout: 900_000 }, () => {
  it('are all listed', () => {
    expect(['README.md', ...rows.map(({ name }) => name)].toSorted()).toEqual(readdirSync(root).toSorted());
  });

  // A registry outage is an error only if `--faults` names it.
  const withAllFaults = (flags) => ({
    ...flags,
    seed: undefined,
    faults: flags.faults === 'registry' ? faultKinds.join() : undefined,
  });

  it.each(reported)('report $name as $cause', async ({ name, cause, hasPatch, flags }) => {
    const file = join(root, name, 'faulty.yaml');
    const verifies = sample.has(`${name}/faulty`);
    const result = await run(file, verifies ? withAllFaults(flags) : flags, verifies ? 'always' : 'never');
    const finding = result.report.findings.find((one) => one.cause === cause);
    expect(result.report).toMatchObject({ verdict: 'failed', drydockViolations: [] });
    expect(finding).toMatchObject({ severity: flags.failOn ?? 'error', file, line: expect.any(Number) });
    expect(finding.remedy?.isVerified === true).toBe(verifies && hasPatch);
    const changes = await changesFor(result);
    expect(changes.length > 0).toBe(hasPatch || (verifies && patchedForAnotherCause.has(name)));
    const objects = kustomize(file, changes, result.test.sources[0][0]);
    for (const { after } of changes) expect(objects).toContainEqual(after);
  });

  it.each(rows.filter(({ name }) => sample.has(`${name}/fixed`)))(
    'pass once $name is fixed',
    async ({ name, flags }) => {
      const { report } = await run(join(root, name, 'fixed.yaml'), withAllFaults(flags), 'on-failure');
      expect(report.findings.filter(({ severity }) => severity === 'error')).toEqual([]);
      expect([report.verdict, report.verification]).toEqual(['passed', undefined]);
    },
  );

  it.each(oneOf(rows.filter(({ isGuessed }) => isGuessed)))(
    'only warn of $name until its guess is confirmed',
    async ({ name, cause, flags: { behaviours, ...flags } }) => {
      const { report } = await run(join(root, name, 'faulty.yaml'), flags);
      const finding = report.findings.find((one) => one.cause === cause);
      expect(report.findings.filter(({ severity }) => severity === 'error')).toEqual([]);
      expect(finding).toMatchObject({ severity: 'warning', basis: 'inferred' });
      expect(parse(finding.guess.confirmation)).toEqual(parse(readFileSync(behaviours, 'utf8')));
    },
  );

  it('only warn of a registry outage that --faults does not name', async () => {
    const seed = String(faultKinds.indexOf('registry') + 1);
    const { report } = await run(join(root, 'registry-outage/faulty.yaml'), { seed });
    expect(report).toMatchObject({
      verdict: 'passed',
      findings: [{ cause: 'image-pull', severity: 'warning' }],
      causes: [{ severity: 'warning' }],
      services: [{ verdict: 'passed' }],
    });
  });

  it('let a rollout outlast --wait while it progresses', async () => {
    const { report } = await run(
      join(root, 'no-budget/fixed.yaml'),
      { faults: 'rollout', wait: '70s' },
      'never',
    );
    expect(report).toMatchObject({ outcome: 'passed', findings: [] });
  });
});
