/** sim/application/groups splits an input into groups that are tested alone, and merges their reports. */

import { identityOf, namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import { workloadsOf, type Workload } from '../../manifests/workloads.ts';

type Source = Manifest['object'];

/** The tested manifests, or those of `--from`. */
export interface Version {
  readonly manifests: readonly Manifest[];
  /** The user's objects for each path. */
  readonly sources: readonly (readonly Source[])[];
  /** The custom resources and Chaos Mesh experiments that are not applied. */
  readonly unapplied: readonly Source[];
}

/** One object of the input. Each list has all its versions, the newest first. */
export interface Part {
  readonly kind: string;
  readonly namespace: string | undefined;
  readonly name: string;
  readonly objects: readonly Source[];
  /** Empty if the object is not applied. */
  readonly manifests: readonly Manifest[];
  readonly workloads: readonly Workload[];
  /** Set if the tested version has it as a workload. */
  readonly deployed: Workload | undefined;
}

/** `namespace` applies to the objects that have none. */
export function partsOf(versions: readonly Version[], namespace = 'default'): readonly Part[] {
  const workloads = versions.map(({ manifests }) => workloadsOf(manifests));
  const current = new Set(workloads[0]);
  const workloadsById = Map.groupBy(workloads.flat(), ({ manifest }) => identityOf(manifest));
  const all = versions.flatMap(({ manifests }) => manifests);
  const applied = [...Map.groupBy(all, identityOf)].map(([id, manifests]) => ({
    namespace: namespaceOf(manifests[0]!),
    objects: manifests.map(({ object }) => object),
    manifests,
    workloads: workloadsById.get(id) ?? [],
  }));
  const translated = new Set(all.flatMap(({ sources = [] }) => sources));
  const others = versions
    .flatMap(({ unapplied }) => unapplied.filter((one) => !translated.has(one)))
    .map((one) => ({
      namespace: one.metadata.namespace || namespace,
      objects: [one],
      manifests: [],
      workloads: [],
    }));
  return [...applied, ...others].map((part) => {
    const { kind, metadata } = part.objects[0]!;
    const name = metadata.name ?? metadata.generateName ?? '';
    return { ...part, kind, name, deployed: part.workloads.find((one) => current.has(one)) };
  });
}

/** Returns the objects of a version that belong to the parts, in their original order. */
export function subsetOf({ manifests, sources, unapplied }: Version, parts: readonly Part[]): Version {
  const applied = new Set(parts.flatMap((part) => part.manifests));
  const objects = new Set([
    ...parts.flatMap((part) => part.objects),
    ...[...applied].flatMap((one) => one.sources ?? []),
  ]);
  return {
    manifests: manifests.filter((one) => applied.has(one)),
    sources: sources.map((all) => all.filter((one) => objects.has(one))).filter((all) => all.length > 0),
    unapplied: unapplied.filter((one) => objects.has(one)),
  };
}
