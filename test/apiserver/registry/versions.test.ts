import { expect, it } from 'vitest';

import { Harness } from '../harness.ts';

const at = (version: string): string =>
  `/apis/autoscaling/${version}/namespaces/default/horizontalpodautoscalers`;

it('a kind with two versions is one object, whichever version reads or writes it', async () => {
  const h = await Harness.start();
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'd' };
  await h.must('POST', at('v2'), {
    metadata: { name: 'a' },
    spec: { scaleTargetRef, maxReplicas: 3, behavior: { scaleUp: {} } },
  });
  const old = await h.must('GET', `${at('v1')}/a`);
  expect(old).toMatchObject({
    apiVersion: 'autoscaling/v1',
    spec: { maxReplicas: 3, targetCPUUtilizationPercentage: 80 },
  });
  old['spec'].targetCPUUtilizationPercentage = 60;
  await h.must('PUT', `${at('v1')}/a`, old);
  const merged = await h.patch(`${at('v1')}/a`, { spec: { maxReplicas: 5 } });
  expect(merged.json['spec'].maxReplicas).toBe(5);
  const { items } = await h.must('GET', at('v2'));
  expect(items).toMatchObject([
    {
      spec: {
        maxReplicas: 5,
        metrics: [{ resource: { name: 'cpu', target: { averageUtilization: 60 } } }],
        behavior: { scaleUp: { selectPolicy: 'Max' } },
      },
    },
  ]);
  expect(items[0].metadata).not.toHaveProperty('annotations');
  const applied = await h.call(
    'PATCH',
    `${at('v1')}/a?fieldManager=me&force=true`,
    { apiVersion: 'autoscaling/v1', kind: 'HorizontalPodAutoscaler', spec: { maxReplicas: 7 } },
    { headers: { 'content-type': 'application/apply-patch+yaml' } },
  );
  expect(applied.json).toMatchObject({ apiVersion: 'autoscaling/v1', spec: { maxReplicas: 7 } });
  const status = await h.must('GET', `${at('v1')}/a/status`);
  status['status'] = { currentReplicas: 1, desiredReplicas: 2 };
  await h.must('PUT', `${at('v1')}/a/status`, status);
  expect((await h.must('GET', `${at('v2')}/a`))['status']).toMatchObject({ desiredReplicas: 2 });
});
