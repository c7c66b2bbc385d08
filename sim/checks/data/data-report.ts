/** The results of the workloads `set` and `register`, as data, as violations and as text. Times are those of the timeline. */

import type { Violation } from '../../cluster/observations.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { isAcknowledged, isWrite, type DataOperation, type Write } from './data-history.ts';
import type { DataCounts } from './data-verdict.ts';
import type { RegisterVerdict } from './register-checker.ts';
import type { Disagreement, SetComparison } from './set-checker.ts';

export interface StartedStep {
  readonly action: string;
  readonly line: number;
  readonly atMillis: number;
}

interface LostValue {
  readonly value: string;
  readonly acknowledgedMillis: number;
  readonly pod: string;
  readonly node: string;
  /** The last step that had started by then. */
  readonly step?: StartedStep;
}

/** The writes that ended between the start of a step and that of the next. */
interface Phase {
  /** Absent before the first step. */
  readonly step?: StartedStep;
  readonly acknowledged: number;
  readonly failed: number;
  readonly lost: number;
}

export interface DataReport {
  readonly workload: string;
  readonly acknowledged: number;
  /** The writes that failed or timed out, and so may have taken effect. */
  readonly failed: number;
  /** The successful reads. */
  readonly reads: number;
  /** The most frequent errors of writes, with their counts. */
  readonly errors: readonly { readonly text: string; readonly count: number }[];
  readonly phases: readonly Phase[];
  /** Both are present if a set had a final read. */
  readonly lost?: readonly LostValue[];
  readonly unexpected?: readonly string[];
  /** What the lost writes printed, if no other acknowledged write did. */
  readonly lostOutput?: string;
  readonly disagreement?: Disagreement;
  /** Absent if the run ended before the final reads. */
  readonly observed?: DataCounts;
  /** Present if the history of a register was decided. */
  readonly isLinearizable?: boolean;
}

const errorsShownMax = 3;
/** If the writes that were kept printed more different texts, another one means nothing. */
const usualOutputsMax = 3;
const valuesShownMax = 5;
const valueLengthMax = 80;

interface Checked {
  readonly set?: SetComparison | undefined;
  readonly register?: RegisterVerdict | undefined;
  readonly observed?: DataCounts | undefined;
}

export function dataReportOf(
  workload: string,
  history: readonly DataOperation[],
  steps: readonly StartedStep[],
  { set, register, observed }: Checked,
): DataReport {
  const writes = history.filter(isWrite);
  const lost = set?.lost.map(({ value, completedMillis, pod, node }) => ({
    value,
    acknowledgedMillis: Math.round(completedMillis),
    pod,
    node,
    ...stepAt(steps, completedMillis),
  }));
  const byStep = Map.groupBy(writes, ({ completedMillis }) => stepAt(steps, completedMillis).step);
  const errors = Map.groupBy(
    writes.filter((one) => one.error !== undefined),
    ({ error, value }) => error!.replaceAll(value, '$VALUE'),
  )
    .entries()
    .toArray()
    .map(([text, { length }]) => ({ text, count: length }))
    .toSorted((a, b) => b.count - a.count)
    .slice(0, errorsShownMax);
  const lostOutput = set && findLostOutput(writes, set);
  return {
    workload,
    ...countWrites(writes),
    reads: history.filter(({ type, error }) => type === 'read' && error === undefined).length,
    errors,
    phases: [undefined, ...steps].map((step) => ({
      ...(step && { step }),
      ...countWrites(byStep.get(step) ?? []),
      lost: lost?.filter((one) => one.step === step).length ?? 0,
    })),
    ...(set && lost && { lost, unexpected: set.unexpected }),
    ...(lostOutput && { lostOutput }),
    ...(set?.disagreement && { disagreement: set.disagreement }),
    ...(observed && { observed }),
    ...(register && register.type !== 'undecided' && { isLinearizable: register.type === 'linearizable' }),
  };
}

export function setViolations(
  { workload, acknowledged, lost = [], unexpected = [], lostOutput }: DataReport,
  { read, isCurrent, disagreement }: SetComparison,
): readonly Violation[] {
  const groups = [...Map.groupBy(lost, ({ step }) => step)].map(([step, values]) => {
    const [from, to] = [values[0]!, values.at(-1)!].map((one) => secondsText(one.acknowledgedMillis, 1));
    const pods = listText([...new Set(values.map(({ pod, node }) => `${pod} on ${node}`))]);
    return `${values.length} acknowledged ${from === to ? `at ${from}` : `from ${from} to ${to}`}, ${phaseText(step)}, to ${pods}`;
  });
  const caveat = [
    !isCurrent && '; that read had no later write either, so it may be stale or cut short',
    disagreement && `; ${disagreementText(disagreement)}`,
    lostOutput && `; only lost writes printed \`${lostOutput}\`, so \`add\` may exit with 0 after an error`,
  ]
    .filter(Boolean)
    .join('');
  const messages = [
    lost.length > 0 &&
      `${lost.length} of ${acknowledged} acknowledged writes are missing from the final read in ${read.pod}: ${groups.join('; ')}; the values are ${listText(lost.map(({ value }) => value))}${caveat}`,
    unexpected.length > 0 &&
      `the final read in ${read.pod} has values that were never sent: ${listText(unexpected.map(valueText))}`,
  ];
  return messages
    .filter((message) => message !== false)
    .map((message) => ({ checker: workload, atMillis: read.invokedMillis, message }));
}

