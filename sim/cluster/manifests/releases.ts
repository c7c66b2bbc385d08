/** Handles the objects of a repository, whose releases are independent and may overlap. */

import { equalJson } from '../../../src/api/formats/json.ts';
import { splitGroupVersion } from '../../../src/api/meta/resource.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { groupedBy } from '../../../src/base/lists.ts';
import { fieldAt } from './fields.ts';
import { isDefinition } from './kinds.ts';
import { releaseAnnotation, type Manifest, type Unsimulated } from './manifest.ts';
import type { Notices } from './notices.ts';
import type { SourceObject } from './rendering.ts';
import { deploysPods } from './translations.ts';

/** The objects that no release names form one of their own. */
export function releasesIn(objects: readonly SourceObject[]): readonly (readonly SourceObject[])[] {
  return [...groupedBy(objects, ({ object }) => object.metadata.annotations?.[releaseAnnotation]).values()];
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

export function noticeOf({ location, kind, name, reason }: Unsimulated): string {
  return `${location}: ${kind} ${name} is not simulated, because ${reason}`;
}
