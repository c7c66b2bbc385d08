/** Describes the findings of `drydock sim test`. The terminal, JUnit and SARIF reports share these texts. */

import { percentText } from '../checks/availability/service-text.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import type { Effect, Finding } from './findings/finding.ts';
import type { ServiceResult } from './service-summary.ts';
import type { TestReport } from './test-report.ts';

const stallTexts = {
  start: 'the application did not start',
  recovery: 'the application did not recover',
  response: 'the Service never answered',
} as const;

export function figuresText({
  availability,
  lowestAvailability,
  longestOutageMillis,
  role,
}: ServiceResult): string {
  if (role !== undefined)
    return `${longestOutageMillis > 0 ? 'did not recover; ' : ''}temporary outages are not counted for a ${role} Service`;
  const longest =
    longestOutageMillis === 0 ? 'no full outage' : `longest outage ${secondsText(longestOutageMillis, 1)}`;
  return `${percentText(availability ?? 0)} available (${percentText(lowestAvailability ?? 0)} in the worst run), ${longest}`;
}

/** Returns a finding's ID, place and basis. */
export function headingText({ id, file, line, basis }: Finding): string {
  return `${id}${file === undefined ? '' : `  ${file}:${line}`}  (${basis})`;
}

export function findingLines(finding: Finding): readonly string[] {
  const { message, remedy, replay, fault, stall } = finding;
  const effect = effectText(finding);
  const isInFault = fault !== undefined && stall !== 'start' && stall !== 'response';
  const context = [
    effect,
    isInFault && `in the ${fault === 'placement' ? 'worst placement' : `${fault} run`}`,
  ]
    .filter(Boolean)
    .join(' ');
  const lines = [effect === undefined || message.startsWith(effect) ? message : `${context}: ${message}`];
  if (finding.guess !== undefined)
    lines.push(
      `guess:  ${finding.guess.evidence}`,
      'to confirm it, add this to the file of --behaviours:',
      ...indented(finding.guess.confirmation.split('\n')),
    );
  const condition = remedy?.condition === undefined ? '' : `; only if ${remedy.condition}`;
  if (remedy?.isVerified === true)
    lines.push(`remedy (verified): ${remedy.text}${condition}`, `effect: ${changeText(finding)}`);
  else if (remedy !== undefined) lines.push(`advice (not verified): ${remedy.text}${condition}`);
  return replay === undefined ? lines : [...lines, `replay: ${replay}`];
}

function effectText({ stall, outageMillis, failedRequests }: Effect): string | undefined {
  if (stall !== undefined) return stallTexts[stall];
  if (outageMillis > 0) return `${secondsText(outageMillis, 1)} of outage`;
  return failedRequests > 0 ? counted(failedRequests, 'failed request') : undefined;
}

function changeText(finding: Finding): string {
  const { stall, outageMillis, remedy } = finding;
  const effect = effectText(finding);
  if (effect === undefined) return 'it does not occur with this patch';
  if (stall !== undefined) return `${effect}, and does with this patch`;
  if (outageMillis === 0) return `${effect}, 0 with this patch`;
  const left = remedy?.outageMillisAfter ?? 0;
  return `${effect}, 0 s with this patch${left > 0 ? ` (${secondsText(left, 1)} from other causes)` : ''}`;
}

export function drydockViolationLines(violation: TestReport['drydockViolations'][number]): readonly string[] {
  const { checker, atMillis, message, trial, replay } = violation;
  return [
    `drydock violated its own check ${checker} at ${secondsText(atMillis, 1)}; this is a bug in drydock, not in the application`,
    ...indented([message, `run:    ${trial}`, `replay: ${replay}`]),
  ];
}

export function indented(lines: readonly string[]): readonly string[] {
  return lines.map((line) => `  ${line}`);
}

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
