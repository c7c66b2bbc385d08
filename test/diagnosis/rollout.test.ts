import { describe, expect, it } from 'vitest';

import { deploymentRollout, statefulSetRollout, type Rollout } from '../../src/diagnosis/rollout.ts';
import type { Deployment, StatefulSet } from '../../src/api/types/apps.ts';

const metadata = { name: 'web', namespace: 'default', uid: 'u', resourceVersion: '1', generation: 2 };

describe('a rollout', () => {
  const deployment = (status: NonNullable<Deployment['status']>, spec = {}): Rollout['state'] =>
    deploymentRollout({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { ...metadata, creationTimestamp: '2026-01-01T00:00:00Z' },
      spec: { replicas: 3, selector: {}, template: { spec: { containers: [] } }, ...spec },
      status,
    }).state;
  const all = { observedGeneration: 2, replicas: 3, updatedReplicas: 3, availableReplicas: 3 };

  it.each<[string, NonNullable<Deployment['status']>, object, Rollout['state']]>([
    ['all pods are updated and available', all, {}, 'done'],
    ['its controller has not observed the change', { ...all, observedGeneration: 1 }, {}, 'moving'],
    ['old pods remain', { ...all, replicas: 4 }, {}, 'moving'],
    ['a new pod is not available yet', { ...all, availableReplicas: 2 }, {}, 'moving'],
    ['it is paused', { ...all, updatedReplicas: 1 }, { paused: true }, 'paused'],
    [
      'its deadline has passed',
      {
        ...all,
        availableReplicas: 2,
        conditions: [{ type: 'Progressing', status: 'False', reason: 'ProgressDeadlineExceeded' }],
      },
      {},
      'stuck',
    ],
  ])('of a deployment: %s', (_, status, spec, state) => {
    expect(deployment(status, spec)).toBe(state);
  });

  it('of a stateful set may stop at its partition', () => {
    const set = (partition: number): StatefulSet => ({
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: { ...metadata, creationTimestamp: '2026-01-01T00:00:00Z' },
      spec: {
        replicas: 3,
        selector: {},
        template: { spec: { containers: [] } },
        updateStrategy: { rollingUpdate: { partition } },
      },
      status: {
        observedGeneration: 2,
        replicas: 3,
        readyReplicas: 3,
        updatedReplicas: 1,
        currentRevision: 'a',
        updateRevision: 'b',
      },
    });
    expect(statefulSetRollout(set(0))).toMatchObject({ state: 'moving', updated: 1, wanted: 3 });
    expect(statefulSetRollout(set(2)).state).toBe('done');
  });
});
