import { equalJson } from '../../../src/api/formats/json.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { manifestOf } from '../../cluster/admin/object-reference.ts';
import {
  appliedEntries,
  hasLabels,
  withoutSetting,
  workloadId,
  type Behaviour,
} from '../../cluster/containers/behaviour.ts';
import type { ScenarioScope } from '../../cluster/input/scenario-scope.ts';
import { identityOf, titleOf, type Manifest } from '../../manifests/manifest.ts';
import { mayCreatePod } from '../../manifests/pod-templates.ts';
import type { Targets } from '../actions/footprint.ts';
import type { RawScenario } from '../raw-scenario.ts';
import type { Step } from '../scenario.ts';
import { unsimulatedFields } from './changed-fields.ts';
import { whyIgnored, type Change } from './ignored-objects.ts';
import { indirectEffectsOf } from './indirect-effects.ts';
import { isFaulty, podOf, unmodelledRoleOf, type Model } from './unmodelled-pods.ts';
import { createGap, type Gap } from '../../manifests/gap.ts';

/**
 * Adds a gap for each step or behaviour that changes something whose effect is not simulated, because the run would
 * otherwise pass without the outage.
 */
export class ModelGaps {
  readonly #model: Model;
  readonly #scope: ScenarioScope;
  readonly #file: string;
  /** The titles of the objects that have a gap. */
  readonly #named = new Set<string>();
  /** How many of the catalog's `sources` and `versions` precede the next step. */
  #sourceCount: number;
  #versionCount: number;

  constructor(raw: RawScenario, scope: ScenarioScope, file: string) {
    const behaviours = (raw.behaviours ?? []).map(withoutSetting);
    this.#model = { raw: { ...raw, behaviours }, catalog: scope.catalog };
    this.#scope = scope;
    this.#file = file;
    this.#sourceCount = scope.catalog.sources.length;
    this.#versionCount = scope.catalog.versions.length;
  }

  /** Must be called with each valid step, before the next one is read. */
  checkStep(step: Step): void {
    if (this.#model.raw.expect.effects === false) return;
    const { sources, versions } = this.#scope.catalog;
    const targets = step.action.targets(step.value);
    const changes = this.#changesOf(targets);
    for (const change of changes) this.#add(step.line, change, whyIgnored(change, this.#model));
    for (const [object, reason] of indirectEffectsOf(targets, this.#model))
      this.#add(step.line, { object }, reason);
    if (step.expect !== 'denied') this.#checkFields(step.line);
    const changed = changes.flatMap(
      ({ object }) => versions.findLast((one) => isSameObject(one.object, object)) ?? [],
    );
    this.#checkPods(step.line, [...changed, ...this.#disruptedBy(targets)]);
    this.#sourceCount = sources.length;
    this.#versionCount = versions.length;
  }

  checkBehaviour(behaviour: Behaviour, line: number): void {
    if (!isFaulty(behaviour)) return;
    const affected = this.#scope.catalog.versions.filter((manifest) => {
      const pod = podOf(manifest);
      return pod?.spec.containers.some(
        (container) => appliedEntries([withoutSetting(behaviour)], pod, container).length > 0,
      );
    });
    this.#checkPods(line, affected);
  }

  /** Returns the gap for the loss of each add-on that no step is known to change, by `workloadId`. */
  addOnGaps(): ReadonlyMap<string, Gap> {
    const gaps = new Map<string, Gap>();
    for (const manifest of this.#scope.catalog.versions) {
      const { object } = manifest;
      // The pod of a DaemonSet serves only its own node.
      if (!['Deployment', 'StatefulSet'].includes(object.kind) || this.#named.has(titleOf(object))) continue;
      const reason = unmodelledRoleOf(manifest, this.#model);
      if (reason !== undefined)
        gaps.set(
          workloadId(object),
          createGap({
            subject: `${titleOf(object)} lost its last pod, whose effect is not simulated`,
            cause: reason,
          }),
        );
    }
    return gaps;
  }

  #checkFields(line: number): void {
    const { versions, gaps } = this.#scope.catalog;
    const earlier = versions.slice(0, this.#versionCount);
    for (const manifest of versions.slice(this.#versionCount)) {
      const previous = earlier.findLast((one) => identityOf(one) === identityOf(manifest));
      for (const field of unsimulatedFields(manifest, previous, earlier, this.#model))
        gaps.add({
          location: `${this.#file}:${line}`,
          subject: `the step changes ${titleOf(manifest.object)}, but no simulated part reads the ${field}`,
          remedy: 'state the consequence in `behaviours`',
        });
    }
  }

  #checkPods(line: number, manifests: readonly Manifest[]): void {
    for (const manifest of manifests) this.#add(line, manifest, unmodelledRoleOf(manifest, this.#model));
  }

  #add(line: number, { object }: Pick<Change, 'object'>, reason: string | undefined): void {
    if (reason === undefined) return;
    this.#named.add(titleOf(object));
    this.#scope.catalog.gaps.add({
      location: `${this.#file}:${line}`,
      subject: `the effect of ${titleOf(object)} is not simulated`,
      cause: reason,
    });
  }

  #changesOf({ writes, deleted: removed = [] }: Targets): readonly Change[] {
    const { sources, versions } = this.#scope.catalog;
    const [earlier, added] =
      writes === 'patch'
        ? [objectsOf(versions.slice(0, this.#versionCount)), objectsOf(versions.slice(this.#versionCount))]
        : [sources.slice(0, this.#sourceCount).flat(), sources.slice(this.#sourceCount).flat()];
    const applied = added
      .map((object) => ({ object, previous: earlier.findLast((one) => isSameObject(one, object)) }))
      .filter(({ object, previous }) => !equalJson(contentOf(object), contentOf(previous)));
    const deleted = removed.flatMap((ref) => manifestOf(ref, this.#scope) ?? []);
    return [
      ...applied,
      ...deleted.map(({ object, original = object }) => ({
        object: original,
        previous: original,
        isDeleted: true,
      })),
    ];
  }

  /** Returns the workloads and Services at whose pods a step aims. */
  #disruptedBy({ workloads = [], pods, service }: Targets): readonly Manifest[] {
    const isSelected = (manifest: Manifest): boolean =>
      (pods !== undefined && hasPods(manifest, pods)) ||
      (service !== undefined && titleOf(manifest.object) === `Service ${service}`);
    return [
      ...workloads.flatMap((ref) => manifestOf(ref, this.#scope) ?? []),
      ...this.#scope.catalog.versions.filter(isSelected),
    ];
  }
}

function hasPods(manifest: Manifest, selector: NonNullable<Targets['pods']>): boolean {
  const pod = podOf(manifest);
  if (pod === undefined) return false;
  if (typeof selector === 'function') return selector(pod as Pod);
  const { pod: name, pods = {}, namespace } = selector;
  if (namespace !== undefined && pod.metadata?.namespace !== namespace) return false;
  return name === undefined ? hasLabels(pod, pods) : mayCreatePod(manifest, name);
}

function objectsOf(manifests: readonly Manifest[]): readonly Change['object'][] {
  return manifests.map(({ object }) => object);
}

/** The API server and the garbage collector act on the metadata of every kind. */
function contentOf(object: Change['previous']): unknown {
  return { ...object, metadata: null };
}

/** An object as the user wrote it may lack its namespace. */
function isSameObject(a: Change['object'], b: Change['object']): boolean {
  const [first, second] = [a.metadata.namespace, b.metadata.namespace];
  return titleOf(a) === titleOf(b) && (first ?? second) === (second ?? first);
}