export function registerViolations(
  workload: string,
  verdict: RegisterVerdict,
  steps: readonly StartedStep[],
): readonly Violation[] {
  if (verdict.type !== 'not-linearizable') return [];
  const { read, source, counterexample } = verdict;
  const found = read.value === undefined ? 'nothing' : valueText(read.value);
  const why =
    read.value !== undefined && source === undefined
      ? 'which was never sent'
      : 'which no order of the writes and reads explains';
  const when = phaseText(stepAt(steps, read.invokedMillis).step);
  return [
    {
      checker: workload,
      atMillis: read.completedMillis,
      message: `the history is not linearizable: ${when}, a read in ${read.pod} on ${read.node} returned ${found}, ${why}`,
      operations: counterexample.map(({ type, pod, value, error, invokedMillis, completedMillis }) => ({
        atMillis: invokedMillis,
        actor: pod,
        description: `${type} of ${value === undefined ? 'nothing' : valueText(value)} ${error === undefined ? 'succeeded' : 'failed'} at ${secondsText(completedMillis, 3)}`,
      })),
    },
  ];
}

/** Returns the lines of one workload for the text report. */
export function dataLines(report: DataReport): readonly string[] {
  const { workload, acknowledged, failed, reads, lost, isLinearizable, errors, phases, observed } = report;
  const order =
    isLinearizable === undefined ? '' : `, ${reads} reads, ${isLinearizable ? '' : 'not '}linearizable`;
  return [
    `${workload}: ${acknowledged} writes acknowledged, ${failed} failed${lost ? `, ${lost.length} lost` : order}`,
    ...(phases.length === 1 ? [] : phases).map(
      (one) =>
        `  ${phaseText(one.step)}: ${one.acknowledged} acknowledged, ${one.failed} failed${lost ? `, ${one.lost} lost` : ''}`,
    ),
    ...errors.map(({ count, text }) => `  ${count} of the failed writes ${text}`),
    ...(observed === undefined ? [] : [`  ${observedText(observed)}`]),
  ];
}

function observedText({ recoveryMillis, writesAfterRecovery, podsRead, podsUnread }: DataCounts): string {
  const recovery =
    recoveryMillis === undefined
      ? 'without a recovery'
      : `after the recovery from ${secondsText(recoveryMillis, 1)}`;
  return `${recovery}: ${writesAfterRecovery} final writes acknowledged, and ${podsRead} of ${podsRead + podsUnread.length} client pods read`;
}

function disagreementText({ reads, missingFromAll }: Disagreement): string {
  const byPod = [...Map.groupBy(reads, ({ pod }) => pod)].map(
    ([pod, own]) => `${own.map(({ missing }) => missing).join('/')} in ${pod}`,
  );
  return `the last reads disagree: they lack ${listText(byPod)}, and ${missingFromAll} values are missing from all of them`;
}

function findLostOutput(writes: readonly Write[], { lost }: SetComparison): string | undefined {
  const outputOf = ({ output = '', value }: Write): string => output.replaceAll(value, '$VALUE');
  const values = new Set(lost.map(({ value }) => value));
  const usual = new Set(writes.filter((one) => isAcknowledged(one) && !values.has(one.value)).map(outputOf));
  if (usual.size === 0 || usual.size > usualOutputsMax) return undefined;
  return lost.map(outputOf).find((output) => output !== '' && !usual.has(output));
}

function countWrites(writes: readonly DataOperation[]): Pick<Phase, 'acknowledged' | 'failed'> {
  const acknowledged = writes.filter(isAcknowledged).length;
  return { acknowledged, failed: writes.length - acknowledged };
}

function stepAt(steps: readonly StartedStep[], millis: number): { readonly step?: StartedStep } {
  const step = steps.findLast(({ atMillis }) => atMillis <= millis);
  return step === undefined ? {} : { step };
}

function phaseText(step: StartedStep | undefined): string {
  return step === undefined
    ? 'before any step'
    : `after \`${step.action}\` (line ${step.line}, ${secondsText(step.atMillis, 1)})`;
}

function valueText(value: string): string {
  return JSON.stringify(value.length > valueLengthMax ? `${value.slice(0, valueLengthMax)}…` : value);
}

function listText(items: readonly string[]): string {
  const more = items.length - valuesShownMax;
  return `${items.slice(0, valuesShownMax).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
