import { afterEach, expect, it } from 'vitest';

import type { ServiceCidr } from '../../../src/api/types/networking.ts';
import { serviceCidr } from '../../../src/controllers/network/service-cidr.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;
afterEach(() => lab.stop());

const ranges = '/apis/networking.k8s.io/v1/servicecidrs';
const addresses = '/apis/networking.k8s.io/v1/ipaddresses';

function storedRange(name: string): ServiceCidr | undefined {
  return lab.server.get<ServiceCidr>(`${ranges}/${name}`);
}

function ready(name: string): string | undefined {
  return storedRange(name)?.status?.conditions?.find(({ type }) => type === 'Ready')?.status;
}

it('a terminating ServiceCIDR remains until no Service address depends on it', async () => {
  lab = new ControllerHarness(serviceCidr);
  lab.server.put(ranges, { metadata: { name: 'old' }, spec: { cidrs: ['10.0.0.0/24', 'fd00::/112'] } });
  for (const name of ['10.0.0.7', 'fd00::7', '10.9.9.9']) lab.server.put(addresses, { metadata: { name } });
  await lab.advanceSeconds(2);
  expect(ready('old')).toBe('True');
  const { metadata } = storedRange('old')!;
  expect(metadata.finalizers).toEqual(['networking.k8s.io/service-cidr-finalizer']);
  const deletionTimestamp = new Date(lab.platform.clock.wallMillis()).toISOString();
  lab.server.put(ranges, { ...storedRange('old')!, metadata: { ...metadata, deletionTimestamp } });
  await lab.advanceSeconds(20);
  expect(ready('old')).toBe('False');
  lab.server.remove(`${addresses}/10.0.0.7`);
  await lab.advanceSeconds(2);
  expect(storedRange('old')?.metadata.finalizers).toHaveLength(1);
  // The last address is now covered by another range too.
  lab.server.put(ranges, { metadata: { name: 'new' }, spec: { cidrs: ['fd00::/108'] } });
  await lab.advanceSeconds(2);
  expect(storedRange('old')?.metadata.finalizers ?? []).toEqual([]);
});
