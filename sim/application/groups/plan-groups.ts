import { compareStrings } from '../../../src/base/order.ts';
import { err, type Result } from '../../../src/base/result.ts';
import { appliedEntries, workloadId, type Behaviour } from '../../cluster/containers/behaviour.ts';
import { isPodIdentity } from '../../cluster/containers/pod-ports.ts';
import { titleOf, type Manifest } from '../../manifests/manifest.ts';
import type { Workload } from '../../manifests/workloads.ts';
import type { FaultKind } from '../application.ts';
import { containerFactsOf, podOf, type ContainerFacts } from '../container-facts.ts';
import { culpritLabel, isCulprit } from '../findings/finding.ts';
import { isLongRunning } from '../exposure.ts';
import { workloadLabel } from '../findings/workload-coverage.ts';
import { unusedReferences } from '../guesses/guess-text.ts';
import { inputCauses } from '../input-checks/input-causes.ts';
import { planApplication, type PlanOptions, type TestPlan } from '../plan-application.ts';
import { Draft } from '../remedies/draft.ts';
import { isNamed } from '../select-services.ts';
import { linksOf } from './links.ts';
import { partsOf, subsetOf, type Part, type Version } from './parts.ts';
import { splitParts, type Group } from './split.ts';

export interface PlannedGroup {
  /** The ID of its first workload. */
  readonly name: string;
  /** Its own workloads, and its own Services as `namespace/name`. */
  readonly workloads: readonly Workload[];
  readonly services: readonly string[];
  /** Its own objects in either version, as `Kind namespace/name`. */
  readonly objects: readonly string[];
  /** Set with `--since`. `faults` are those that run besides the upgrade. */
  readonly change?: { readonly faults: readonly FaultKind[]; readonly oldPlan: TestPlan | undefined };
  /** The objects that other groups test, as `Kind namespace/name`. */
  readonly copies: ReadonlySet<string>;
  /** The objects of all groups. */
  readonly input: readonly Manifest[];
  readonly plan: Result<TestPlan, string>;
  readonly options: PlanOptions;
  readonly newDraft: () => Draft;
}

/** `versions` has the tested one first. `options` describe the whole input, and `namespace` is its default. */
export function planGroups(
  versions: readonly Version[],
  options: PlanOptions,
  namespace: string | undefined,
): readonly PlannedGroup[] {
  const { settings, cluster, input } = options;
  const parts = partsOf(versions, namespace);
  if (parts.every(({ deployed }) => deployed === undefined)) return [];
  const workloads = parts.flatMap((part) => part.workloads);
  const containers = versions.flatMap(({ manifests }) =>
    containerFactsOf(
      manifests,
      workloads.filter(({ manifest }) => manifests.includes(manifest)),
      settings.behaviours,
    ),
  );
  const whole = { own: parts, copies: [], unserved: [] };
  // Pods compete for room, and preempt each other, only on nodes of a stated size.
  const usesNodes = input?.nodes[0] !== undefined && (cluster.nodes ?? cluster.zones) === undefined;
  const sharesNodes = usesNodes || Object.keys(cluster.capacity).length > 0;
  const groups = sharesNodes ? [whole] : splitParts(parts, linksOf(parts, containers));
  const { manifests: current } = versions[0]!;
  const causes = inputCauses(current, { foreign: input?.foreign ?? [], isComplete: options.isComplete });
  const causesByGroup = Map.groupBy(causes, ({ culprit }) => {
    const part = parts.find(({ manifests }) => manifests.some((one) => isCulprit(one, culprit)));
    return groups.find(({ own }) => part !== undefined && own.includes(part)) ?? groups[0];
  });
  return groups
    .map((group) => {
      const served = new Set([...group.own, ...group.copies]);
      const elsewhere = servicesAmong(parts.filter((part) => !served.has(part)));
      const all = [...served, ...group.unserved];
      const subsets = groups.length === 1 ? versions : versions.map((one) => subsetOf(one, all));
      const narrowed = groups.length === 1 ? options : optionsFor(group, subsets[0]!, options, containers);
      return planGroup(
        group,
        subsets,
        { ...narrowed, elsewhere, inputCauses: causesByGroup.get(group) ?? [] },
        namespace,
      );
    })
    .map((group) => ({ ...group, input: current }))
    .toSorted((a, b) => compareStrings(a.name, b.name));
}

