/** Names the root cause of a diagnosis, and decides which outages the application's design accepts. */

import { hasTrait, type CauseName } from '../../cluster/causes/table.ts';
import { titleOf } from '../../manifests/manifest.ts';
import type { Workload } from '../../manifests/workloads.ts';
import type { Diagnosis, Outage, ServiceReport } from '../../cluster/service-report.ts';
import type { FaultKind } from '../application.ts';
import { hasClaims } from '../assumptions.ts';
import { singletonOf } from '../guesses/trait.ts';
import type { TestPlan } from '../plan-application.ts';
import { exclusiveKeysOf, mayNeedEveryZone } from '../replacement-limits.ts';
import { isCulprit } from './finding.ts';

/** A dependent can fail this long after its dependency has recovered, because its probes must pass again. */
const dependencyLagMillis = 15_000;

/** The ways in which the replacement of a singleton's pod shows. */
const replacements = new Set<string>(['rollout', 'recreate-strategy', 'eviction', 'no-readiness-probe']);

/** Follows an outage through the Services that it depends on, to the outage that caused it. */
export function sourceOf(outage: Outage, services: readonly ServiceReport[]): Outage {
  const visited = new Set<Outage>();
  let current = outage;
  while (current.reason === 'dependency' && !visited.has(current)) {
    visited.add(current);
    const name = current.details?.service;
    if (services.some(({ service, role }) => service === name && role === 'member'))
      return { ...current, remedy: 'call a Service of all members, because each member is down at times' };
    const next = closestTo(current, outagesOf(services.filter(({ service }) => service === name)));
    if (next === undefined)
      return current.source === undefined ? current : { ...current, details: {}, ...current.source };
    current = next;
  }
  if (current.reason !== 'dependency') return current;
  // Services that depend on each other blame each other, so the source is whatever else was down then.
  const others = outagesOf(services.filter(({ role }) => role === undefined)).filter(
    ({ reason, extent }) => reason !== 'dependency' && extent === 'full',
  );
  return closestTo(outage, others) ?? current;
}

function outagesOf(services: readonly ServiceReport[]): readonly Outage[] {
  return services
    .flatMap((one) => (one.status === 'measured' ? one.outages : []))
    .flatMap((one) => [one, one.concurrent ?? []].flat());
}

function closestTo(outage: Outage, candidates: readonly Outage[]): Outage | undefined {
  const overlapOf = ({ startMillis, endMillis }: Outage): number =>
    Math.min(endMillis, outage.endMillis) - Math.max(startMillis, outage.startMillis);
  return candidates
    .filter((one) => overlapOf(one) >= -dependencyLagMillis)
    .toSorted((a, b) => overlapOf(b) - overlapOf(a))[0];
}

export function rootOf(diagnosis: Diagnosis & Pick<Outage, 'ongoing'>): Diagnosis {
  const { obstacle, ongoing, cause, objects } = diagnosis;
  return obstacle !== undefined && (ongoing === true || hasTrait(obstacle.reason, 'decisive'))
    ? { ...obstacle, cause, objects }
    : diagnosis;
}

export function causeOf(diagnosis: Diagnosis, plan: TestPlan): CauseName {
  const { reason } = diagnosis;
  const workload = blamedWorkload(diagnosis, plan);
  const needsSecondPod =
    hasTrait(reason, 'host-failure') ||
    reason === 'eviction' ||
    (reason === 'rollout' && workload?.kind === 'StatefulSet');
  if (needsSecondPod && isSingle(workload)) return 'single-replica';
  if (diagnosis.details?.topologyKey === undefined || !hasTrait(reason, 'host-failure')) return reason;
  return reason === 'zone-failure' ? 'shared-zone' : 'shared-node';
}

/** Reports whether requests failed only because Kubernetes takes time to notice a failure. */
export function isDetectionDelay({ extent, reason }: Outage): boolean {
  return extent === 'partial' && hasTrait(reason, 'detected-late');
}

/** Reports whether an outage is a risk that the manifests take knowingly, so that it is only a warning. */
export function isAcceptedRisk(outage: Outage, fault: FaultKind, plan: TestPlan): boolean {
  const workload = blamedWorkload(outage, plan);
  if (workload === undefined || outage.ongoing === true || rootOf(outage) !== outage) return false;
  const trigger = outage.details?.trigger ?? outage.reason;
  if (fault === 'placement' && hasTrait(trigger, 'host-failure') && !isSingle(workload))
    return !requiresSpread(workload, trigger === 'zone-failure');
  if (plan.application.settings.isOutageMaxExplicit) return false;
  if (fault === 'control-plane' && trigger === 'stale-endpoints') return true;
  // Whether all replicas land in one zone differs from seed to seed, unless the manifest decides it.
  if (causeOf(outage, plan) === 'shared-zone')
    return !requiresSpread(workload, true) && !selectsZone(workload);
  if (!isSingle(workload)) return false;
  const singleton = singletonOf(workload, plan.traits);
  if (singleton === undefined)
    return workload.kind === 'StatefulSet' && hasTrait(trigger, 'host-failure') && hasClaims(workload);
  return hasTrait(trigger, 'host-failure') || replacements.has(trigger);
}

