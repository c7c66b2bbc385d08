import { expect, it } from 'vitest';

import { chooseManifest } from '../../../src/kubelet/runtime/images/manifest.ts';

it.each([
  ['amd64', 'amd64/v3 amd64/v2 amd64', 'amd64'],
  ['amd64', 'any amd64/v1 amd64/v4', 'amd64/v1'],
  ['amd64', 'amd64/v3 any', 'any'],
  ['amd64', 'amd64/odd amd64/v3 arm64 amd64/v2', 'amd64/v2'],
  ['arm64', 'arm64/v9 arm64/v8.2 arm64/v8 arm/v7', 'arm64/v8'],
  ['arm', 'arm/v5 arm/v8 arm/v7', 'arm/v7'],
  ['arm', 'arm/v5 arm/v8 arm/v6', 'arm/v6'],
])('on %s, of %s in either order, chooses %s', (own, offered, expected) => {
  const manifests = offered.split(' ').map((digest) => {
    const [architecture, variant] = digest.split('/');
    return { digest, platform: digest === 'any' ? undefined : { os: 'linux', architecture, variant } };
  });
  expect(chooseManifest({ manifests }, own).digest).toBe(expected);
  expect(chooseManifest({ manifests: manifests.toReversed() }, own).digest).toBe(expected);
});
