import { describe, expect, it } from 'vitest';

import {
  horizontalPodAutoscalers,
  horizontalPodAutoscalersV1,
} from '../../../src/api/kinds/horizontalpodautoscalers.ts';
import { podDisruptionBudgets } from '../../../src/api/kinds/poddisruptionbudgets.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { KindTester } from './kind-tester.ts';
import type { Change } from './kind-tester.ts';

const target = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'd' };
const spec = { scaleTargetRef: target, maxReplicas: 3 };
const autoscaler = new KindTester(horizontalPodAutoscalers, { spec });
const old = new KindTester(horizontalPodAutoscalersV1, { spec });

describe('horizontal pod autoscalers', () => {
  it.each<[Change, ...string[]]>([
    [{}],
    [
      { 'spec.minReplicas': 4 },
      'spec.maxReplicas: Invalid value: 3: must be greater than or equal to `minReplicas`',
    ],
    [
      { 'spec.minReplicas': 0 },
      'spec.minReplicas: Invalid value: 0: must be greater than or equal to 1',
      'spec.metrics: Forbidden: must specify at least one Object or External metric to support scaling to zero replicas',
    ],
    [
      { 'spec.scaleTargetRef': { apiVersion: 'a/b/c', kind: 'x/y' } },
      'spec.scaleTargetRef.kind: Invalid value: "x/y": may not contain \'/\'',
      'spec.scaleTargetRef.name: Required value',
      'spec.scaleTargetRef.apiVersion: Invalid value: "a/b/c": unexpected GroupVersion string: a/b/c',
    ],
    [{ 'spec.scaleTargetRef': { apiVersion: 'v1', kind: 'ReplicationController', name: 'r' } }],
    [
      { 'spec.metrics': [{ type: 'Pods', object: { target: { type: 'Value', value: '0' } } }] },
      'spec.metrics[0].object.describedObject.kind: Required value',
      'spec.metrics[0].object.describedObject.name: Required value',
      'spec.metrics[0].object.metric.name: Required value: must specify a metric name',
      'spec.metrics[0].object.target.value: Invalid value: "0": must be positive',
      'spec.metrics[0].pods: Required value: must populate information for the given metric source',
    ],
    [
      {
        'spec.behavior': {
          scaleUp: { stabilizationWindowSeconds: 4000, selectPolicy: 'Most' },
          scaleDown: { policies: [{ type: 'Pods', value: 0, periodSeconds: 1801 }] },
        },
      },
      'spec.behavior.scaleUp.stabilizationWindowSeconds: Invalid value: 4000: must be less than or equal to 3600',
      'spec.behavior.scaleUp.selectPolicy: Unsupported value: "Most": supported values: "Disabled", "Max", "Min"',
      'spec.behavior.scaleDown.policies[0].value: Invalid value: 0: must be greater than zero',
      'spec.behavior.scaleDown.policies[0].periodSeconds: Invalid value: 1801: must be less than or equal to 1800',
    ],
  ])('validates create: %j', (change, ...expected) => {
    expect(autoscaler.createErrors(change)).toEqual(expected);
  });

  it('accept an update that leaves an invalid target unchanged', () => {
    const change = { 'spec.maxReplicas': 5 };
    expect(autoscaler.updateErrors(change, { 'spec.scaleTargetRef.apiVersion': '' })).toEqual([]);
  });

  const metrics = [
    { type: 'Resource', resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 50 } } },
    {
      type: 'Pods',
      pods: { metric: { name: 'rps' }, target: { type: 'AverageValue', averageValue: '100' } },
    },
    {
      type: 'External',
      external: {
        metric: { name: 'queue', selector: { matchLabels: { a: 'b' } } },
        target: { type: 'Value', value: '30' },
      },
    },
    {
      type: 'Object',
      object: {
        describedObject: { kind: 'Ingress', name: 'i' },
        target: { type: 'AverageValue', averageValue: '2' },
        metric: { name: 'hits' },
      },
    },
  ];

  it('list at most two metrics in the table', () => {
    const currentMetrics = [
      { type: 'Resource', resource: { name: 'cpu', current: { averageValue: '5m', averageUtilization: 7 } } },
    ];
    const shown = { 'spec.metrics': metrics, 'status.currentMetrics': currentMetrics };
    expect(autoscaler.cells(shown).slice(1, 4)).toEqual([
      'Deployment/d',
      'cpu: 7%/50%, <unknown>/100 + 2 more...',
      '1',
    ]);
    expect(old.cells({}).slice(1, 3)).toEqual(['Deployment/d', 'cpu: <unknown>/80%']);
  });

  it('round-trip between v1 and v2', () => {
    const { toStored, fromStored } = horizontalPodAutoscalersV1.storedAs!;
    const created = autoscaler.make({
      'metadata.annotations': { a: 'b' },
      'spec.metrics': metrics,
      'spec.behavior': { scaleDown: { tolerance: '50m' } },
    });
    const state = {
      currentReplicas: 2,
      desiredReplicas: 2,
      currentMetrics: [
        {
          type: 'Resource',
          resource: { name: 'cpu', current: { averageValue: '5m', averageUtilization: 7 } },
        },
      ],
      conditions: [{ type: 'AbleToScale', status: 'True', lastTransitionTime: '2026-01-01T00:00:00Z' }],
    };
    const stored = { ...created, status: state } as unknown as ApiObject;
    const shown = fromStored(stored);
    expect(shown).toMatchObject({
      apiVersion: 'autoscaling/v1',
      spec: { scaleTargetRef: target, minReplicas: 1, maxReplicas: 3, targetCPUUtilizationPercentage: 50 },
      status: { currentReplicas: 2, desiredReplicas: 2, currentCPUUtilizationPercentage: 7 },
    });
    const others = (object: ApiObject): unknown => ({
      ...object,
      spec: {
        ...(object as unknown as { spec: object }).spec,
        // The CPU metric comes last because v1 stores it in a separate field.
        metrics: [...metrics.slice(1), metrics[0]],
      },
    });
    expect(toStored(shown)).toEqual(others(stored));
    expect(fromStored(toStored(shown))).toEqual(shown);
  });

  it('in v1 get the default metric and ignore malformed annotations', () => {
    const created = old.make({
      'metadata.annotations': {
        'autoscaling.alpha.kubernetes.io/metrics': '[{"type":1}]',
        'autoscaling.alpha.kubernetes.io/behavior': '{',
      },
    });
    expect(created).toMatchObject({
      apiVersion: 'autoscaling/v1',
      kind: 'HorizontalPodAutoscaler',
      metadata: { name: 'x' },
      spec: { scaleTargetRef: target, minReplicas: 1, maxReplicas: 3, targetCPUUtilizationPercentage: 80 },
      status: { currentReplicas: 0, desiredReplicas: 0 },
    });
    expect(created.metadata).not.toHaveProperty('annotations');
    expect(old.createErrors({ 'spec.targetCPUUtilizationPercentage': 0 })).toEqual([
      'spec.metrics[0].resource.target.averageUtilization: Invalid value: 0: must be greater than 0',
    ]);
  });
});

