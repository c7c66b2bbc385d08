import { describe, expect, it } from 'vitest';

import type { Taint, Toleration } from '../../../src/api/types/node.ts';
import { tolerates } from '../../../src/api/nodes/toleration.ts';
import { minTolerationMillis } from '../../../src/controllers/nodes/tolerations.ts';

const unreachable: Taint = { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' };
const dedicated: Taint = { key: 'dedicated', value: 'db', effect: 'NoExecute' };
const defaultToleration: Toleration = {
  key: unreachable.key,
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds: 300,
};

describe('tolerates', () => {
  it.each<[string, Toleration, Taint, boolean]>([
    ['equal key and value', { key: 'dedicated', value: 'db' }, dedicated, true],
    ['another value', { key: 'dedicated', value: 'web' }, dedicated, false],
    ['Exists ignores the value', { key: 'dedicated', operator: 'Exists' }, dedicated, true],
    ['another key', { key: 'other', operator: 'Exists' }, dedicated, false],
    ['Exists without a key matches all', { operator: 'Exists' }, dedicated, true],
    ['Equal without a key matches none', { value: 'db' }, dedicated, false],
    ['another effect', { key: 'dedicated', value: 'db', effect: 'NoSchedule' }, dedicated, false],
  ])('%s', (_name, toleration, taint, expected) => {
    expect(tolerates(toleration, taint)).toBe(expected);
  });
});

describe('minTolerationMillis', () => {
  it.each<[string, Toleration[], Taint[], number | undefined]>([
    ['allows a pod to stay indefinitely without taints', [], [], undefined],
    [
      'allows a pod to stay indefinitely with a NoSchedule taint',
      [],
      [{ ...dedicated, effect: 'NoSchedule' }],
      undefined,
    ],
    ['evicts immediately for an untolerated taint', [defaultToleration], [dedicated], 0],
    [
      'evicts immediately if one of two taints is not tolerated',
      [defaultToleration],
      [unreachable, dedicated],
      0,
    ],
    [
      'allows a pod to stay indefinitely without tolerationSeconds',
      [{ operator: 'Exists' }],
      [unreachable, dedicated],
      undefined,
    ],
    ["uses the profile's time for the default toleration", [defaultToleration], [unreachable], 2_000],
    ["uses the profile's time for an unreachable node that is not tolerated", [], [unreachable], 2_000],
    [
      'uses any other tolerationSeconds as written',
      [{ ...defaultToleration, tolerationSeconds: 30 }],
      [unreachable],
      30_000,
    ],
    [
      'evicts immediately with negative tolerationSeconds',
      [{ ...defaultToleration, tolerationSeconds: -1 }],
      [unreachable],
      0,
    ],
    [
      'uses only the first toleration that matches a taint',
      [{ operator: 'Exists' }, defaultToleration],
      [unreachable],
      undefined,
    ],
    [
      'uses the shortest toleration of several taints',
      [defaultToleration, { operator: 'Exists', tolerationSeconds: 1 }],
      [unreachable, dedicated],
      1_000,
    ],
  ])('%s', (_name, tolerations, taints, expected) => {
    expect(minTolerationMillis(tolerations, taints, 2_000)).toBe(expected);
  });
});
