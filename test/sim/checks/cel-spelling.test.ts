import { describe, expect, it } from 'vitest';

import { findMisspelling } from '../../../sim/checks/assertions/cel-spelling.ts';
import { ObservationBus } from '../../../sim/cluster/observations.ts';

const openAPIV3Schema = {
  type: 'object',
  properties: {
    spec: { type: 'object', properties: { size: { type: 'integer' } } },
    status: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  },
};

const bus = new ObservationBus(() => 0, []);
bus.emit({
  type: 'object-changed',
  change: 'ADDED',
  revision: 1,
  object: {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'widgets.example.com', uid: 'widgets' },
    spec: {
      group: 'example.com',
      names: { kind: 'Widget' },
      versions: [{ name: 'v1', storage: true, schema: { openAPIV3Schema } }],
    },
  },
});

describe('the spelling of a CEL assertion', () => {
  it.each([
    ['deployments.all(d, d.status.?NAME.orValue(0) == 0)', 'unavailableReplica', 'unavailableReplicas'],
    ["!has(object('Node', 'a').spec.NAME)", 'unscheduleable', 'unschedulable'],
    ["!('NAME' in objects('Job.batch')[0].status)", 'faild', 'failed'],
    ["pods.withLabels({'a': 'b'}).filter(p, true).map(p, p.status).all(s, !has(s.NAME))", 'reson', 'reason'],
    [
      "pods.all(i, p, p.status.?containerStatuses.orValue([]).all(c, !c.state[?'NAME'].hasValue()))",
      'wating',
      'waiting',
    ],
    ['pods.all(p, p.?status.optMap(s, has(s.NAME)).orValue(true))', 'podIp', 'podIP'],
    ["objects('Widget').all(w, w.spec.?NAME.orValue(0) < 3)", 'sise', 'size'],
    ["pods.all(p, p.status.phase != 'NAME')", 'Evicted', 'Failed'],
    ["!pods.exists(p, p.status.phase in ['NAME'])", 'pending', 'Pending'],
    ["!nodes.exists(n, n.hasCondition('NAME'))", 'MemoryPresure', 'MemoryPressure'],
  ])('is checked in %s', (expression, wrong, right) => {
    expect(findMisspelling(expression.replace('NAME', wrong), bus.state)).toMatch(
      new RegExp(`has no (field|value) ${wrong};.* ${right}`),
    );
    expect(findMisspelling(expression.replace('NAME', right), bus.state)).toBeUndefined();
  });

  it.each([
    "pods.all(p, p.metadata.labels.?tier.orValue('') != 'db')",
    "objects('Widget').all(w, !has(w.status.error))",
    "!nodes.exists(n, n.hasCondition('KernelDeadlock'))",
    '(pods + jobs + pods).all(o, !has(o.spec.suspend))',
    'deployments.all(pods, has(pods.spec.replicas))',
    'horizontalpodautoscalers.all(h, has(h.spec.metrics))',
  ])('is accepted in %s', (expression) => {
    expect(findMisspelling(expression, bus.state)).toBeUndefined();
  });
});
