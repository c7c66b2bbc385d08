import type { DetailKey, Details } from '../../cluster/causes/details.ts';
import type { CauseEntry } from '../../cluster/causes/entry.ts';
import type { CauseWith, RequiredDetail } from '../../cluster/causes/table.ts';
import type { Workload } from '../../manifests/workloads.ts';
import { podTemplatePathOf } from '../../manifests/pod-templates.ts';
import { culpritLabel, type Finding } from '../findings/finding.ts';
import type { TestPlan } from '../plan-application.ts';
import { open, type Draft, type Fields } from './draft.ts';

/** What a patch works on. `object` is the draft's copy of the culprit, and `workload` is set if that has pods. */
export interface Target<Needed extends DetailKey = never> {
  readonly finding: Finding & { readonly details: Pick<Details, Needed> };
  readonly object: Fields;
  readonly workload: Workload | undefined;
  readonly draft: Draft;
  readonly plan: TestPlan;
}

export interface PodTarget<Needed extends DetailKey = never> extends Target<Needed> {
  readonly workload: Workload;
  /** The spec of the pod template. */
  readonly pod: Fields;
}

/** Changes the draft and describes the change. If it does not apply, it changes nothing and returns undefined. */
export type Patch<Needed extends DetailKey = never> = (target: Target<Needed>) => string | undefined;

/** No code of the application runs, so every patch must state what the runs cannot show. */
export interface ConditionalPatch<Needed extends DetailKey = never> {
  readonly change: Patch<Needed>;
  /** A clause that can follow "only if". */
  readonly condition: string;
  /** Selects the rule of harm.ts that can forbid the patch. */
  readonly risk: 'adds-pod' | 'loosens-policy' | undefined;
}

export function onlyIf<Needed extends DetailKey>(
  condition: string,
  change: Patch<Needed>,
  risk?: ConditionalPatch['risk'],
): ConditionalPatch<Needed> {
  return { change, condition, risk };
}

/** The patches for each cause that the table assigns to a group, in the order in which they are tried. */
export type Patches<Group extends CauseEntry['patch']> = {
  readonly [Name in CauseWith<{ patch: Group }>]: readonly ConditionalPatch<RequiredDetail<Name>>[];
};

export function podPatch<Needed extends DetailKey = never>(
  patch: (target: PodTarget<Needed>) => string | undefined,
): Patch<Needed> {
  return (target) => {
    const { workload, object } = target;
    return (
      workload &&
      patch({ ...target, workload, pod: open(object, ...podTemplatePathOf(workload.manifest)!, 'spec') })
    );
  };
}

/** `label` is `Kind namespace/name`. */
export function workloadNamed(label: unknown, { workloads }: TestPlan): Workload | undefined {
  return workloads.find((one) => culpritLabel({ ...one, name: nameOf(one) }) === label);
}

export function nameOf({ manifest }: Workload): string {
  return manifest.object.metadata.name ?? '';
}
