import { junitOf } from '../application/junit.ts';
import type { Strategy } from './generate-plans.ts';
import type { Plan } from '../../scenario/controller-run/plan.ts';
import type { Symptom } from '../../scenario/controller-run/state/symptom.ts';

export interface Finding extends Symptom {
  /** The faults in words, each with the change during which it starts. */
  readonly explanation: readonly string[];
  readonly otherSymptoms: readonly Symptom[];
  /** The shrunk plan. */
  readonly plan: Plan;
  /** The number of runs that had this finding. */
  runs: number;
  /** In real time, whether the plan had the same result when it was run again. */
  readonly isReproduced?: boolean;
  readonly replay: string;
  readonly view?: string;
}

/** The result of `drydock sim test --controller`, and its JSON output. */
export interface SearchReport {
  /** `error` means that the controller does not work even without faults, so that nothing was searched. */
  readonly verdict: 'passed' | 'failed' | 'error';
  readonly error?: string;
  readonly controller: string;
  readonly changes: readonly string[];
  readonly nodes: number;
  readonly findings: readonly Finding[];
  readonly runs: Readonly<Record<Strategy | 'fault-free', number>>;
  /** The number of faults that took effect. Most runs have several. */
  readonly injectedFaults: number;
  /** The number of systematic faults that were not tried. */
  readonly skippedFaults: number;
  /** The objects and fields that differ between fault-free runs. */
  readonly ignored: readonly string[];
  readonly notices: readonly string[];
}

const otherSymptomsShownMax = 4;

export function findingLines(finding: Finding, changes: readonly string[]): readonly string[] {
  const { explanation, otherSymptoms, plan, runs, isReproduced, replay, view } = finding;
  const more = otherSymptoms.length - otherSymptomsShownMax;
  return [
    ...explanation.map((text) => `cause:   ${text}`),
    ...plan.changes.map(
      (change, i) => `${i === 0 ? 'changes:' : '        '} ${change}. ${changes[change - 1]}`,
    ),
    ...otherSymptoms.slice(0, otherSymptomsShownMax).map(({ message }) => `also:    ${message}`),
    ...(more > 0 ? [`also:    ${more} more differences; --json lists all`] : []),
    ...(runs > 1 ? [`found in ${runs} runs`] : []),
    ...(isReproduced === false ? ['the plan did not fail again, so this depends on timing'] : []),
    `replay:  ${replay}`,
    ...(view === undefined ? [] : [`view:    ${view}`]),
  ];
}

export function summaryText({ findings, runs, injectedFaults, nodes }: SearchReport): string {
  const counts = Object.entries(runs).filter(([, count]) => count > 0);
  const total = counts.reduce((sum, [, count]) => sum + count, 0);
  const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;
  const details = counts.map(([name, count]) => `${count} ${name}`).join(', ');
  return `${counted(findings.length, 'finding')} in ${counted(total, 'run')} (${details}) with ${counted(injectedFaults, 'fault')} on ${counted(nodes, 'node')}`;
}

/** Formats a report as JUnit XML: one test for the fault-free run, and one for each finding. */
export function searchJunit(report: SearchReport): string {
  const { error, findings, changes, controller } = report;
  return junitOf([
    {
      name: `${controller} runs without faults`,
      ...(error !== undefined && { outcome: { element: 'error', message: error.split('\n')[0]! } }),
      lines: error === undefined ? [] : [error],
    },
    ...(report.verdict === 'passed'
      ? [{ name: `${controller} survives faults`, lines: [summaryText(report)] }]
      : []),
    ...findings.map((finding) => ({
      name: `${finding.type}: ${finding.message}`,
      outcome: {
        element: 'failure' as const,
        message: `${finding.message}: ${finding.explanation.join('; ')}`,
      },
      lines: findingLines(finding, changes),
    })),
  ]);
}
