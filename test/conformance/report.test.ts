import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';

import { summarizeReport } from '../../bench/conformance/report.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-report-'));
const file = join(directory, 'report.json');
afterAll(() => rmSync(directory, { recursive: true }));

const spec = (State) => ({
  State,
  LeafNodeType: 'It',
  ContainerHierarchyTexts: ['Pods'],
  LeafNodeText: 'run',
});
const setup = (State) => ({
  State,
  LeafNodeType: 'BeforeSuite',
  ContainerHierarchyTexts: null,
  LeafNodeText: '',
});
const failure = 'The suite failed and exited with code 1';

it.each([
  [
    '1 of 1 specs passed, 0 failed, 0 did not run',
    true,
    1,
    [setup('passed'), spec('passed'), spec('skipped')],
    0,
  ],
  ['1 of 2 specs passed, 0 failed, 1 did not run', false, 2, [spec('passed'), spec('skipped')], 0],
  [
    'skipped: Pods run: needs SSH\n1 of 2 specs passed, 0 failed, 1 did not run',
    false,
    2,
    [spec('passed'), { ...spec('skipped'), Failure: { Message: 'needs SSH' } }],
    0,
  ],
  ['No spec was selected: check --focus and --skip', false, 0, null, 0],
  ['None of the 2 selected specs ran', false, 2, [setup('passed'), spec('skipped'), spec('skipped')], 0],
  [`failed: BeforeSuite\n${failure}\nNone of the 2 selected specs ran`, false, 2, [setup('failed')], 1],
  [
    `timedout: Pods run\n${failure}\n1 of 3 specs passed, 1 failed, 1 did not run`,
    false,
    3,
    [spec('passed'), spec('timedout')],
    1,
  ],
  [`${failure}\n1 of 1 specs passed, 0 failed, 0 did not run`, false, 1, [spec('passed')], 1],
])('prints %j', (text, succeeded, SpecsThatWillRun, SpecReports, exitCode) => {
  writeFileSync(
    file,
    JSON.stringify([{ SuiteSucceeded: exitCode === 0, PreRunStats: { SpecsThatWillRun }, SpecReports }]),
  );
  expect(summarizeReport(file, exitCode)).toEqual({ text, succeeded });
});

it.each([undefined, '', '[]', '[{}]', 'null'])('rejects the report %j', (text) => {
  if (text === undefined) rmSync(file, { force: true });
  else writeFileSync(file, text);
  expect(() => summarizeReport(file, 0)).toThrow('exited with code 0 without a valid report');
});
