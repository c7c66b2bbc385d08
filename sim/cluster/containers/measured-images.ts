/**
 * Checks that measured behaviours still describe the images of the manifests, and their configuration.
 *
 * Invariant: an image whose present digest is unknown is never taken for unchanged.
 */

import { sortedJson } from '../../../src/api/formats/json.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { namedObjects } from '../../../src/apiserver/authorization/node/pod-references.ts';
import { fnv1a64 } from '../../../src/base/hash.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import type { DigestQuery, ReadFile } from '../../manifests/read-files.ts';
import { appliedEntries, type Behaviour } from './behaviour.ts';
import { containersOf, type Candidate } from './validate-behaviours.ts';

export type ArchiveReference = DigestQuery['archives'][number];

export interface StaleImage {
  readonly image: string;
  readonly subject: string;
  readonly cause: string;
  readonly remedy: string;
}

export interface ImageEvidence {
  readonly readFile: ReadFile;
  /** The path of the behaviours file, as `readFile` takes it. */
  readonly path: string;
  /** The archives of a scenario. They take precedence over those that the file has recorded. */
  readonly archives: readonly ArchiveReference[];
}

/** Returns a digest of the container's command, variables and ConfigMaps. Secrets are left out, so that it reveals none. */
export function configurationOf({ pod, container }: Candidate, manifests: readonly Manifest[]): string {
  const { command, args, env, envFrom, volumeMounts = [] } = container;
  const volumes = (pod.spec as Pod['spec']).volumes?.filter(({ name }) =>
    volumeMounts.some((mount) => mount.name === name),
  );
  const named = namedObjects({ metadata: {}, spec: { containers: [container], volumes } } as unknown as Pod);
  const contents = manifests
    .filter((one) => one.object.kind === 'ConfigMap' && namespaceOf(one) === pod.metadata?.namespace)
    .filter(({ object }) =>
      named.some(({ resource, name }) => resource === 'configmaps' && name === object.metadata.name),
    )
    .map(({ object }) => sortedJson([fieldAt(object, 'data') ?? {}, fieldAt(object, 'binaryData') ?? {}]));
  const text = sortedJson([{ command, args, env, envFrom }, [...new Set(contents)].toSorted()]);
  return `c${fnv1a64(text).toString(16)}`;
}

/** Returns the images that the behaviours do not describe, and notices about unused entries. @throws as `readFile` does */
export function findStaleImages(
  behaviours: readonly Behaviour[],
  manifests: readonly Manifest[],
  { readFile, path, archives }: ImageEvidence,
): { readonly stale: readonly StaleImage[]; readonly notices: readonly string[] } {
  const entries = behaviours.filter(({ measured }) => measured !== undefined);
  if (entries.length === 0) return { stale: [], notices: [] };
  const uses = manifests.flatMap(containersOf).flatMap(({ pod, container }) =>
    appliedEntries(entries, pod, container).map((entry) => ({
      entry,
      image: container.image ?? '',
      recorded: entry.measured!,
      configuration: configurationOf({ pod, container }, manifests),
    })),
  );
  // A name with a digest cannot stand for other content.
  const tagged = uses.filter(({ image, recorded }) => image === recorded.image && !image.includes('@'));
  const directory = path.slice(0, path.lastIndexOf('/') + 1);
  const recordedArchives = tagged.flatMap(({ recorded: { archive, image } }) =>
    archive === undefined
      ? []
      : { path: archive.startsWith('/') ? archive : directory + archive, name: image },
  );
  const query = {
    images: [...new Set(tagged.map(({ image }) => image))],
    archives: [...archives, ...recordedArchives],
  };
  const digests = new Map(
    tagged.length === 0
      ? []
      : (JSON.parse(readFile('.', { digests: query }) as string) as [string, string][]),
  );
  const stale = new Map<string, StaleImage>();
  for (const use of uses) {
    const { image, recorded } = use;
    const digest = digests.get(image);
    const add = (cause: string, state = 'are stale', remedy = 'run `drydock sim measure` again'): void =>
      void stale.set(image, {
        image,
        subject: `the measured behaviours of image ${image} ${state}`,
        cause,
        remedy,
      });
    if (image !== recorded.image) add(`they were measured on ${recorded.image}`);
    else if (tagged.includes(use) && digest === undefined)
      add(
        'no archive or local store has the image',
        'cannot be checked',
        'provide it, or pin it with a digest',
      );
    else if (tagged.includes(use) && digest !== recorded.digest) add(`its digest is now ${digest}`);
    else if (use.configuration !== (recorded.configuration ?? use.configuration))
      add('the command, variables or ConfigMaps of its container have changed');
  }
  const unused = entries.filter((entry) => !uses.some((use) => use.entry === entry));
  return {
    stale: [...stale.values()],
    notices: unused.map(
      ({ workload, container, measured }) =>
        `the measured behaviour of ${workload ?? measured!.image}${container === undefined ? '' : ` (container ${container})`} matches no container`,
    ),
  };
}
