import { expect, it } from 'vitest';

import { fullIsolation } from '../../src/host/agent/isolation-record.ts';
import { requireIsolation, runtimeOf } from '../../src/host/agent/node-isolation.ts';

const rejections = ['oci: no OCI runtime found', 'namespaces: no root', 'user-namespaces: denied'];
const noLimits = { limits: 'missing cgroup controllers: memory' };

it.each([
  ['embedded', {}, 'oci', {}, 'oci'],
  ['embedded', {}, 'namespaces', {}, /level oci \(no OCI runtime found\).*--runtime namespaces/],
  ['auto', {}, 'process', {}, /level oci .*--runtime process/],
  ['embedded', { runtime: 'containerd' }, 'namespaces', {}, /level oci /],
  ['embedded', { runtime: 'namespaces' }, 'namespaces', {}, 'namespaces'],
  ['embedded', { runtime: 'namespaces' }, 'process', {}, /level namespaces \(no root\)/],
  ['embedded', { runtime: 'namespaces' }, 'oci', { appArmor: 'no parser' }, 'oci appArmor'],
  ['namespaces', {}, 'namespaces', {}, 'namespaces'],
  ['embedded', {}, 'oci', noLimits, /limits \(missing cgroup controllers: memory\).*--runtime oci/],
  ['embedded', {}, 'oci', { appArmor: 'no parser' }, /AppArmor \(no parser\).*--runtime oci/],
  ['embedded', {}, 'oci', { patchedRuntime: 'crashed' }, /safest OCI runtime \(crashed\).*--runtime oci/],
  ['embedded', { lacks: ['limits'] }, 'oci', noLimits, 'oci limits'],
  ['oci', {}, 'oci', noLimits, 'oci limits'],
])(
  'decides on --runtime %s after %j, at the level %s with %j',
  (runtime, record, level, problems, expected) => {
    const decide = () =>
      requireIsolation({ isolation: { level }, rejections, problems }, runtime, {
        ...fullIsolation,
        ...record,
      });
    if (expected instanceof RegExp) expect(decide).toThrow(expected);
    else expect(Object.values(decide()).flat().join(' ')).toBe(expected);
  },
);

it('does not leave containerd by itself', () => {
  const ranContainerd = { ...fullIsolation, runtime: 'containerd' };
  expect([runtimeOf('auto', ranContainerd), runtimeOf('auto', fullIsolation)]).toEqual([
    'containerd',
    'auto',
  ]);
});