function planGroup(
  group: Group,
  [current, old]: readonly Version[],
  given: PlanOptions,
  namespace: string | undefined,
): Omit<PlannedGroup, 'input'> {
  const newDraft = () => new Draft(current!.sources, namespace);
  const from = old?.sources[0] && {
    manifests: old.manifests,
    objects: new Draft(old.sources, namespace).items(),
  };
  const { from: _, ...common } = given;
  const options = { ...common, ...(from && { from }) };
  const workloads = group.own.flatMap(({ deployed }) => deployed ?? []);
  const named = workloads.some(isLongRunning) ? workloads.filter(isLongRunning) : workloads;
  return {
    name: named.map(({ manifest }) => workloadId(manifest.object)).toSorted(compareStrings)[0]!,
    workloads,
    services: servicesAmong(group.own),
    objects: group.own.map(culpritLabel),
    copies: new Set(
      [...group.copies, ...group.unserved].map((one) => `${one.kind} ${one.namespace}/${one.name}`),
    ),
    plan: tryPlan(() => planApplication(current!.manifests, newDraft().items(), options)),
    options,
    newDraft,
  };
}

/** A bug that one group's objects trigger must not hide the other groups. */
function tryPlan(plan: () => PlannedGroup['plan']): PlannedGroup['plan'] {
  try {
    return plan();
  } catch (error) {
    return err(`drydock failed to plan its test: ${String(error)}`);
  }
}

/** Returns what the groups guess about their own workloads. */
export function guessesOf(
  groups: readonly PlannedGroup[],
): Pick<TestPlan, 'traits' | 'workloads' | 'assumptions'> {
  const plans = groups.flatMap(({ plan }) => (plan.ok ? plan.value : []));
  const workloads = groups.flatMap(({ plan, copies }) =>
    plan.ok ? plan.value.workloads.filter((one) => !copies.has(workloadLabel(one))) : [],
  );
  const containers = plans
    .flatMap((plan) => plan.containers)
    .filter(({ workload }) => workloads.includes(workload));
  return {
    traits: plans.flatMap(({ traits }) => traits),
    workloads,
    assumptions: containers.flatMap(unusedReferences),
  };
}

/** Leaves out what concerns only other groups, because a plan or a scenario rejects what it does not use. */
function optionsFor(
  group: Group,
  { manifests, unapplied }: Version,
  options: PlanOptions,
  containers: readonly ContainerFacts[],
): PlanOptions {
  const { settings, input } = options;
  const parts = [...group.own, ...group.copies];
  const hasService = (name: string): boolean => servicesAmong(parts).some((label) => isNamed(label, name));
  const workloads = new Set(parts.flatMap((part) => part.workloads));
  const titles = new Set([...manifests.map(({ object }) => object), ...unapplied].map(titleOf));
  const behaviours = behavioursFor(
    containers.filter(({ workload }) => workloads.has(workload)),
    settings.behaviours,
  );
  return {
    ...options,
    settings: {
      ...settings,
      behaviours,
      quorums: settings.quorums.filter(({ service }) => hasService(service)),
    },
    services: options.services.filter(hasService),
    ...(input && {
      input: {
        ...input,
        foreign: input.foreign.filter((one) => unapplied.includes(one)),
        experiments: input.experiments.filter((one) => unapplied.includes(one)),
        notes: input.notes.filter(({ object }) => titles.has(object)),
      },
    }),
  };
}

/** Returns the entries that apply to the containers, without the keys that earlier entries override for all of them. */
function behavioursFor(
  containers: readonly ContainerFacts[],
  stated: readonly Behaviour[],
): readonly Behaviour[] {
  return stated.flatMap((entry) => {
    const earlier = containers.flatMap(({ workload, container }) => {
      const applied = appliedEntries(stated, podOf(withAddedLabels(workload, entry)), container);
      return applied.includes(entry) ? [applied.slice(0, applied.indexOf(entry))] : [];
    });
    const isUsed = ([key]: readonly [string, unknown]): boolean =>
      ['workload', 'container', 'image', 'labels'].includes(key) ||
      earlier.some((others) => others.every((one) => !(key in one)));
    return earlier.length === 0 ? [] : Object.fromEntries(Object.entries(entry).filter(isUsed));
  });
}

/** An entry can also select pods by the labels that their controller adds. */
function withAddedLabels(workload: Workload, { labels = {} }: Behaviour): Workload {
  const isAdded = (key: string): boolean =>
    workload.kind === 'StatefulSet'
      ? isPodIdentity(key)
      : workload.kind.endsWith('Job') && /^batch\.|^job-name$/.test(key);
  const added = Object.entries(labels).filter(([key]) => isAdded(key));
  return { ...workload, labels: { ...workload.labels, ...Object.fromEntries(added) } };
}

function servicesAmong(parts: readonly Part[]): readonly string[] {
  return parts.flatMap(({ kind, namespace, name }) => (kind === 'Service' ? `${namespace}/${name}` : []));
}
