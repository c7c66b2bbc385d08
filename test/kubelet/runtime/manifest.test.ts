import { expect, it } from 'vitest';

import { rankManifests } from '../../../src/kubelet/runtime/images/platforms.ts';

it.each([
  ['amd64', 'amd64/v3 amd64/v2 amd64', 'amd64'],
  ['amd64', 'any amd64/v1 amd64/v4', 'amd64/v1'],
  ['amd64', 'amd64/v3 any', 'any'],
  ['amd64', 'amd64/odd amd64/v3 arm64 amd64/v2', 'amd64/v2'],
  ['arm64', 'arm64/v9 arm64/v8.2 arm64/v8 arm/v7', 'arm64/v8'],
  ['arm', 'arm/v5 arm/v8 arm/v7', 'arm/v7'],
  ['arm', 'arm/v5 arm/v8 arm/v6', 'arm/v6'],
  ['amd64', 'arm64 i386 x86_64', 'x86_64'],
  ['amd64', 'arm X86-64', 'X86-64'],
  ['amd64', 'arm amd64/v3 i386', 'i386'],
  ['arm64', 'arm aarch64/8', 'aarch64/8'],
  ['arm64', 'amd64 armel armhf arm/v5', 'armhf'],
  ['arm64', 'arm arm/v8', 'arm/v8'],
])('on %s, of %s in either order, chooses %s', (own, offered, expected) => {
  const manifests = offered.split(' ').map((digest) => {
    const [architecture, variant] = digest.split('/');
    return { digest, platform: digest === 'any' ? undefined : { os: 'linux', architecture, variant } };
  });
  expect(rankManifests({ manifests }, own)[0].digest).toBe(expected);
  expect(rankManifests({ manifests: manifests.toReversed() }, own)[0].digest).toBe(expected);
});
