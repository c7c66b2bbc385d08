/** Finds the version and the feature gates of the Flux that the input installs. */

import { fieldAt } from '../../../manifests/fields.ts';
import type { Deployer } from './deployer.ts';

/** The readers follow Flux 2.9, and assume it unless the input installs another version. */
const followedMinor = 9;

export function fluxOf({ objectsOf }: Deployer): { readonly minor: number; readonly settings: string } {
  const settings = JSON.stringify([
    objectsOf('Deployment').flatMap(({ object }) =>
      /^(?:kustomize|helm)-controller$/.test(object.metadata.name ?? '') ? object : [],
    ),
    objectsOf('FluxInstance').map(({ object }) => object),
    objectsOf('HelmRelease').flatMap(({ object }) => fieldAt(object, 'spec', 'values', 'instance') ?? []),
  ]);
  // Flux 2.N has kustomize-controller 1.N.
  const found = /kustomize-controller:v(?:1\.(\d+)|0)|"distribution":\{[^{}]*"version":"[~v]?2\.(\d+)/.exec(
    settings,
  );
  return { minor: found === null ? followedMinor : Number(found[1] ?? found[2] ?? 0), settings };
}
