import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';

import { containerCauses } from '../../../sim/cluster/causes/containers.ts';
import { generalCauses } from '../../../sim/cluster/causes/general.ts';
import { hostCauses } from '../../../sim/cluster/causes/hosts.ts';
import { jobCauses } from '../../../sim/cluster/causes/jobs.ts';
import { operationCauses } from '../../../sim/cluster/causes/operations.ts';
import { routeCauses } from '../../../sim/cluster/causes/routes.ts';
import { startCauses } from '../../../sim/cluster/causes/starts.ts';
import { causeTable } from '../../../sim/cluster/causes/table.ts';

const page = new URL('../../../docs/reference/causes.md', import.meta.url);
const command = 'UPDATE=1 npx vitest run test/sim/cluster/causes.test.ts';
const sections = {
  'Lost nodes and zones': hostCauses,
  'Rollouts, drains and scaling': operationCauses,
  'Pods that cannot start': startCauses,
  'Containers and probes': containerCauses,
  'Routes of requests': routeCauses,
  Jobs: jobCauses,
  'General symptoms': generalCauses,
};
const introduction = `# Causes

<!-- Generated from sim/cluster/causes by: ${command} -->

Each [finding](findings.md) of \`drydock sim test\`, and each [outage](availability.md) in a scenario, has one of these
causes. Most causes show in a simulated run, but a static check needs only the manifests. Unless a cause is always a
warning, the [severity](findings.md#severities) of its finding depends on the effect, and on whether it rests on a guess.

**Details** lists the keys that \`details\` always has in the JSON report.
`;
const basisTexts = { static: 'This is a static check.', inferred: 'It rests on a guess.' };
const code = (text) => text && `\`${text}\``;

function rowOf([name, { text, severity, basis, details }]) {
  const sentences = [text, basisTexts[basis], severity === 'warning' && 'It is always a warning.'];
  const cells = [code(name), sentences.filter(Boolean).join(' '), details.map(code).join(', ')];
  return `| ${cells.join(' | ')} |\n`;
}

it('has each cause in exactly one section', () => {
  expect(Object.values(sections).flatMap(Object.keys)).toEqual(Object.keys(causeTable));
});

it('has a current reference page', () => {
  const header = '| Cause | Explanation | Details |\n|---|---|---|\n';
  const tables = Object.entries(sections).map(
    ([title, causes]) => `## ${title}\n\n${header}${Object.entries(causes).map(rowOf).join('')}`,
  );
  const text = [introduction, ...tables].join('\n');
  if (process.env.UPDATE === '1') writeFileSync(page, text);
  expect(readFileSync(page, 'utf8'), `regenerate it with ${command}`).toBe(text);
});
