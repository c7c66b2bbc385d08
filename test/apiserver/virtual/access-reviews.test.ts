import { expect, it } from 'vitest';

import { Harness } from '../harness.ts';

const [known, unknown] = ['In', 'Near'].map((operator) => ({ key: 'a', operator, values: ['b'] }));

it.each([
  [{ fieldSelector: {} }, 422, 'fieldSelector.requirements: Required value'],
  [
    { fieldSelector: { rawSelector: 'a=b', requirements: [known] } },
    422,
    'fieldSelector.rawSelector: Invalid value',
  ],
  [{ fieldSelector: { requirements: [{ operator: 'Exists' }] } }, 422, 'requirements[0].key: Required value'],
  [
    { labelSelector: { requirements: [{ ...known, values: [] }] } },
    422,
    'requirements[0].values: Required value',
  ],
  [{ labelSelector: { rawSelector: '((' } }, 201, 'labelSelector ignored due to parse error'],
  [{ labelSelector: { requirements: [known, unknown] } }, 201, 'labelSelector partially ignored'],
])('an access review of %j returns %d: %s', async (resourceAttributes, status, expected) => {
  const h = await Harness.start();
  const path = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
  const response = await h.call('POST', path, { spec: { resourceAttributes } });
  expect([response.status, response.text]).toEqual([status, expect.stringContaining(expected)]);
});
