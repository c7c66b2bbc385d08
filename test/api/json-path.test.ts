import { expect, it } from 'vitest';

import { parseJsonPath } from '../../src/api/custom/json-path.ts';

const object = {
  labels: { 'example.com/team': 'red' },
  list: ['a', 'b', 'c'],
  conditions: [
    { type: 'a)b', status: 'odd' },
    { type: 'same', status: 'same' },
  ],
};

/** Expected values are the table cells that a real kube-apiserver returned. */
it.each([
  [String.raw`.labels['example\.com/team']`, 'red'],
  [String.raw`.labels.example\.com/team`, 'red'],
  [".labels['example.com/team']", undefined],
  ['.labels[*]', undefined],
  ['.list[-1] ', 'c'],
  ['.list[]', 'a'],
  ['.list[1,0]', 'b'],
  ['.list[1::2]', 'b'],
  ['.list[0:9]', undefined],
  ['.conditions[?(@.type == "a)b")].status', 'odd'],
  ['.conditions[?(@.type==@.status)].type', 'same'],
  ['..status', 'odd'],
])('%s evaluates to %s', (path, first) => {
  expect(parseJsonPath(path)!(object)[0]).toBe(first);
});
