/** Decides which groups a change affects, and what it shows without a run. */

import { equalJson } from '../../../src/api/formats/json.ts';
import { ok } from '../../../src/base/result.ts';
import type { Behaviour } from '../../cluster/containers/behaviour.ts';
import type { Cause } from '../../cluster/service-report.ts';
import { stringsAt } from '../../manifests/fields.ts';
import { releaseKeyOf } from '../../manifests/manifest.ts';
import { deploysPods } from '../../manifests/translations.ts';
import { faultKinds } from '../application.ts';
import type { Baseline } from '../findings/baseline.ts';
import { testGap } from '../findings/coverage.ts';
import { culpritLabel, findingId } from '../findings/finding.ts';
import type { PlannedGroup } from '../groups/plan-groups.ts';
import { inputCauses } from '../input-checks/input-causes.ts';
import { missingObjects } from '../input-checks/missing-objects.ts';
import { readerFindings, staticFindings, type StaticEntry } from '../input-checks/reader-findings.ts';
import { planApplication, type TestPlan } from '../plan-application.ts';
import type { TestReport } from '../test-report.ts';
import { digestsOf, entriesFor, type DigestOf } from './acceptance.ts';
import { affectedFaults } from './affected-faults.ts';
import { blockedReleases } from './definitions.ts';
import { callsOfDeletedServices, deletedData, unservedServices } from './deletions.ts';
import {
  compareVersions,
  differencesOf,
  type Comparison,
  type History,
  type LoadedVersion,
} from './inventory.ts';
import { withExisting } from './new-findings.ts';
import { brokenReferences } from './references.ts';
import { riskyChanges } from './risks.ts';
import { changedObjects, changedParts, isUnderstood, routeKinds } from './unjudged.ts';
import { essential } from '../../manifests/gap.ts';

const nothingRendered = essential(
  testGap('everything', {
    id: 'untested/rendering',
    subject: 'Nothing could be rendered, so nothing was tested',
  }),
);

export interface Planned {
  readonly groups: readonly PlannedGroup[];
  readonly rest: TestReport;
  /** Set with `--since`. */
  readonly acceptance?: { readonly digestOf: DigestOf; readonly select: (baseline: Baseline) => Baseline };
}

/** Adds the errors that the two versions show. With `since`, it also leaves out what has not changed. */
export function withChange(
  { groups: planned, rest }: Planned,
  [current, old, history]: readonly [LoadedVersion, LoadedVersion, History | undefined],
  flags: { readonly since?: string; readonly namespace?: string; readonly complete?: boolean },
  behaviours: readonly Behaviour[],
): Planned {
  const { since, namespace, complete: isComplete = false } = flags;
  const change = compareVersions(current, old, namespace);
  const causes = inputCauses(current.manifests, { foreign: current.unapplied, isComplete });
  // The input checks report a reference that looks like a mistake.
  const references = [...brokenReferences(change, since !== undefined)].filter(
    ({ cause, target, ...item }) =>
      cause !== 'assumed-object' ||
      !causes.some(
        (one) =>
          one.reason !== cause &&
          findingId('', one.culprit) === findingId('', item) &&
          one.cause.includes(`refers to ${target!.kind} ${target!.name},`),
      ),
  );
  const broken = staticFindings([
    ...references,
    ...blockedReleases(change),
    ...lostPaths(change, current),
    ...unservedServices(change, current, old),
    ...callsOfDeletedServices(change, current, behaviours),
    ...(since === undefined ? [] : deletedData(change)),
  ]);
  const reported = references.flatMap(({ target }) => target ?? []);
  const remaining = [...missingObjects(current.manifests, current.unapplied, isComplete, reported)];
  // An object with an error keeps `assumed-object` only for its other references.
  const revise = (doubt: Cause): readonly Cause[] =>
    doubt.reason === 'assumed-object' && broken.some(({ culprit }) => equalJson(culprit, doubt.culprit))
      ? remaining.filter(
          (one) =>
            causeKey(one) === causeKey(doubt) &&
            !broken.some(({ id }) => id === findingId(one.reason, one.culprit)),
        )
      : [doubt];
  const groups = planned.map(({ plan, ...group }) => ({
    ...group,
    plan: plan.ok ? ok({ ...plan.value, doubts: plan.value.doubts.flatMap(revise) }) : plan,
  }));
  if (since === undefined || history === undefined)
    return { groups, rest: { ...rest, findings: [...broken, ...rest.findings] } };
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
  const referenceKey = ({ from, ...wanted }: (typeof old.report.references)[number]) =>
    `${releaseKeyOf(from)} ${culpritLabel(wanted)}`;
  const needed = new Set(old.report.references.map(referenceKey));
  const added = current.report.references.filter((one) => !needed.has(referenceKey(one)));
  for (const { id } of readerFindings(
    { ...current.report, findings: [], references: added },
    undefined,
    isComplete,
  ))
    worse.add(id);
  const { findings, untested } = withExisting(rest, {
    findings: readerFindings(old.report, undefined, isComplete).filter(({ id }) => !worse.has(id)),
    untested: old.unsimulated.map((one) =>
      testGap('workload', { id: findingId('untested', one), subject: one.name }),
    ),
  });
  const fresh = [...broken, ...findings.filter(({ isExisting }) => isExisting !== true)];
  // An error already names a part whose build fails.
  const failed = new Set(
    fresh.flatMap(({ severity, culprit }) => (severity === 'error' ? findingId('untested', culprit) : [])),
  );
  // An inactive object is a gap only if it has changed, which `changedObjects` decides.
  const gaps = untested.filter(({ isGap, topic }) => isGap && topic !== 'object');
  const unjudged = [
    ...gaps.filter(({ isExisting }) => isExisting !== true),
    ...changedParts(change, [current, old], history),
    ...changedObjects(change),
  ].filter(({ id }, i, all) => all.findIndex((one) => one.id === id) === i && !failed.has(id!));
  unjudged.push(...riskyChanges(current.manifests, old.manifests, behaviours));
  const changeIds = new Set([...fresh, ...unjudged].map(({ id }) => id!));
  const digestOf = digestsOf(change, current, history, fresh);
  const unchanged = countWorkloads(groups) - countWorkloads(changed);
  return {
    groups: changed,
    acceptance: { digestOf, select: (baseline) => entriesFor(baseline, digestOf, changeIds) },
    rest: {
      ...rest,
      change: {
        since,
        deleted: deletedLabels(change),
        unchanged,
        unsimulated: rest.coverage.untested.length,
      },
      findings: [...broken, ...findings],
      untested: [
        ...(isUnrendered(current) && !fresh.some(({ cause }) => cause === 'deploy-failure')
          ? [nothingRendered]
          : []),
        ...unjudged,
        ...gaps.filter(({ id, isExisting }) => isExisting === true && !changeIds.has(id!)),
      ],
      assumptions: rest.assumptions.filter(
        ({ topic, text }) => topic === 'input' && !old.notices.includes(text.slice(0, -1)),
      ),
    },
  };
}

