import { expect, it } from 'vitest';

import { backendAnnotations, usesVxlan } from '../../../src/kubelet/network/backend.ts';

/** `BACKEND ADDRESS SUBNET`, where the backend `old` is another kubelet. */
function endOf(text) {
  const [backend, address, subnet] = text.split(' ');
  return { address, annotations: backend === 'old' ? undefined : backendAnnotations(backend, subnet) };
}

it.each([
  ['auto 10.0.0.1 10.0.0.0/24', 'auto 10.0.0.2 10.0.0.0/24', false],
  ['auto 10.0.0.1 10.0.0.0/24', 'auto 10.0.1.2 10.0.1.0/24', true],
  ['auto 10.0.0.1 10.0.0.0/16', 'auto 10.0.1.2 10.0.1.0/24', true],
  ['auto 10.0.0.1 10.0.0.1/32', 'auto 10.0.0.2 10.0.0.2/32', true],
  ['auto 10.0.0.1 10.0.0.0/24', 'auto 10.0.0.2 invalid', true],
  ['auto 10.0.0.1 10.0.0.0/24', 'vxlan 10.0.0.2 10.0.0.0/24', true],
  ['host-gw 10.0.0.1 10.0.0.0/24', 'vxlan 10.0.0.2 10.0.0.0/24', false],
  ['old 10.0.0.1', 'vxlan 10.0.0.2 10.0.0.0/24', false],
  ['auto fd00::1 fd00::/64', 'auto fd01::1 fd01::/64', true],
])('%s and %s agree that VXLAN is %s', (a, b, expected) => {
  expect([usesVxlan(endOf(a), endOf(b)), usesVxlan(endOf(b), endOf(a))]).toEqual([expected, expected]);
});
