/** Decides which groups a change affects, and what it shows without a run. */

import { equalJson } from '../../../src/api/formats/json.ts';
import { ok } from '../../../src/base/result.ts';
import type { Behaviour } from '../../cluster/containers/behaviour.ts';
import type { Cause } from '../../cluster/service-report.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { isGatewayObject } from '../../manifests/gateway-api.ts';
import { deploysPods } from '../../manifests/translations.ts';
import type { Untested } from '../findings/coverage.ts';
import { culpritLabel, findingId } from '../findings/finding.ts';
import type { PlannedGroup } from '../groups/plan-groups.ts';
import { inputCauses } from '../input-checks/input-causes.ts';
import { missingObjects } from '../input-checks/missing-objects.ts';
import { readerFindings, staticFindings } from '../input-checks/reader-findings.ts';
import type { TestPlan } from '../plan-application.ts';
import type { TestReport } from '../test-report.ts';
import { blockedReleases } from './definitions.ts';
import { callsOfDeletedServices, deletedData, unservedServices } from './deletions.ts';
import {
  compareVersions,
  differenceOf,
  type Comparison,
  type Item,
  type LoadedVersion,
} from './inventory.ts';
import { withExisting } from './new-findings.ts';
import { brokenReferences } from './references.ts';
import { riskyChanges } from './risks.ts';

const routeKinds = /^(?:Ingress|Gateway|VirtualService|HTTPProxy)$|Route(?:TCP|UDP)?$/;
const policyKinds = /NetworkPolicy$|^(?:AuthorizationPolicy|PeerAuthentication|SecurityPolicy)$/;

interface Planned {
  readonly groups: readonly PlannedGroup[];
  readonly rest: TestReport;
}

/** Adds the errors that the two versions show. With `since`, it also leaves out what has not changed. */
export function withChange(
  { groups: planned, rest }: Planned,
  [current, old]: readonly [LoadedVersion, LoadedVersion],
  flags: { readonly since?: string; readonly namespace?: string; readonly complete?: boolean },
  behaviours: readonly Behaviour[],
): Planned {
  const { since, namespace, complete: isComplete = false } = flags;
  const change = compareVersions(current, old, namespace);
  const references = [...brokenReferences(change, since !== undefined)];
  const blocked = [...blockedReleases(change)];
  const broken = staticFindings([
    ...references,
    ...blocked.filter(({ isRendered }) => isRendered),
    ...unservedServices(change, current, old),
    ...callsOfDeletedServices(change, current, behaviours),
    ...(since === undefined ? [] : deletedData(change)),
  ]);
  const reported = references.flatMap(({ target }) => target ?? []);
  const remaining = [...missingObjects(current.manifests, current.unapplied, isComplete, reported)];
  // An object with an error keeps `assumed-object` only for its other references.
  const revise = (doubt: Cause): readonly Cause[] =>
    doubt.reason === 'assumed-object' && broken.some(({ culprit }) => equalJson(culprit, doubt.culprit))
      ? remaining.filter((one) => causeKey(one) === causeKey(doubt))
      : [doubt];
  const groups = planned.map(({ plan, ...group }) => ({
    ...group,
    plan: plan.ok ? ok({ ...plan.value, doubts: plan.value.doubts.flatMap(revise) }) : plan,
  }));
  if (since === undefined) return { groups, rest: { ...rest, findings: [...broken, ...rest.findings] } };
  const changed = changedGroups(
    groups,
    change,
    inputCauses(old.manifests, { foreign: old.unapplied, isComplete }),
  );
  // An object that was already rejected is not accepted if it is now rejected for another reason.
  const reasons = new Set(old.report.findings.map(({ message }) => message));
  const worse = new Set(
    current.report.findings.flatMap((one) => (reasons.has(one.message) ? [] : findingId(one.cause, one))),
  );
  const { findings, untested } = withExisting(rest, {
    findings: readerFindings(old.report, undefined, isComplete).filter(({ id }) => !worse.has(id)),
    untested: old.unsimulated.map((one) => ({
      id: findingId('untested', one),
      topic: 'workload',
      text: '',
      isGap: true,
    })),
  });
  const gaps = untested.filter(({ isGap, isExisting }) => isGap && isExisting !== true);
  const all = [...gaps, ...untestedChanges(change).filter(({ id }) => !gaps.some((one) => one.id === id))];
  all.push(...riskyChanges(current.manifests, old.manifests, behaviours));
  for (const one of blocked.filter(({ isRendered }) => !isRendered))
    all.push({
      topic: 'change',
      id: `${findingId('untested', one)}/kinds`,
      text: `${one.message}.`,
      isGap: true,
    });
  const unchanged = countWorkloads(groups) - countWorkloads(changed);
  return {
    groups: changed,
    rest: {
      ...rest,
      change: {
        since,
        deleted: deletedLabels(change),
        unchanged,
        unsimulated: rest.coverage.untested.length,
      },
      findings: [...broken, ...findings],
      untested: all,
      assumptions: rest.assumptions.filter(
        ({ topic, text }) => topic === 'input' && !old.notices.includes(text.slice(0, -1)),
      ),
    },
  };
}

