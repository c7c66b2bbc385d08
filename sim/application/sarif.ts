import { entryOf } from '../cluster/causes/table.ts';
import type { TestReport } from './test-report.ts';
import { drydockViolationLines, findingLines } from './test-text.ts';

/** Formats a report as SARIF 2.1.0. `placeOf` returns the URI reference and line for a place in the manifests. */
export function sarifText(
  report: TestReport,
  placeOf: (file: string, line: number) => { readonly uri: string; readonly line: number },
): string {
  const { untested, assumptions, drydockViolations } = report;
  // GitHub code scanning ignores `suppressions`, and would open an alert for an accepted finding.
  const findings = report.findings.filter(({ isAccepted }) => isAccepted !== true);
  const causes = [...new Set(findings.map(({ cause }) => cause))];
  const results = findings.map((finding) => {
    const { id, cause, severity, basis, file, line = 1 } = finding;
    const place = file === undefined ? undefined : placeOf(file, line);
    return {
      ruleId: cause,
      ruleIndex: causes.indexOf(cause),
      ...entry(severity, [...findingLines(finding), `basis: ${basis}`].join('\n')),
      locations:
        place === undefined
          ? []
          : [
              {
                physicalLocation: { artifactLocation: { uri: place.uri }, region: { startLine: place.line } },
              },
            ],
      partialFingerprints: { 'drydockFinding/v1': id },
      properties: { basis },
    };
  });
  const toolExecutionNotifications = [
    ...drydockViolations.map((one) => entry('error', drydockViolationLines(one).join('\n'))),
    ...untested.map(({ text, isGap, isAccepted }) =>
      entry(isGap && isAccepted !== true ? 'warning' : 'note', `Not tested: ${text}`),
    ),
    ...assumptions.map(({ text }) => entry('note', `Assumed: ${text}`)),
  ];
  const run = {
    tool: {
      driver: {
        name: 'drydock',
        rules: causes.map((id) => ({
          id,
          shortDescription: { text: `Cause of outages: ${id}` },
          fullDescription: { text: entryOf(id).text },
          help: { text: entryOf(id).text },
        })),
      },
    },
    invocations: [{ executionSuccessful: drydockViolations.length === 0, toolExecutionNotifications }],
    results,
  };
  return `${JSON.stringify({ $schema: 'https://json.schemastore.org/sarif-2.1.0.json', version: '2.1.0', runs: [run] }, null, 2)}\n`;
}

/** Brackets are escaped, because SARIF would read them as links. */
function entry(level: string, text: string) {
  return { level, message: { text: text.replaceAll(/[[\]]/g, String.raw`\$&`) } };
}
