/** Handles the objects of a repository, whose releases are independent and may overlap. */

import { equalJson } from '../../src/api/formats/json.ts';
import { splitGroupVersion } from '../../src/api/meta/resource.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { fieldAt } from './fields.ts';
import { isDefinition } from './kinds.ts';
import {
  awaitsAnnotation,
  forcedAnnotation,
  namespaceOf,
  releaseKeyOf,
  releaseAnnotation,
  type Manifest,
  type Unsimulated,
} from './manifest.ts';
import type { Notices } from './notices.ts';
import type { SourceObject } from './rendering.ts';
import { deploysPods } from './translations.ts';
import { createGap, type Gap } from './gap.ts';

/** The objects that no release names form one of their own. */
export function releasesIn(objects: readonly SourceObject[]): readonly (readonly SourceObject[])[] {
  return [...Map.groupBy(objects, ({ object }) => object.metadata.annotations?.[releaseAnnotation]).values()];
}

export function isSameRelease({ release: a }: Manifest, { release: b }: Manifest): boolean {
  return a?.kind === b?.kind && a?.namespace === b?.namespace && a?.name === b?.name;
}

/** Reports whether Flux or Argo CD applies `later` only when `earlier` is healthy. */
export function awaits(later: Manifest, earlier: Manifest): boolean {
  const { object, release } = earlier;
  if (release === undefined) return false;
  if (isSameRelease(later, earlier))
    return release.kind === 'Application' && stageOf(later) > stageOf(earlier);
  const own = { kind: object.kind, namespace: namespaceOf(earlier) ?? '', name: object.metadata.name ?? '' };
  const awaited = later.object.metadata.annotations?.[awaitsAnnotation]?.split(',') ?? [];
  return [release, own].some((one) => awaited.includes(releaseKeyOf(one)));
}

/** Other objects count as healthy once they are applied, and hooks once they have run. */
export function hasHealth({ object, resource, hook }: Manifest): boolean {
  const isWorkload =
    resource.isCustom !== true &&
    ['Deployment', 'StatefulSet', 'DaemonSet', 'ReplicaSet', 'Job'].includes(object.kind);
  return isWorkload && hook === undefined && object.metadata.name !== undefined;
}

/** Returns what Flux or Argo CD does, other than fail, if a new version changes an immutable field. */
export function immutablePolicyOf({ object, release }: Manifest): 'recreate' | 'keep' | undefined {
  const { annotations, labels } = object.metadata;
  const has = (tool: string, key: string, value: RegExp): boolean =>
    (release?.kind ?? tool) === tool && value.test(annotations?.[key] ?? labels?.[key] ?? '');
  if (has('Kustomization', 'kustomize.toolkit.fluxcd.io/ssa', /^IfNotPresent$/i)) return 'keep';
  const isForced =
    annotations?.[forcedAnnotation] !== undefined ||
    has('Kustomization', 'kustomize.toolkit.fluxcd.io/force', /^enabled$/i) ||
    has('Application', 'argocd.argoproj.io/sync-options', /\bForce=true/);
  // Deleting a claim waits for its pods and loses its data, so that change remains an error.
  return isForced && object.kind !== 'PersistentVolumeClaim' ? 'recreate' : undefined;
}

/** Names the step of a deployment that has `later`, as seen from `earlier`. */
export function stageText(later: Manifest, earlier: Manifest): string {
  if (later.release !== undefined && !isSameRelease(later, earlier)) return releaseKeyOf(later.release);
  return later.hook?.phase === 'post' ? 'the PostSync phase' : `wave ${stageOf(later)}`;
}

function stageOf({ hook, wave = 0 }: Manifest): number {
  return hook === undefined
    ? wave
    : { pre: -Infinity, sync: hook.weight, post: Infinity, skipped: 0 }[hook.phase];
}

/** Operators bring hundreds of definitions, which take longer to validate and install than all other objects. */
export function withoutUnusedDefinitions(
  objects: readonly SourceObject[],
  notices: Notices,
): readonly SourceObject[] {
  const used = new Set(
    objects.map(({ object }) => `${object.kind}.${splitGroupVersion(object.apiVersion).group}`),
  );
  const kept = objects.filter(
    ({ object, isInRepository }) =>
      isInRepository !== true ||
      !isDefinition(object) ||
      used.has([fieldAt(object, 'spec', 'names', 'kind'), fieldAt(object, 'spec', 'group')].join('.')),
  );
  if (kept.length < objects.length)
    notices.add('the CustomResourceDefinitions of kinds that the repository does not use are skipped');
  return kept;
}

/** Reports whether a second definition of an object adds nothing to test. */
export function isRepetition(
  { object, isStandIn }: Pick<Manifest, 'object' | 'isStandIn'>,
  earlier: Pick<Manifest, 'object'>,
): boolean {
  return (
    isStandIn === true ||
    object.kind === 'Namespace' ||
    isDefinition(object) ||
    equalJson({ ...object, metadata: {} }, { ...earlier.object, metadata: {} })
  );
}

export function unsimulated(
  object: NewObject<ApiObject>,
  namespace: string | undefined,
  location: string,
  reason: string,
): Unsimulated {
  const { kind, metadata } = object;
  return {
    kind,
    namespace: String(metadata.namespace ?? namespace ?? 'default'),
    name: String(metadata.name ?? metadata.generateName),
    location,
    reason,
    deploysPods: deploysPods(object),
  };
}

export function unsimulatedGap({ location, kind, name, reason }: Unsimulated): Gap {
  return createGap({ location, subject: `${kind} ${name} is not simulated`, cause: reason });
}

export function noticeOf(part: Unsimulated): string {
  return unsimulatedGap(part).text;
}
