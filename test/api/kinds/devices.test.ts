import { describe, expect, it } from 'vitest';

import { fieldErrorText } from '../../../src/api/validation/field-error.ts';
import { deviceClasses } from '../../../src/api/kinds/deviceclasses.ts';
import { resourceClaims, resourceClaimTemplates } from '../../../src/api/kinds/resourceclaims.ts';
import { resourceSlices } from '../../../src/api/kinds/resourceslices.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { must } from '../../../src/base/assert.ts';
import { testKind, created } from './kind-cases.ts';
import type { Snippet } from './kind-cases.ts';

const selector = (expression: string): Snippet => ({ cel: { expression } });
const opaque = { driver: 'd.io', parameters: { a: 1 } };

describe('claims', () => {
  const claim = (request: Snippet, more: Snippet = {}): Snippet => ({
    spec: { devices: { requests: [{ name: 'r', ...request }], ...more } },
  });
  const exactly = { deviceClassName: 'gpu' };
  const at = 'spec.devices.requests[0]';
  testKind(resourceClaims, {
    accepts: [
      claim({ exactly: { ...exactly, selectors: [selector('device.driver == "d.io"')] } }),
      claim({ firstAvailable: [{ name: 'a', ...exactly }] }, { config: [{ requests: ['r/a'], opaque }] }),
    ],
    rejects: [
      [
        claim({
          exactly: {
            ...exactly,
            selectors: [selector('device.attributes["d.io"].fast'), selector('device.nope')],
          },
        }),
        `${at}.exactly.selectors[1].cel.expression: Invalid value: "device.nope": compilation failed: ERROR: <input>:1:7: undefined field 'nope'...`,
      ],
      [claim({}), `${at}: Required value: exactly one of \`exactly\` or \`firstAvailable\` is required`],
      [
        claim({ exactly: { allocationMode: 'All', count: 2, selectors: [selector('1'), selector('x')] } }),
        `${at}.exactly.deviceClassName: Required value`,
        `${at}.exactly.selectors[0].cel.expression: Invalid value: "1": must evaluate to bool or the unknown type, not int`,
        `${at}.exactly.selectors[1].cel.expression: Invalid value: "x": compilation failed: ...`,
        `${at}.exactly.count: Invalid value: 2: must not be specified when allocationMode is 'All'`,
      ],
      [
        claim({ exactly }, { constraints: [{ requests: ['other'], matchAttribute: 'a' }] }),
        'spec.devices.constraints[0].requests[0]: Invalid value: "other": must be the name of a request ...',
        'spec.devices.constraints[0].matchAttribute: Invalid value: "a": a fully qualified name ...',
      ],
    ],
    changes: [
      [claim({ exactly }), claim({ exactly })],
      [
        claim({ exactly }),
        claim({ exactly: { deviceClassName: 'b' } }),
        'spec: Invalid value: {"Devices":...',
      ],
    ],
    defaults: [
      [
        claim({ exactly }),
        {
          spec: { devices: { requests: [{ exactly: { allocationMode: 'ExactCount', count: 1 } }] } },
          status: {},
        },
      ],
    ],
    rows: [[claim({ exactly }), ['x', 'pending', '60s']]],
  });
  testKind(resourceClaimTemplates, {
    accepts: [{ spec: claim({ exactly }) }],
    rejects: [[{ spec: claim({}) }, 'spec.spec.devices.requests[0]: Required value: ...']],
  });

  it('validate their status and forbid changing an allocation', () => {
    const old = created(resourceClaims, claim({ exactly }));
    const withStatus = (status: object): ApiObject => ({ ...old, status }) as ApiObject;
    const errors = (status: object, before = old): readonly string[] =>
      must(resourceClaims.strategy.validateStatusUpdate)(withStatus(status), before).map(fieldErrorText);
    const device = { driver: 'd.io', pool: 'p', device: 'g' };
    const allocation = { devices: { results: [{ request: 'r', ...device }] } };
    const user = { resource: 'pods', name: 'p', uid: 'u' };
    expect(errors({ allocation, reservedFor: [user], devices: [device] })).toEqual([]);
    expect(errors({ reservedFor: [user], devices: [device] })).toEqual([
      'status.devices[0]: Invalid value: "d.io/p/g": must be an allocated device in the claim',
      'status.reservedFor: Forbidden: may not be specified when `allocated` is not set',
    ]);
    const shared = (shareID: string): readonly string[] =>
      errors({ allocation: { devices: { results: [{ request: 'r', ...device, shareID }] } } });
    expect(shared('abcdef01-2345-6789-abcd-ef0123456789')).toEqual([]);
    expect(shared('ABCDEF01-2345-6789-abcd-ef0123456789')).toEqual([
      expect.stringContaining('normalized form'),
    ]);
    expect(shared('a')).toEqual([expect.stringContaining('invalid UUID length: 1')]);
    const changed = { devices: { results: [{ request: 'r', ...device, device: 'h' }] } };
    expect(errors({ allocation: changed }, withStatus({ allocation }))).toHaveLength(1);
  });
});

describe('devices', () => {
  testKind(deviceClasses, {
    accepts: [{ spec: { selectors: [selector('device.driver == "d.io"')], config: [{ opaque }] } }],
    rejects: [
      [
        { spec: { config: [{}], extendedResourceName: 'cpu' } },
        'spec.config[0].opaque: Required value',
        'spec.extendedResourceName: Invalid value: "cpu": must be a valid extended resource name',
      ],
    ],
  });

  const slice = (change: Snippet): Snippet => ({
    spec: { driver: 'd.io', pool: { name: 'p', resourceSliceCount: 1 }, nodeName: 'n', ...change },
  });
  testKind(resourceSlices, {
    accepts: [slice({ devices: [{ name: 'g', attributes: { model: { string: 'a' } } }] })],
    rejects: [
      [
        slice({ nodeName: undefined, pool: { name: 'P' } }),
        'spec.pool.name: Invalid value: "P": a lowercase ...',
        'spec.pool.resourceSliceCount: Invalid value: 0: must be greater than zero',
        'spec: Required value: exactly one of `nodeName`, `nodeSelector`, `allNodes`, `perDeviceNodeSelection` is required',
      ],
      [
        slice({
          devices: [
            { name: 'g', attributes: { 'a-b': { version: 'x' } }, taints: [{ key: 'a' }] },
            { name: 'g', allNodes: true, bindingConditions: ['a'] },
          ],
        }),
        'spec.devices[0].attributes: Invalid value: "a-b": a valid C identifier ...',
        'spec.devices[0].attributes[a-b].version: Invalid value: "x": must be a string compatible with semver.org spec 2.0.0',
        'spec.devices[0].taints[0].effect: Required value',
        'spec.devices[1]: Invalid value: null: `nodeName`, `nodeSelector` and `allNodes` can only be set ...',
        'spec.devices[1].bindingFailureConditions: Invalid value: null: bindingFailureConditions are required to use bindingConditions',
        'spec.devices[1]: Duplicate value: "g"',
      ],
    ],
    changes: [[slice({}), slice({ nodeName: 'm' }), 'spec.nodeName: Invalid value: "m": field is immutable']],
    rows: [[slice({}), ['x', 'n', 'd.io', 'p', '60s']]],
  });
});
