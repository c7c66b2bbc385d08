import { describe, expect, it } from 'vitest';

import { exemptionTable } from '../../../../sim/cluster/exemptions.ts';
import { testExemption } from './cases.ts';
import { credentialsCases } from './credentials.ts';
import { kubeletCases } from './kubelet.ts';
import { objectsCases } from './objects.ts';
import { schedulingCases } from './scheduling.ts';
import { workloadsCases } from './workloads.ts';

const cases = {
  ...workloadsCases,
  ...objectsCases,
  ...schedulingCases,
  ...kubeletCases,
  ...credentialsCases,
};

it('has cases for every exemption', () => {
  expect(Object.keys(cases).toSorted()).toEqual(Object.keys(exemptionTable).toSorted());
});

describe.each(Object.entries(cases))('%s', testExemption);
