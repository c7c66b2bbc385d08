import { expect, it } from 'vitest';

import { allStructs, isKnownType, structNamed } from '../../../src/api/schema/library.ts';
import { allResourceInfos, resourceInfo } from '../../../src/api/schema/resource-info.ts';
import { typeName } from '../../../src/api/schema/schema.ts';

it('loads every type and resolves every reference', () => {
  for (const struct of allStructs()) {
    for (const [index, field] of struct.fields.entries()) {
      expect(field.index, `${struct.name}.${field.name}`).toBe(index);
      if (field.type.kind === 'struct') expect(field.type.struct.name).toBe(field.type.name);
    }
  }
});

it('includes list types, patch strategies, defaults and enum values', () => {
  const containers = structNamed('v1.PodSpec').byName.get('containers');
  expect(containers).toMatchObject({
    type: { kind: 'list', listType: 'map', listMapKeys: ['name'] },
    patchStrategies: ['merge'],
    patchMergeKey: 'name',
    required: true,
  });
  expect(structNamed('v1.ServicePort').byName.get('protocol')).toMatchObject({
    default: 'TCP',
    type: { scalar: 'string', name: 'v1.Protocol' },
  });
  expect(structNamed('v1.AzureDiskVolumeSource').byName.get('kind')).toMatchObject({
    default: 'Shared',
    type: { values: ['Shared', 'Dedicated', 'Managed'], closed: true },
  });
  expect(structNamed('v1.Volume').parts).toMatchObject([
    { name: 'name', number: 1 },
    { number: 2, offset: 1 },
  ]);
});

it('includes every resource that kube-apiserver serves by default', () => {
  const all = allResourceInfos();
  expect(all.length).toBeGreaterThanOrEqual(68);
  for (const { group, version, kind, columns } of all) {
    expect(isKnownType(typeName(group, version, kind)), kind).toBe(true);
    expect(columns[0]?.name).toBeDefined();
  }
  expect(resourceInfo('v1', 'replicationcontrollers')).toMatchObject({
    kind: 'ReplicationController',
    shortNames: ['rc'],
    storagePrefix: '/registry/controllers',
    selectableFields: ['status.replicas'],
    subresources: [
      { name: 'scale', group: 'autoscaling', version: 'v1', kind: 'Scale' },
      { name: 'status', group: '', version: 'v1', kind: 'ReplicationController' },
    ],
  });
});
