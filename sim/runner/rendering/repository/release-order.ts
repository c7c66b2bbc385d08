/** The order in which Flux and Argo CD deploy releases, and what each release waits for. */

import { listOf, mapOf } from '../../../../src/api/formats/json.ts';
import { waveOf } from '../../../manifests/argo-sync.ts';
import { fieldAt } from '../../../manifests/fields.ts';
import { awaitsAnnotation, releaseKeyOf } from '../../../manifests/manifest.ts';
import { referencesIn } from '../../../manifests/placeholders.ts';
import { withMetadata, type Document } from '../../../manifests/rendering.ts';
import type { Deployer } from './deployer.ts';
import type { Workspace } from './workspace.ts';

/** Objects that are applied together: those of a `path` of the input, or those of a `deployer`. */
export interface Unit {
  readonly documents: readonly Document[];
  readonly path?: string;
  readonly deployer?: Deployer;
  readonly parent?: Unit;
}

/**
 * Sorts each unit after its parent and after all that its `dependsOn` deploys. Flux and Argo CD retry a release until
 * the others have supplied its hooks, so units with Jobs come as late as they can.
 */
export function inOrder(workspace: Workspace, units: readonly Unit[]): readonly Unit[] {
  const byKey = new Map(units.map((unit) => [unit.deployer && releaseKeyOf(unit.deployer.subject), unit]));
  const dependenciesOf = ({ deployer }: Unit): readonly Unit[] =>
    listOf(deployer?.spec['dependsOn']).flatMap(
      (reference) => byKey.get(releaseKeyOf({ ...deployer!.subject, ...mapOf(reference) })) ?? [],
    );
  const dependencies = new Map(units.map((unit) => [unit, dependenciesOf(unit)]));
  const familyOf = (unit: Unit): readonly Unit[] => [
    unit,
    ...units.filter(({ parent }) => parent === unit).flatMap(familyOf),
  ];
  const jobsOf = ({ documents }: Unit) =>
    documents.map(({ object }) => object).filter(({ kind }) => kind === 'Job');
  const suppliers = new Map(
    units.flatMap((unit) =>
      unit.documents.map(({ object: { kind, metadata } }) => [
        `${kind} ${metadata.namespace} ${metadata.name}`,
        unit,
      ]),
    ),
  );
  const suppliersOf = (unit: Unit): readonly Unit[] =>
    jobsOf(unit).flatMap((job) =>
      referencesIn(job).flatMap(
        ({ resource, name }) => suppliers.get(`${resource.kind} ${job.metadata.namespace} ${name}`) ?? [],
      ),
    );
  const awaitedBy = (unit: Unit): ReadonlySet<Unit> => {
    const awaited = new Set(dependencies.get(unit));
    for (const one of awaited) for (const other of dependencies.get(one)!) awaited.add(other);
    return awaited;
  };
  const visited = new Set<Unit>();
  const visit = (unit: Unit | undefined): readonly Unit[] => {
    if (unit === undefined || visited.has(unit)) return [];
    visited.add(unit);
    if (awaitedBy(unit).has(unit))
      workspace.reject(unit.deployer!.subject, 'its dependsOn forms a cycle', 'remove one dependency');
    const wanted = [...dependencies.get(unit)!.flatMap(familyOf), ...suppliersOf(unit)];
    return [...[unit.parent, ...wanted.filter((one) => !awaitedBy(one).has(unit))].flatMap(visit), unit];
  };
  return withAwaited(
    [...units.filter((unit) => jobsOf(unit).length === 0), ...units].flatMap(visit),
    dependencies,
  );
}

/** The annotation also has indirect dependencies, because a group may lack the releases between them. */
function withAwaited(
  units: readonly Unit[],
  dependencies: ReadonlyMap<Unit, readonly Unit[]>,
): readonly Unit[] {
  const awaited = new Map<Unit | undefined, ReadonlySet<string>>();
  const byKey = new Map<string, Unit>();
  return units.map((unit) => {
    const { deployer, parent, documents } = unit;
    if (deployer === undefined) return unit;
    const required = new Set([...dependencies.get(unit)!, ...earlierWaves(unit, units)]);
    const keys = new Set(awaited.get(parent));
    // The loop also visits the units that it adds.
    for (const one of required) {
      for (const key of awaited.get(one) ?? []) keys.add(key);
      for (const key of healthChecksOf(one.deployer!, units)) {
        if (byKey.has(key) && byKey.get(key) !== one) required.add(byKey.get(key)!);
        else keys.add(key);
      }
    }
    awaited.set(unit, keys);
    byKey.set(releaseKeyOf(deployer.subject), unit);
    const annotations = { [awaitsAnnotation]: [...keys].join() };
    return keys.size === 0
      ? unit
      : { ...unit, documents: documents.map((one) => withMetadata(one, { annotations })) };
  });
}

/** Returns the releases and workloads that must be healthy for a release to be ready. */
function healthChecksOf(deployer: Deployer, units: readonly Unit[]): readonly string[] {
  const { subject, spec } = deployer;
  if (subject.kind === 'HelmRelease')
    return fieldAt(spec, 'install', 'disableWait') === true ? [] : [releaseKeyOf(subject)];
  if (subject.kind === 'Kustomization' && spec['wait'] !== true)
    return listOf(spec['healthChecks']).map((one) => releaseKeyOf({ ...subject, ...mapOf(one) }));
  const children = units.filter(({ parent }) => parent?.deployer === deployer);
  return [subject, ...children.map((one) => one.deployer!.subject)].map(releaseKeyOf);
}

/** Argo CD waits for the Applications of a wave only if argocd-cm defines their health. */
function earlierWaves({ deployer, parent }: Unit, units: readonly Unit[]): readonly Unit[] {
  const { document, subject, objectsOf } = deployer!;
  const key = 'resource.customizations.health.argoproj.io_Application';
  if (
    !subject.kind.startsWith('Application') ||
    parent?.deployer?.subject.kind === 'ApplicationSet' ||
    !objectsOf('ConfigMap').some(({ object }) => fieldAt(object, 'data', key))
  )
    return [];
  return units.filter(
    (one) =>
      one.parent === parent &&
      one.deployer?.subject.kind === 'Application' &&
      waveOf(one.deployer.document.object) < waveOf(document.object),
  );
}