function countWorkloads(groups: readonly PlannedGroup[]): number {
  return groups.flatMap(({ workloads }) => workloads).length;
}

function deletedLabels({ deleted }: Comparison): readonly string[] {
  return deleted
    .filter(
      ({ kind, object }) =>
        deploysPods(object) || routeKinds.test(kind) || /^(?:Service|PersistentVolumeClaim)$/.test(kind),
    )
    .map(culpritLabel);
}

function isUnderstood({ manifest, object, isRendered }: Item): boolean {
  // The models of containers send no requests to the API server.
  if (manifest?.resource.group === 'rbac.authorization.k8s.io') return false;
  return manifest === undefined
    ? isRendered === true
    : manifest.resource.isCustom !== true || isGatewayObject(object);
}

/** `oldCauses` are the results of the input checks for the old version. */
function changedGroups(
  groups: readonly PlannedGroup[],
  { now, before }: Comparison,
  oldCauses: readonly Cause[],
): readonly PlannedGroup[] {
  const differences = new Map(
    [...new Map([...before, ...now])]
      .filter(([, item]) => isUnderstood(item))
      .map(([label]) => [label, differenceOf(now.get(label), before.get(label))]),
  );
  const known = new Set(oldCauses.map(causeKey));
  return groups.flatMap((group) => {
    const own = group.objects.filter((label) => (differences.get(label) ?? 'none') !== 'none');
    const gone = own.filter((label) => !now.has(label)).map((label) => before.get(label)!.object);
    // A deleted application belongs to the closest group, whose resilience it does not affect.
    const isAltered =
      own.some((label) => now.has(label) && differences.get(label) === 'other') ||
      (!gone.some(deploysPods) && gone.some(({ kind }) => /(?:Budget|Autoscaler)$/.test(kind)));
    const isAffected =
      own.length > 0 ||
      [...group.copies].some(
        (label) => /^(?:Service|NetworkPolicy) /.test(label) && differences.get(label) === 'other',
      ) ||
      group.options.inputCauses?.some((one) => !known.has(causeKey(one))) === true;
    if (!isAffected) return [];
    const isNew = !group.objects.some((label) => before.has(label) && deploysPods(before.get(label)!.object));
    const plan = isNew && group.plan.ok ? ok(withoutUpgrade(group.plan.value)) : group.plan;
    return { ...group, plan, change: { isUpgradeOnly: !isAltered, oldCauses } };
  });
}

export function withoutUpgrade(plan: TestPlan): TestPlan {
  const { previous: _, ...application } = plan.application;
  return { ...plan, application };
}

function causeKey({ reason, culprit, severity }: Cause): string {
  return `${findingId(reason, culprit)} ${severity}`;
}

/** A gap is major if the object can cut off traffic that the old version served. */
function untestedChanges({ now, before, deleted }: Comparison): readonly Untested[] {
  const namespaces = new Set([undefined, ...[...before.values()].map(({ namespace }) => namespace)]);
  return [...now.values(), ...deleted].flatMap((item) => {
    const label = culpritLabel(item);
    const [current, old] = [now.get(label), before.get(label)];
    if (isUnderstood(item) || differenceOf(current, old) === 'none') return [];
    const verb = old === undefined ? 'adds' : current === undefined ? 'deletes' : 'modifies';
    const remains =
      current !== undefined || [...now.values()].some((one) => one.namespace === item.namespace);
    const isMajor =
      !equalJson(rulesOf(current), rulesOf(old)) &&
      (policyKinds.test(item.kind)
        ? remains && namespaces.has(item.namespace)
        : routeKinds.test(item.kind) && verb === 'modifies');
    return {
      topic: 'change',
      id: findingId('untested', item),
      ...(!isMajor && { isMinor: true as const }),
      text: `The change ${verb} ${label}${item.location && ` (${item.location})`}, whose effect is not simulated.`,
      isGap: true,
    };
  });
}

function rulesOf(item: Item | undefined): unknown {
  return fieldAt(item?.object, 'spec') ?? fieldAt(item?.object, 'specs');
}
