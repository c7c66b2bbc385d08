import { stripVTControlCharacters } from 'node:util';

import { markdownText, printable } from '../../../src/base/printable.ts';
import { openGaps, type TestReport } from '../test-report.ts';
import { drydockViolationLines, findingLines, headingText } from '../test-text.ts';
import { acceptText } from '../../search/accept-gaps.ts';
import { summaryLines } from './application-text.ts';

/** GitHub rejects a summary of more than 1 MiB. */
const itemsMax = 100;

/** Formats a report for the summary of a pull request. */
export function renderMarkdown(report: TestReport): string {
  const { outcome, change, findings, untested, drydockViolations } = report;
  const found = (level: string) =>
    findings
      .filter(({ severity, isAccepted }) => severity === level && isAccepted !== true)
      .map((one) => [headingText(one), ...findingLines(one)]);
  const gaps = openGaps(report);
  const others = untested.filter((one) => one.isGap && !gaps.includes(one));
  return [
    `## drydock sim test: ${outcome}\n`,
    ...section('The change deletes', change?.deleted ?? []),
    ...section('Errors', [...found('error'), ...drydockViolations.map(drydockViolationLines)]),
    ...section(
      'Incomplete',
      gaps.map(({ text }) => text),
    ),
    // An indented block needs no escapes, and the command has no line break.
    ...(report.accept === undefined ? [] : [`${acceptText}\n\n    ${printable(report.accept)}\n`]),
    ...section('Warnings', found('warning')),
    ...section(
      'Not tested',
      others.map(({ text }) => text),
    ),
    ...summaryLines(report).map((line) => `${markdownText(stripVTControlCharacters(line))}\n`),
  ].join('\n');
}

function section(title: string, items: readonly (string | readonly string[])[]): readonly string[] {
  const lines = items.slice(0, itemsMax).map((item) => `- ${[item].flat().map(markdownText).join('\n  - ')}`);
  if (items.length > itemsMax) lines.push(`- ${items.length - itemsMax} more with --json`);
  return items.length === 0 ? [] : [`### ${title}\n`, ...lines, ''];
}
