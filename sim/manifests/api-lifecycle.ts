/** Knows in which versions of Kubernetes each built-in kind exists. Alpha and beta versions count as enabled. */

import { errorIn } from '../../src/api/manifests/manifest-check.ts';
import type { ManifestError } from '../../src/api/manifests/manifest.ts';
import { text } from './generated/api-lifecycle.ts';
import type { Manifest } from './manifest.ts';
import { minorOf } from './newer-api.ts';

type Given = Manifest['object'];

/** The minor versions from `introduced` to before `removed` have the kind. */
export const lifecycles = [...text.matchAll(/^(\S+)\.(\w+) (\d+) ?(\d+)?$/gm)].map(
  ([, apiVersion = '', kind = '', introduced, removed]) => ({
    apiVersion,
    kind,
    introduced: Number(introduced),
    removed: Number(removed ?? Infinity),
  }),
);

type Lifecycle = (typeof lifecycles)[number];

export function lifecycleOf({ apiVersion, kind }: Given): Lifecycle | undefined {
  return lifecycles.find((one) => one.kind === kind && one.apiVersion === apiVersion);
}

function exists({ introduced, removed }: Lifecycle, version: string): boolean {
  return introduced <= minorOf(version) && minorOf(version) < removed;
}

/** Returns an error if the cluster's `version` is known, and does not have the object's kind in its API version. */
export function lifecycleError(object: Given, version: string | undefined): ManifestError | undefined {
  const own = lifecycleOf(object);
  if (version === undefined || own === undefined || exists(own, version)) return undefined;
  // The API version that lasts longest is the most stable one.
  const [other] = lifecycles
    .filter((one) => one.kind === own.kind && !one.apiVersion.includes('alpha') && exists(one, version))
    .toSorted((a, b) => b.removed - a.removed || b.introduced - a.introduced);
  const cause =
    minorOf(version) < own.introduced
      ? `needs Kubernetes 1.${own.introduced}, not ${version}`
      : `was removed in Kubernetes 1.${own.removed}`;
  const remedy = other === undefined ? 'remove it' : `write apiVersion: ${other.apiVersion}`;
  return errorIn(object, ['apiVersion'], `this kind in ${own.apiVersion} ${cause}; ${remedy}`);
}
