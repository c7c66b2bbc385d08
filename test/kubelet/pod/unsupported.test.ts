import { expect, it } from 'vitest';

import type { Container, PodSpec } from '../../../src/api/types/pod.ts';
import { checkUnsupportedFeatures } from '../../../src/kubelet/pod/unsupported.ts';
import { podOf } from '../objects.ts';

it.each([
  [{}, {}, undefined],
  [
    { volumes: [{ name: 'v' }], hostNetwork: true },
    { volumeMounts: [{ name: 'v' }], lifecycle: {} },
    undefined,
  ],
  [{ hostUsers: false }, {}, 'this kubelet does not support hostUsers: false'],
  [
    { securityContext: { sysctls: [{ name: 'a', value: 'b' }] } },
    { volumeDevices: [{ name: 'v' }], volumeMounts: [{ name: 'v', mountPropagation: 'Bidirectional' }] },
    'this kubelet does not support volumeDevices',
  ],
  [
    { securityContext: { appArmorProfile: { type: 'RuntimeDefault' } } },
    { securityContext: { appArmorProfile: { type: 'Localhost', localhostProfile: 'mine' } } },
    'this kubelet does not support container securityContext.appArmorProfile',
  ],
])('%j with %j: %s', (spec, container, expected) => {
  // The API can send fields that the types omit.
  const main = { name: 'main', image: 'host', ...container } as Container;
  expect(checkUnsupportedFeatures(podOf({ spec: { containers: [main], ...spec } as Partial<PodSpec> }))).toBe(
    expected,
  );
});
