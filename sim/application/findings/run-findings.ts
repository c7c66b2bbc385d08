/** Turns the results of one run into findings, and merges those of several runs. */

import { compareStrings } from '../../../src/base/order.ts';
import { fullMillisOf } from '../../checks/availability/outage-tracker.ts';
import { entryOf, hasTrait, type CauseName } from '../../cluster/causes/table.ts';
import type { Cause, Diagnosis, Outage } from '../../cluster/service-report.ts';
import type { Severity } from '../../search/fail-on.ts';
import type { TestPlan } from '../plan-application.ts';
import { attributed, withInheritedGuess } from './attribute.ts';
import { causeOf, isDetectionDelay, rootOf } from './classify.ts';
import { culpritLabel, findingId, type Effect, type Finding } from './finding.ts';
import { equalJson } from '../../../src/api/formats/json.ts';
import { staleAddressOf } from '../stale-config.ts';

export function findingOf(
  diagnosis: Diagnosis,
  severity: Severity,
  plan: TestPlan,
  named?: CauseName,
): Finding {
  const root = staleAddressOf(rootOf(diagnosis), plan.doubts) ?? withKnownCause(rootOf(diagnosis), plan);
  const { culprit, remedy, details = {} } = root;
  const cause = named ?? causeOf(root, plan);
  const entry = entryOf(cause);
  const objects = [
    culprit && culpritLabel(culprit),
    details.workload,
    ...root.objects.filter((label) => !label.startsWith('Pod ')),
  ];
  const finding: Finding = {
    id: findingId(cause, culprit),
    cause,
    severity: entry.severity === 'warning' ? 'warning' : severity,
    basis: root.basis ?? entry.basis,
    message: root.cause,
    ...(culprit && { culprit }),
    objects: objects.filter((label) => typeof label === 'string'),
    services: [],
    details,
    outageMillis: 0,
    failedRequests: 0,
    ...(remedy !== undefined && { remedy: { text: remedy, isVerified: false } }),
  };
  return attributed(finding, plan);
}

/** The errors that the manifests show, by the symptom that they explain in a run. */
const knownCauses: Partial<Record<Diagnosis['reason'], Diagnosis['reason']>> = {
  'container-exit': 'probe-port',
  'not-ready': 'probe-port',
  'missing-reference': 'helm-hook',
  unschedulable: 'helm-hook',
};

function withKnownCause(diagnosis: Diagnosis, { doubts }: TestPlan): Diagnosis {
  const confirmed = doubts.filter(
    ({ reason, severity }) => reason === knownCauses[diagnosis.reason] && severity === 'error',
  );
  return confirmed.find(({ culprit }) => equalJson(culprit, diagnosis.culprit)) ?? diagnosis;
}

/** Returns the finding for an outage of `service`, whose source may be the outage of a dependency. */
export function outageFindings(
  service: string,
  source: Outage,
  isError: boolean,
  plan: TestPlan,
): readonly Finding[] {
  if (!isError && isDetectionDelay(source)) return [];
  const finding = findingOf(source, isError ? 'error' : 'warning', plan);
  return [
    { ...finding, services: [service], outageMillis: fullMillisOf(source), failedRequests: source.failures },
  ];
}

/** `problem` is set if the application did not start or recover in the run. */
export function causeFindings(
  causes: readonly (Cause & { readonly downMillis?: number })[],
  problem: { readonly stall: 'start' | 'recovery'; readonly message: string } | undefined,
  plan: TestPlan,
): readonly Finding[] {
  const found = causes.map((cause): Finding => {
    const { severity, reason, downMillis } = cause;
    const explains = severity === 'error' && downMillis === undefined && !hasTrait(reason, 'incidental');
    return {
      ...findingOf(cause, severity, plan),
      outageMillis: downMillis ?? 0,
      ...(explains && problem && { stall: problem.stall }),
    };
  });
  if (problem === undefined || found.some(({ stall }) => stall !== undefined)) return found;
  const { stall, message } = problem;
  return [
    ...found,
    { ...findingOf({ reason: 'unknown', cause: message, objects: [] }, 'error', plan, `no-${stall}`), stall },
  ];
}

/** If a finding explains why the run stalled, this attributes the stall's other symptoms to it. */
export function withoutConsequences(findings: readonly Finding[]): readonly Finding[] {
  const isSymptom = ({ cause, stall, fault, details }: Finding): boolean =>
    (cause === 'dependency' && stall !== undefined) ||
    (cause === 'image-pull' && fault === 'registry' && details.imagePullPolicy !== 'Always');
  const root = findings.find((one) => one.stall !== undefined && !isSymptom(one));
  // No budget allows the next eviction while replacements are rejected.
  const isRejecting = findings.some(({ cause, stall }) => cause === 'webhook' && stall !== undefined);
  const hook = findings.find(({ cause }) => cause === 'helm-hook' || cause === 'hook-dependency');
  // Requests to a pod that a Service selects by accident fail whatever happens to that pod.
  const isOfStray = ({ culprit, services: [service] }: Finding): boolean =>
    culprit !== undefined &&
    service !== undefined &&
    findings.some((one) => one.details.stray === culpritLabel(culprit) && one.services.includes(service));
  return findings
    .filter((one) => !isOfStray(one))
    .filter((one) => hook === undefined || one === hook || !equalJson(one.culprit, hook.culprit))
    .filter(({ cause }) => cause !== 'blocked-drain' || !isRejecting)
    .map((one) =>
      root !== undefined && isSymptom(one)
        ? { ...root, services: one.services }
        : withInheritedGuess(one, findings),
    );
}

/** Keeps the worst finding of each ID, with the objects and Services of all. The worst come first. */
export function mergeFindings(findings: readonly Finding[]): readonly Finding[] {
  const merged = new Map<string, Finding>();
  for (const finding of findings.toSorted(worstFirst)) {
    const worst = merged.get(finding.id) ?? finding;
    const union = (key: 'objects' | 'services') =>
      [...new Set([...worst[key], ...finding[key]])].toSorted(compareStrings);
    merged.set(finding.id, { ...worst, objects: union('objects'), services: union('services') });
  }
  return [...merged.values()];
}

const stalls: readonly Effect['stall'][] = ['start', 'response', 'recovery', undefined];

export function worstFirst(a: Finding, b: Finding): number {
  // These runs combine two faults, so another run shows the same cause more clearly.
  const isCombined = ({ fault }: Finding): number =>
    Number(fault === 'placement' || fault === 'control-plane');
  return (
    compareStrings(a.severity, b.severity) ||
    Number(a.guess !== undefined) - Number(b.guess !== undefined) ||
    stalls.indexOf(a.stall) - stalls.indexOf(b.stall) ||
    isCombined(a) - isCombined(b) ||
    b.outageMillis - a.outageMillis ||
    b.failedRequests - a.failedRequests ||
    (a.seed ?? 0) - (b.seed ?? 0) ||
    compareStrings(a.id, b.id)
  );
}
