import { builtinResources } from '../../../src/api/meta/resources.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { discrepanciesOf } from '../../checks/rules/registry.ts';
import type { Snapshot } from '../../checks/checkers/cluster/convergence/snapshot.ts';
import { objectLabel } from '../../cluster/cluster-state.ts';
import { groupOf, withoutUids } from './state/fields.ts';
import { globPattern } from './state/ignore-rules.ts';
import type { Symptom } from './state/symptom.ts';

/** A pod, its ReplicaSet and their Deployment. */
const ownerLevelsMax = 3;

/**
 * Describes work that a built-in component has left undone, by the rules of `cluster-converges`, if that can explain
 * one of the symptoms: an object that remains, or a status.
 */
export function findStalledWork(snapshot: Snapshot, symptoms: readonly Symptom[]): string | undefined {
  const { state } = snapshot;
  const patterns = symptoms
    .filter(
      ({ type, field = '' }) => type === 'leaked' || /^(status|metadata\.deletionTimestamp)/.test(field),
    )
    .map(({ object = '' }) => globPattern(object, '.*'));
  const labels = new Set<string>();
  let level = [...state.all()].filter((one) =>
    patterns.some((pattern) => pattern.test(withoutUids(objectLabel(one)))),
  );
  for (let i = 0; i < ownerLevelsMax; i++) {
    // A component that has recorded a warning is held up by the object, for example by an invalid pod template.
    for (const object of level)
      if (state.warningOf(object.metadata.uid) === undefined) labels.add(objectLabel(object));
    level = level.filter(isBuiltIn).flatMap((owner) => snapshot.dependentsOf(owner));
  }
  if (labels.size === 0) return undefined;
  const found = discrepanciesOf(snapshot).find(
    ({ label, isProgress }) => isProgress !== true && labels.has(label),
  );
  return found && `${found.label} ${found.problem}`;
}

function isBuiltIn(object: ApiObject): boolean {
  return builtinResources.some(({ kind, group }) => kind === object.kind && group === groupOf(object));
}