/** A label of the Namespace can add the readiness gate, and a repository may leave that object to another tool. */
export function mayHaveGate({ reason, culprit }: Diagnosis, { manifests, application }: TestPlan): boolean {
  return (
    reason === 'load-balancer-registration' &&
    !application.settings.isOutageMaxExplicit &&
    application.settings.lostRequestsMax === undefined &&
    manifests.some((one) => isCulprit(one, culprit) && one.release !== undefined) &&
    manifests.some(
      ({ object, isStandIn }) => isStandIn && titleOf(object) === `Namespace ${culprit?.namespace}`,
    )
  );
}

/** Many teams require `imagePullPolicy: Always` for security, so by default a registry outage only warns. */
export function isAdvisoryFault(fault: FaultKind, { application }: TestPlan): boolean {
  return fault === 'registry' && !application.settings.areFaultsExplicit;
}

/** Reports whether replicas were missing only because the generated cluster has no more nodes. */
export function isDueToGeneratedNodes(diagnosis: Diagnosis, plan: TestPlan): boolean {
  const { trigger, constraint } = diagnosis.details ?? {};
  if (diagnosis.reason !== 'capacity-loss' || plan.application.hasFixedNodes) return false;
  if (trigger === 'preemption' || constraint === 'capacity') return true;
  const workload = blamedWorkload(diagnosis, plan);
  return trigger === 'unschedulable' && (workload === undefined || !mayNeedEveryZone(workload));
}

/**
 * Returns the lost requests that can fail the test. Without `--max-lost-requests`, those that rest on assumed delays
 * cannot, and neither can those of a singleton's replacement, which `--max-outage` limits.
 */
export function countedLossOf(outage: Outage, services: readonly ServiceReport[], plan: TestPlan): number {
  const { lostRequestsMax, loadBalancerDelay } = plan.application.settings;
  const source = sourceOf(outage, services);
  const workload = blamedWorkload(source, plan);
  const isSingleton = workload !== undefined && singletonOf(workload, plan.traits) !== undefined;
  const isTolerated =
    (isSingleton && replacements.has(source.reason)) ||
    source.details?.assumed === true ||
    source.reason === 'stopped-while-in-endpoints' ||
    (source.reason === 'load-balancer-delay' && loadBalancerDelay === undefined);
  return isTolerated && lostRequestsMax === undefined ? 0 : outage.lost;
}

function selectsZone({ spec: { nodeSelector, affinity } }: Workload): boolean {
  const { nodeAffinity: nodes, podAffinity: pods } = affinity ?? {};
  const terms = [
    ...(nodes?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? []),
    ...(nodes?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map(({ preference }) => preference),
  ];
  return [
    ...Object.keys(nodeSelector ?? {}),
    ...terms.flatMap(({ matchExpressions = [] }) => matchExpressions.map(({ key }) => key)),
    ...(pods?.requiredDuringSchedulingIgnoredDuringExecution ?? []).map(({ topologyKey }) => topologyKey),
    ...(pods?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map(
      (one) => one.podAffinityTerm.topologyKey,
    ),
  ].some((key) => key.endsWith('/zone'));
}

function requiresSpread({ spec }: Workload, overZones: boolean): boolean {
  const required = (spec.topologySpreadConstraints ?? []).filter(
    (one) => one.whenUnsatisfiable === 'DoNotSchedule',
  );
  return [...exclusiveKeysOf(spec), ...required.map(({ topologyKey }) => topologyKey)].some(
    (key) => key.endsWith('/zone') || (!overZones && key.endsWith('/hostname')),
  );
}

export function blamedWorkload(
  { culprit }: Pick<Diagnosis, 'culprit'>,
  plan: TestPlan,
): Workload | undefined {
  return plan.workloads.find(({ manifest }) => isCulprit(manifest, culprit));
}

function isSingle(workload: Workload | undefined): boolean {
  return workload?.replicas === 1 && workload.kind !== 'DaemonSet';
}