/** Namespaces and sources only prepare for the releases. */
function isUnrendered({ sources, unsimulated, report }: LoadedVersion): boolean {
  return (
    unsimulated.length > 0 &&
    !report.findings.some(({ cause }) => cause === 'invalid-object') &&
    sources.flat().every(({ kind }) => /^(?:Namespace|AppProject|\w+Repository|Bucket|HelmChart)$/.test(kind))
  );
}

/** Without a Git remote, only the old version shows that the source of a release is this repository. */
function lostPaths({ now, before }: Comparison, { unsimulated }: LoadedVersion): readonly StaticEntry[] {
  return unsimulated.flatMap((part) => {
    const [item, previous] = [now.get(culpritLabel(part)), before.get(culpritLabel(part))];
    const [source, oldSource] = [item, previous].map((one) =>
      stringsAt(one?.object, /^(?:repoURL|targetRevision|name)$/),
    );
    const { absentPath } = part;
    if (absentPath === undefined || previous?.isRendered !== true || !equalJson(source, oldSource)) return [];
    const message = `the repository has no path ${absentPath}; the old version was built from the same source`;
    return {
      ...part,
      cause: 'deploy-failure',
      message,
      remedy: 'correct the path, or restore the directory',
    };
  });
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

/** `oldCauses` are the results of the input checks for the old version. */
function changedGroups(
  groups: readonly PlannedGroup[],
  change: Comparison,
  oldCauses: readonly Cause[],
): readonly PlannedGroup[] {
  const { now, before } = change;
  const differences = new Map(
    [...new Map([...before, ...now])]
      .filter(([, item]) => isUnderstood(item))
      .map(([label, item]) => [label, differencesOf(label, change).map(([path]) => ({ item, path }))]),
  );
  const isChanged = (label: string): boolean => (differences.get(label) ?? []).length > 0;
  const known = new Set(oldCauses.map(causeKey));
  return groups.flatMap((group) => {
    const own = group.objects.filter(isChanged);
    const isAffected =
      own.length > 0 ||
      [...group.copies].some((label) => /^(?:Service|NetworkPolicy) /.test(label) && isChanged(label)) ||
      group.options.inputCauses?.some((one) => !known.has(causeKey(one))) === true;
    if (!isAffected) return [];
    const { from, ...options } = group.options;
    const planned =
      from && planApplication(from.manifests, from.objects, { ...options, inputCauses: oldCauses });
    const oldPlan = planned?.ok === true ? planned.value : undefined;
    const gone = own.filter((label) => !now.has(label)).map((label) => before.get(label)!.object);
    // A deleted application belongs to the closest group, whose resilience it does not affect.
    const fields = own
      .filter(
        (label) => now.has(label) || (!gone.some(deploysPods) && /^\w+(?:Budget|Autoscaler) /.test(label)),
      )
      .flatMap((label) => differences.get(label)!);
    const faults = group.plan.ok
      ? affectedFaults(fields, group.plan.value, oldPlan, Object.keys(options.cluster.capacity).length > 0)
      : [];
    const isNew = !group.objects.some((label) => before.has(label) && deploysPods(before.get(label)!.object));
    const plan = isNew && group.plan.ok ? ok(withoutUpgrade(group.plan.value)) : group.plan;
    return { ...group, plan, change: { faults: isNew ? faultKinds : faults, oldPlan } };
  });
}

export function withoutUpgrade(plan: TestPlan): TestPlan {
  const { previous: _, ...application } = plan.application;
  return { ...plan, application };
}

function causeKey({ reason, culprit, severity }: Cause): string {
  return `${findingId(reason, culprit)} ${severity}`;
}
