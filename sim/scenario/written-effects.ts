/** Decides whether the workloads and expectations of a scenario file took effect, in simulation or on real processes. */

import { everyMillisOf, targetLabel } from '../checks/availability/service-workload.ts';
import { groupOf } from '../checks/metrics/bounds.ts';
import type { BoundResult } from '../checks/metrics/check-bounds.ts';
import { inFlightMillis } from '../checks/metrics/client-meter.ts';
import type { Reading } from '../checks/metrics/metric.ts';
import type { Checker } from '../cluster/observations.ts';
import type { ApplicationReport, ServiceReport } from '../cluster/service-report.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import { allEffects, itemEffect, type Effect, type EffectResult, type ItemEffect } from './effects.ts';
import type { Scenario, WrittenExpectation } from './scenario.ts';
import type { Disruption } from './timeline.ts';
import { isDataKind } from './workloads/data-workloads.ts';

/** A client with this interval may test any `longest-outage`, so that a bound of 0 is possible. */
const intervalMillisMax = 1000;

export interface FinishedRun extends Pick<ApplicationReport, 'services' | 'workloads' | 'ran'> {
  readonly checkers: readonly Checker[];
  readonly disruptions: readonly Disruption[];
  /** The number of the workloads' operations that the store has performed. */
  readonly responses: number;
  readonly readings: ReadonlyMap<string, Reading>;
  readonly bounds: readonly BoundResult[];
  /** Returns the effect of an assertion or a final condition. */
  assertionEffect(expectation: WrittenExpectation): EffectResult;
}

export function writtenEffects(scenario: Scenario, run: FinishedRun): readonly ItemEffect[] {
  const { workload, expect, lineAt } = scenario;
  const names = Object.entries(workload).flatMap(([name, value]) =>
    name === 'service' || isDataKind(name) || value === false ? [] : name,
  );
  return [
    ...names.map((name) =>
      itemEffect(
        { kind: 'workload', name, line: lineAt(['workload'], name) },
        workloadEffect(name, scenario, run),
      ),
    ),
    ...(workload.service ?? []).map(({ name }, i) =>
      itemEffect(
        { kind: 'workload', name: `service ${name}`, line: lineAt(['workload', 'service', i]) },
        serviceEffect(run.services?.[i], run),
      ),
    ),
    ...expect.written.map((one) =>
      itemEffect(
        { kind: 'expectation', name: one.name, line: lineAt(['expect', ...one.path]) },
        expectationEffect(one, scenario, run),
      ),
    ),
  ];
}

function workloadEffect(name: string, { durationMillis }: Scenario, run: FinishedRun): EffectResult {
  if (name === 'health') return (run.ran?.length ?? 0) > 0 || 'no pod ran';
  const missed = faultsOf(run).find(({ atMillis }) => atMillis >= durationMillis);
  if (missed !== undefined) return `its clients stopped before ${stepText(missed)}; increase \`duration\``;
  if (name === 'kv') return run.responses > 0 || 'none of its requests succeeded';
  return durationMillis > 0 || 'its clients had no time to run; increase `duration`';
}

function serviceEffect(report: ServiceReport | undefined, run: FinishedRun): EffectResult {
  if (report?.status !== 'measured') return `no request was answered: ${report?.reason ?? 'none was sent'}`;
  // Earlier operations may be what creates the Service.
  const operation = run.disruptions.findLast(
    ({ step }) => step.action.targets(step.value).writes !== 'manifests',
  );
  const missed = [faultsOf(run)[0], operation].find((one) => one && one.atMillis < report.firstAnswerMillis);
  if (missed === undefined) return true;
  const start = secondsText(report.firstAnswerMillis, 1);
  return `the measurement starts with the first response, or with the load of a \`rate\`, which came at ${start}, after ${stepText(missed)}; move the step later`;
}

function expectationEffect(expectation: WrittenExpectation, scenario: Scenario, run: FinishedRun): Effect {
  const { name, path, isChecker } = expectation;
  if (path[0] === 'bounds') {
    const results = run.bounds.filter((one) => one.name === name);
    if (results.length === 0) return 'every client has a `role`, or its own bound';
    return allEffects(results.map((result) => boundEffect(result, scenario, run)));
  }
  if (!isChecker) return run.assertionEffect(expectation);
  const checker = run.checkers.find((one) => one.name === name);
  if (checker === undefined) return 'it runs only in simulation';
  return checker.exercised !== false || 'nothing in the run could have violated it';
}

/** A bound that has held must also have been measured while the steps acted. */
function boundEffect(result: BoundResult, scenario: Scenario, run: FinishedRun): EffectResult {
  const span = run.readings.get(result.metric)?.span;
  if (groupOf(result.metric) === 'writes' && (result.value === undefined || span?.fromMillis === Infinity))
    return 'no write of a `kv` workload was acknowledged';
  const client = scenario.workload.service?.find(
    (one) => result.metric === `longest-outage:${targetLabel(one)}`,
  );
  if (client !== undefined && everyMillisOf(client) > Math.max(result.limit, intervalMillisMax))
    return `the client of ${client.name} could miss an outage of that length; decrease \`every\``;
  if (result.outcome !== 'held' || span === undefined) return result.reason ?? true;
  if (groupOf(result.metric) !== 'api-load') return writeGapEffect(result.limit, span, scenario, run);
  const missed = run.disruptions.find(({ atMillis }) => atMillis >= span.untilMillis);
  return missed === undefined || `its clients stopped before ${stepText(missed)}; increase \`for\``;
}

function writeGapEffect(
  millisMax: number,
  { fromMillis: firstMillis, untilMillis: lastMillis }: NonNullable<Reading['span']>,
  { durationMillis }: Scenario,
  run: FinishedRun,
): EffectResult {
  for (const fault of faultsOf(run)) {
    if (fault.atMillis + millisMax < firstMillis)
      return `the measurement starts with the first write, which came after ${stepText(fault)}; move the step later`;
    const hasResumed =
      lastMillis > Math.max(fault.atMillis + inFlightMillis, durationMillis - inFlightMillis);
    if (!hasResumed && fault.atMillis + millisMax >= durationMillis)
      return `the clients did not write for ${secondsText(millisMax)} after ${stepText(fault)}; increase \`duration\``;
  }
  return true;
}

function faultsOf({ disruptions }: FinishedRun): readonly Disruption[] {
  return disruptions.filter(({ step }) => step.action.isOperation !== true);
}

function stepText({ step, atMillis }: Disruption): string {
  return `\`${step.action.name}\` on line ${step.line}, at ${secondsText(atMillis)}`;
}
