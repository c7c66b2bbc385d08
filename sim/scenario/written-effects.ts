/** Decides whether the workloads and expectations of a scenario file took effect, in simulation or on real processes. */

import { WriteGap } from '../checks/checkers/write-gap.ts';
import type { Checker, FactType, Observation } from '../cluster/observations.ts';
import type { ApplicationReport, ServiceReport } from '../cluster/service-report.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import { itemEffect, type EffectResult, type ItemEffect } from './effects.ts';
import type { Scenario, WrittenExpectation } from './scenario.ts';
import type { Disruption } from './timeline.ts';
import { isDataKind } from './workloads/data-workloads.ts';
import { LoadBound } from '../checks/checkers/api-load-bounds.ts';

/** A write that is acknowledged this soon after a fault may have been committed before it. */
const inFlightMillis = 500;

interface FinishedRun extends Pick<ApplicationReport, 'services' | 'workloads' | 'ran'> {
  readonly checkers: readonly Checker[];
  readonly disruptions: readonly Disruption[];
  readonly responses: StoreResponseCount;
  /** Returns the effect of an assertion or a final condition. */
  assertionEffect(expectation: WrittenExpectation): EffectResult;
}

/** Counts the operations of the workloads that the store has performed. */
export class StoreResponseCount implements Checker {
  readonly name = 'store-response-count';
  readonly factTypes: readonly FactType[] = ['client-return'];
  count = 0;

  observe(observation: Observation): undefined {
    if (observation.type === 'client-return' && !['unknown', 'refused'].includes(observation.outcome.type))
      this.count++;
  }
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
        one.isChecker ? checkerEffect(one.name, scenario, run) : run.assertionEffect(one),
      ),
    ),
  ];
}

function workloadEffect(name: string, { durationMillis }: Scenario, run: FinishedRun): EffectResult {
  if (name === 'health') return (run.ran?.length ?? 0) > 0 || 'no pod ran';
  const missed = faultsOf(run).find(({ atMillis }) => atMillis >= durationMillis);
  if (missed !== undefined) return `its clients stopped before ${stepText(missed)}; increase \`duration\``;
  if (name === 'kv') return run.responses.count > 0 || 'none of its requests succeeded';
  return durationMillis > 0 || 'its clients had no time to run; increase `duration`';
}

function serviceEffect(report: ServiceReport | undefined, { disruptions }: FinishedRun): EffectResult {
  if (report?.status !== 'measured') return `no request was answered: ${report?.reason ?? 'none was sent'}`;
  const last = disruptions.findLast(({ step }) => step.action.targets(step.value).writes !== 'manifests');
  if (last === undefined || last.atMillis >= report.firstAnswerMillis) return true;
  const start = secondsText(report.firstAnswerMillis, 1);
  return `the measurement starts with the first response, or with the load of a \`rate\`, which came at ${start}, after ${stepText(last)}; move the step later`;
}

function checkerEffect(name: string, scenario: Scenario, run: FinishedRun): EffectResult {
  const checker = run.checkers.find((one) => one.name === name);
  if (checker === undefined) return 'it runs only in simulation';
  if (checker instanceof WriteGap) return writeGapEffect(checker, scenario, run);
  if (checker instanceof LoadBound) return loadBoundEffect(checker, run);
  if (name === 'longest-downtime')
    return (run.workloads?.length ?? 0) > 0 || 'no workload without a Service ran';
  const isDown = (one: ServiceReport): boolean =>
    one.status === 'measured' && one.outages.some(({ ongoing }) => ongoing === true);
  if (name === 'availability' && run.services?.some(isDown) === true)
    return 'the run ended during an outage; increase `duration`';
  return checker.exercised !== false || 'nothing in the run could have violated it';
}

function writeGapEffect(
  { firstMillis, lastMillis = 0, millisMax }: WriteGap,
  { durationMillis }: Scenario,
  run: FinishedRun,
): EffectResult {
  if (firstMillis === undefined) return 'no write of a `kv` workload was acknowledged';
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

function loadBoundEffect({ exercised, untilMillis }: LoadBound, { disruptions }: FinishedRun): EffectResult {
  if (!exercised) return 'a step that it names had no successful request';
  const missed = disruptions.find(({ atMillis }) => atMillis >= untilMillis);
  return missed === undefined || `its clients stopped before ${stepText(missed)}; increase \`for\``;
}

function faultsOf({ disruptions }: FinishedRun): readonly Disruption[] {
  return disruptions.filter(({ step }) => step.action.isOperation !== true);
}

function stepText({ step, atMillis }: Disruption): string {
  return `\`${step.action.name}\` on line ${step.line}, at ${secondsText(atMillis)}`;
}
