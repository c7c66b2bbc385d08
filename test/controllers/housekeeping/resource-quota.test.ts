import { afterEach, expect, it } from 'vitest';

import type { ResourceQuota } from '../../../src/api/types/core.ts';
import { resourceQuota } from '../../../src/controllers/housekeeping/resource-quota.ts';
import { meta } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;
afterEach(() => lab.stop());

const used = () => lab.server.get<ResourceQuota>('/api/v1/namespaces/default/resourcequotas/q')?.status?.used;

function pod(name: string, cpu: string): void {
  const spec = { containers: [{ name: 'c', image: 'i', resources: { requests: { cpu } } }] };
  lab.server.put('/api/v1/pods', { apiVersion: 'v1', kind: 'Pod', metadata: meta(name), spec });
}

it('calculates usage, and recalculates it when an object is deleted or terminates', async () => {
  lab = new ControllerHarness(resourceQuota);
  const hard = {
    'requests.cpu': '4',
    pods: '10',
    'count/configmaps': '5',
    'count/strangers.example.com': '1',
  };
  lab.server.put('/api/v1/resourcequotas', {
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: meta('q'),
    spec: { hard },
  });
  lab.server.put('/api/v1/configmaps', { apiVersion: 'v1', kind: 'ConfigMap', metadata: meta('settings') });
  pod('a', '500m');
  pod('b', '1500m');
  await lab.advanceSeconds(3);
  expect(used()).toEqual({ 'requests.cpu': '2', pods: '2', 'count/configmaps': '1' });
  lab.server.remove('/api/v1/namespaces/default/configmaps/settings');
  const [a] = lab.pods();
  lab.server.put('/api/v1/pods', { ...a!, status: { phase: 'Succeeded' } });
  await lab.advanceSeconds(2);
  expect(used()).toEqual({ 'requests.cpu': '1500m', pods: '1', 'count/configmaps': '0' });
});
