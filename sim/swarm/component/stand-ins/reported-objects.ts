import { formatTime } from '../../../../src/api/formats/time.ts';
import { suspectConditionType } from '../../../../src/api/nodes/node-state.ts';
import { suspectEndpointsAnnotation } from '../../../../src/api/services/suspect-addresses.ts';
import { endpointSlices, nodes, pods } from '../../../../src/client/resources.ts';
import { worldStartMillis } from '../../../engine/core/clock.ts';
import { populate, type Operation, type Population } from '../objects/population.ts';
import type { Vocabulary } from '../objects/vocabulary.ts';
import type { Plan } from '../plan.ts';

/** Populates pods that have any status, for controllers that only read them. */
export function populateReportedPods(plan: Plan, population: Partial<Population>, spec = () => ({})) {
  const { random } = plan;
  const base = (_name: string, at: number) => {
    const [host, startTime] = [
      1 + random.integer(250),
      formatTime(worldStartMillis + at - random.pick([0, 400_000])),
    ];
    const podIPs = [{ ip: `10.42.0.${host}` }, { ip: `fd00::${host}` }].slice(
      0,
      random.pick([0, 1, 1, 1, 2, 2]),
    );
    const lastTransitionTime = random.pick([startTime, formatTime(worldStartMillis + at)]);
    const conditions = [
      { type: 'Ready', status: random.pick(['True', 'True', 'False']), lastTransitionTime },
    ];
    const phase = random.chance(0.8) ? 'Running' : random.pick(['Pending', 'Succeeded', 'Failed']);
    return {
      metadata: { labels: { app: random.pick(['web', 'web', 'web', 'db']) } },
      spec: { nodeName: random.pick(['node-1', 'node-2']), ...spec() },
      status: { phase, startTime, conditions, podIP: podIPs[0]?.ip ?? null, podIPs },
    };
  };
  const edits = ['metadata', 'status', 'status.conditions'];
  return populate(plan, { ref: pods, names: ['p', 'q', 'r'], base, edits, ...population });
}

/** Populates the nodes of those pods. */
export function populateReportedNodes(
  plan: Plan,
  values: Vocabulary = {},
  externalIps: readonly string[] = [],
): Operation[] {
  const condition = (type: string, share: number) => ({
    type,
    status: plan.random.chance(share) ? 'True' : 'False',
  });
  const base = (name: string) => ({
    metadata: { labels: { 'topology.kubernetes.io/zone': plan.random.pick(['a', 'b']) } },
    status: {
      allocatable: { cpu: '1' },
      addresses: [
        { type: 'InternalIP', address: `192.0.2.${name.at(-1)}` },
        ...externalIps.map((address) => ({ type: 'ExternalIP', address })),
      ],
      conditions: [condition('Ready', 0.8), condition(suspectConditionType, 0.2)],
    },
  });
  const [focus, edits] = [
    ['metadata.labels', 'status.addresses'],
    ['metadata', 'status.conditions'],
  ];
  return populate(plan, {
    ref: nodes,
    names: ['node-1', 'node-2'],
    base,
    focus,
    values,
    edits,
    isStable: true,
  });
}

/** Populates slices of the Services `a` and `b`, with endpoints on those nodes. */
export function populateSlices(plan: Plan, addresses: readonly string[], node = 'node-1'): Operation[] {
  const { random } = plan;
  const isHinted = random.chance(0.3);
  const base = () => ({
    metadata: { labels: { 'kubernetes.io/service-name': random.pick(['a', 'a', 'b']) } },
    ports: [{ name: 'http', port: 80 }],
    endpoints: addresses.slice(random.integer(addresses.length)).map((ip) => ({
      addresses: [ip],
      nodeName: random.pick([node, 'node-2']),
      ...(isHinted && { hints: { forZones: [{ name: random.pick(['a', 'b']) }] } }),
      conditions: { ready: random.chance(0.6), serving: random.chance(0.5), terminating: random.chance(0.5) },
    })),
  });
  const values = { addresses, annotations: addresses.map((ip) => ({ [suspectEndpointsAnnotation]: ip })) };
  return populate(plan, {
    ref: endpointSlices,
    names: ['a', 'b'],
    base,
    values,
    edits: ['endpoints', 'endpoints', 'metadata'],
    isStable: random.chance(0.6),
  });
}