const budget = new KindTester(podDisruptionBudgets, {
  spec: { minAvailable: 1, selector: { matchLabels: { a: 'b' } } },
});

describe('pod disruption budgets', () => {
  it.each<[Change, ...string[]]>([
    [{ 'spec.minAvailable': '50%' }],
    [
      { 'spec.maxUnavailable': '101%' },
      'spec: Invalid value: {"MinAvailable":1,"Selector":{"matchLabels":{"a":"b"}},"MaxUnavailable":"101%","UnhealthyPodEvictionPolicy":null}: minAvailable and maxUnavailable cannot be both set',
      'spec.maxUnavailable: Invalid value: "101%": must not be greater than 100%',
    ],
    [
      { 'spec.unhealthyPodEvictionPolicy': 'X' },
      'spec.unhealthyPodEvictionPolicy: Unsupported value: "X": supported values: "AlwaysAllow", "IfHealthyBudget"',
    ],
  ])('validates create: %j', (change, ...expected) => {
    expect(budget.createErrors(change)).toEqual(expected);
  });

  it('validate their status and its conditions', () => {
    expect(
      budget.statusErrors({
        'status.disruptionsAllowed': -1,
        'status.conditions': [{ type: 'A', status: 'Yes', reason: '-', lastTransitionTime: null }],
      }),
    ).toEqual([
      'status.conditions[0].status: Unsupported value: "Yes": supported values: "False", "True", "Unknown"',
      'status.conditions[0].lastTransitionTime: Required value',
      expect.stringMatching(/^status.conditions\[0].reason: Invalid value: "-": a condition reason must/),
      'status.disruptionsAllowed: Invalid value: -1: must be greater than or equal to 0',
    ]);
  });
});
