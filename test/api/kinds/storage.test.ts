import { describe, expect, it } from 'vitest';

import { csiDrivers } from '../../../src/api/kinds/csidrivers.ts';
import { csiNodes } from '../../../src/api/kinds/csinodes.ts';
import { csiStorageCapacities } from '../../../src/api/kinds/csistoragecapacities.ts';
import { persistentVolumeClaims } from '../../../src/api/kinds/persistentvolumeclaims.ts';
import { storageClasses } from '../../../src/api/kinds/storageclasses.ts';
import { volumeAttachments } from '../../../src/api/kinds/volumeattachments.ts';
import { volumeAttributesClasses } from '../../../src/api/kinds/volumeattributesclasses.ts';
import { testKind, created } from './kind-cases.ts';
import type { Snippet } from './kind-cases.ts';
import { KindTester } from './kind-tester.ts';

const topology = { matchLabelExpressions: [{ key: 'zone', values: ['a', 'b'] }] };

describe('storage classes', () => {
  testKind(storageClasses, {
    accepts: [{ provisioner: 'Ex.io/p', allowedTopologies: [topology], parameters: { a: 'b' } }],
    rejects: [
      [
        { provisioner: '', reclaimPolicy: 'Recycle', volumeBindingMode: 'Late' },
        'provisioner: Required value',
        'reclaimPolicy: Unsupported value: "Recycle": supported values: "Delete", "Retain"',
        'volumeBindingMode: Unsupported value: "Late": supported values: "Immediate", "WaitForFirstConsumer"',
      ],
      [
        {
          provisioner: 'p',
          allowedTopologies: [topology, topology, { matchLabelExpressions: [{ key: '' }] }],
        },
        'allowedTopologies[1].matchLabelExpressions: Duplicate value: ""',
        'allowedTopologies[2].matchLabelExpressions[0].values: Required value',
        'allowedTopologies[2].matchLabelExpressions[0].key: Invalid value: "": name part must be non-empty',
        'allowedTopologies[2].matchLabelExpressions[0].key: Invalid value: "": name part must consist of ...',
      ],
    ],
    changes: [
      [{ provisioner: 'p' }, { provisioner: 'p', allowVolumeExpansion: true }],
      [
        { provisioner: 'p' },
        { provisioner: 'q', reclaimPolicy: 'Retain', volumeBindingMode: 'WaitForFirstConsumer' },
        'provisioner: Forbidden: updates to provisioner are forbidden.',
        'reclaimPolicy: Forbidden: updates to reclaimPolicy are forbidden.',
        'volumeBindingMode: Invalid value: "WaitForFirstConsumer": field is immutable',
      ],
    ],
    rows: [
      [
        {
          provisioner: 'p',
          metadata: { annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
        },
        ['x (default)', 'p', 'Delete', 'Immediate', false, '60s'],
      ],
    ],
  });
  testKind(volumeAttributesClasses, {
    accepts: [{ driverName: 'd', parameters: { speed: 'high' } }],
    rejects: [[{ driverName: 'd' }, 'parameters: Required value: must contain at least one key/value pair']],
    rows: [[{ driverName: 'd', parameters: { a: 'b' } }, ['x', 'd', '60s']]],
  });
});

describe('attachments', () => {
  const attached = (source: Snippet): Snippet => ({ spec: { attacher: 'd', nodeName: 'n', source } });
  testKind(volumeAttachments, {
    accepts: [
      { ...attached({ persistentVolumeName: 'pv' }), status: { attached: true } },
      attached({
        inlineVolumeSpec: { accessModes: ['ReadWriteOnce'], csi: { driver: 'd', volumeHandle: 'h' } },
      }),
    ],
    rejects: [
      [
        { spec: { attacher: '', nodeName: 'n', source: {} } },
        'spec.attacher: Required value',
        'spec.source: Required value: must specify exactly one of inlineVolumeSpec and persistentVolumeName',
        'spec.attacher: Required value',
        'spec.attacher: Invalid value: "": a lowercase ...',
      ],
      [
        attached({
          inlineVolumeSpec: {
            capacity: { storage: '1' },
            accessModes: ['ReadWriteOnce'],
            nfs: { server: 's', path: '/' },
          },
        }),
        'spec.source.inlineVolumeSpec.capacity: Forbidden: may not be specified in the context of inline volumes',
        'spec.source.inlineVolumeSpec.csi: Required value: has to be specified in the context of inline volumes',
      ],
    ],
    changes: [
      [
        attached({ persistentVolumeName: 'a' }),
        attached({ persistentVolumeName: 'b' }),
        'spec: Invalid value: {"Attacher":"d","Source":{"PersistentVolumeName":"b","InlineVolumeSpec":null},"NodeName":"n"}: field is immutable',
      ],
    ],
    rows: [[attached({ persistentVolumeName: 'pv' }), ['x', 'd', 'pv', 'n', false, '60s']]],
  });
});

describe('drivers', () => {
  testKind(csiDrivers, {
    accepts: [{ spec: {} }],
    rejects: [
      [
        {
          spec: {
            volumeLifecycleModes: ['Short'],
            nodeAllocatableUpdatePeriodSeconds: 1,
            tokenRequests: [{ audience: 'a', expirationSeconds: 1 }, { audience: 'a' }],
          },
        },
        'spec.tokenRequests[0].expirationSeconds: Invalid value: 1: may not specify a duration less than 10 minutes',
        'spec.tokenRequests[1].audience: Duplicate value: "a"',
        'spec.volumeLifecycleModes: Unsupported value: "Short": supported values: "Persistent", "Ephemeral"',
        'spec.nodeAllocatableUpdatePeriodSeconds: Invalid value: 1: must be greater than or equal to 10 seconds',
      ],
    ],
    changes: [
      [{ spec: {} }, { spec: { podInfoOnMount: true } }],
      [
        { spec: {} },
        { spec: { attachRequired: false } },
        'spec.attachedRequired: Invalid value: false: field is immutable',
      ],
    ],
    rows: [[{ spec: {} }, ['x', true, false, false, '<unset>', false, 'Persistent', '60s']]],
  });
  it('increments the generation of a CSIDriver on spec changes but not on create', () => {
    const old = created(csiDrivers, { spec: {} });
    expect(old.metadata.generation).toBeUndefined();
    const { strategy } = csiDrivers;
    expect(strategy.prepareForUpdate(old, old)).toBe(old);
    const changed = strategy.applyDefaults({ ...old, spec: { podInfoOnMount: true } } as typeof old);
    expect(strategy.prepareForUpdate(changed, old).metadata.generation).toBe(1);
  });

  const driver = { name: 'd', nodeID: 'n', topologyKeys: null };
  testKind(csiNodes, {
    accepts: [{ spec: { drivers: [driver] } }],
    rejects: [
      [
        { spec: { drivers: [driver, { ...driver, nodeID: '', topologyKeys: ['a', 'a'] }] } },
        'spec.drivers[1].nodeID: Required value',
        'spec.drivers[1].name: Duplicate value: "d"',
        'spec.drivers[1]: Duplicate value: "a"',
      ],
    ],
    changes: [
      [{ spec: { drivers: [driver] } }, { spec: { drivers: [{ ...driver, allocatable: { count: 3 } }] } }],
      [
        { spec: { drivers: [driver] } },
        { spec: { drivers: [{ ...driver, nodeID: 'm' }] } },
        'spec.drivers: Invalid value: {"Name":"d","NodeID":"m","TopologyKeys":null,"Allocatable":null}: field is immutable',
      ],
    ],
    rows: [[{ spec: { drivers: [driver] } }, ['x', 1, '60s']]],
  });
  testKind(csiStorageCapacities, {
    accepts: [{ storageClassName: 'c', capacity: '1Gi' }],
    rejects: [
      [
        { storageClassName: 'c', capacity: '-1' },
        'capacity: Invalid value: "-1": must be greater than or equal to 0',
      ],
    ],
    rows: [[{ storageClassName: 'c' }, ['x', '2026-01-01T00:00:00Z']]],
  });
});

it('lets a claim unset its volume attributes class until the class has been applied', () => {
  const spec = {
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '1Gi' } },
    volumeAttributesClassName: 'a',
  };
  const claim = new KindTester(persistentVolumeClaims, { spec });
  const [change, bound] = [{ 'spec.volumeAttributesClassName': undefined }, { 'status.phase': 'Bound' }];
  expect(claim.updateErrors(change, bound)).toEqual([]);
  expect(claim.updateErrors(change, { ...bound, 'status.currentVolumeAttributesClassName': 'a' })).toEqual([
    'spec.volumeAttributesClassName: Forbidden: update to nil is forbidden when status.currentVolumeAttributesClassName is not nil',
  ]);
});
