import { expect, it } from 'vitest';

import { readServedApis } from '../../src/cli/flags/apiserver/served-apis.ts';
import type { ApiServerFlags } from '../../src/cli/flags/apiserver/flag-table.ts';

const disabledGroupVersions = (config: string): readonly string[] => [
  ...readServedApis({ 'runtime-config': config } as ApiServerFlags).disabledGroupVersions!,
];

it('reads the disabled group versions from --runtime-config', () => {
  expect(disabledGroupVersions('')).toEqual([]);
  expect(disabledGroupVersions('api/all=true,api/v1,api/beta=false,apps/v1=true')).toEqual([]);
  expect(disabledGroupVersions('batch/v1=false,metrics.k8s.io/v1beta1=false')).toEqual([
    'batch/v1',
    'metrics.k8s.io/v1beta1',
  ]);
});

it('rejects unknown APIs, required APIs and invalid values', () => {
  expect(() => disabledGroupVersions('apps/v1beta1=true')).toThrow(
    'unknown API "apps/v1beta1"; expected one of ',
  );
  expect(() => disabledGroupVersions('v1=false')).toThrow(
    'v1 cannot be disabled because the API server depends on it',
  );
  expect(() => disabledGroupVersions('apps/v1=maybe')).toThrow('expected true or false');
});
