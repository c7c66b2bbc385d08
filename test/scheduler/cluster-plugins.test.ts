import { describe, expect, it } from 'vitest';

import type { Node } from '../../src/api/types/node.ts';
import type { Affinity, Pod, TopologySpreadConstraint } from '../../src/api/types/pod.ts';
import { SchedulerCache } from '../../src/scheduler/state/cache.ts';
import type { Plugin } from '../../src/scheduler/framework.ts';
import { plugins } from '../../src/scheduler/plugins/registry.ts';
import { PodViews } from '../../src/scheduler/state/pod-view.ts';
import { normalizedScores } from './naive.ts';
import { node, pod, type PodOptions } from './objects.ts';
import type { NodeSnapshot } from '../../src/scheduler/state/node-snapshot.ts';

/** Tests the cluster-wide plugins on cases that can be computed by hand: three zones with one node each. */

const zone = 'topology.kubernetes.io/zone';
const zones = ['a', 'b', 'c'].map((name) =>
  node(name, { labels: { [zone]: name, 'kubernetes.io/hostname': name } }),
);

function app(name: string, value: string, options: PodOptions = {}): Pod {
  const base = pod(name, options);
  return { ...base, metadata: { ...base.metadata, labels: { app: value } } };
}

const views = new PodViews();

/** Returns a cache with the nodes, and with each pod of `placed` assumed on its node. */
function cluster(nodes: readonly Node[], placed: readonly (readonly [Pod, string])[]): SchedulerCache {
  const cache = new SchedulerCache();
  for (const each of nodes) cache.setNode(each);
  for (const [each, name] of placed) cache.assume(views.of(each), name);
  return cache;
}

function scores(plugin: Plugin, incoming: Pod, snapshot: NodeSnapshot): number[] {
  return normalizedScores(plugin, views.of(incoming), snapshot.nodes, snapshot);
}

function reasons(plugin: Plugin, incoming: Pod, snapshot: NodeSnapshot): (string | undefined)[] {
  const filter = plugin.preFilter?.(views.of(incoming), snapshot);
  return snapshot.nodes.map((each) => filter?.filter?.(each)?.reasons[0]);
}

const twoAndOne = cluster(zones, [
  [app('p', 'web'), 'a'],
  [app('q', 'web'), 'a'],
  [app('r', 'web'), 'b'],
]).snapshot();

describe('PodTopologySpread', () => {
  const plugin = plugins.PodTopologySpread.make();
  const uneven = "node(s) didn't match pod topology spread constraints";
  const incoming = (constraint: Partial<TopologySpreadConstraint>, value = 'web'): Pod =>
    app('asking', value, {
      topologySpreadConstraints: [
        {
          maxSkew: 1,
          topologyKey: zone,
          whenUnsatisfiable: 'DoNotSchedule',
          labelSelector: { matchLabels: { app: 'web' } },
          ...constraint,
        },
      ],
    });

  it('rejects domains that would exceed the least populated one by more than maxSkew', () => {
    expect(reasons(plugin, incoming({}), twoAndOne)).toEqual([uneven, uneven, undefined]);
    expect(reasons(plugin, incoming({ maxSkew: 2 }), twoAndOne)).toEqual([uneven, undefined, undefined]);
    expect(reasons(plugin, incoming({ maxSkew: 3 }), twoAndOne)).toEqual([undefined, undefined, undefined]);
    // A pod that does not match the selector adds nothing to the count.
    expect(reasons(plugin, incoming({}, 'db'), twoAndOne)).toEqual([uneven, undefined, undefined]);
    const unlabelled = `${uneven} (missing required label)`;
    expect(reasons(plugin, incoming({ topologyKey: 'rack' }), twoAndOne)).toEqual([
      unlabelled,
      unlabelled,
      unlabelled,
    ]);
  });

  it('counts missing domains as empty under minDomains', () => {
    const even = cluster(
      zones,
      zones.map(({ metadata: { name } }) => [app(name, 'web'), name]),
    ).snapshot();
    expect(reasons(plugin, incoming({}), even)).toEqual([undefined, undefined, undefined]);
    expect(reasons(plugin, incoming({ minDomains: 4 }), even)).toEqual([uneven, uneven, uneven]);
  });

  it('prefers domains with fewer pods', () => {
    // Three domains weigh ln 5 = 1.61, so 2, 1 and 0 pods score 3, 2 and 0, normalized as 100 · (3 - score) /
    // 3.
    const soft = incoming({ whenUnsatisfiable: 'ScheduleAnyway' });
    expect(scores(plugin, soft, twoAndOne)).toEqual([0, 33, 100]);
  });

  it('spreads the pods of a Service over hosts and zones by default', () => {
    const cache = cluster(zones, [
      [app('p', 'web'), 'a'],
      [app('q', 'web'), 'a'],
      [app('r', 'web'), 'b'],
    ]);
    expect(scores(plugin, app('s', 'web'), cache.snapshot())).toEqual([0, 0, 0]);
    cache.setObject('services', 'default/web', { app: 'web' });
    // Both weigh ln 5 and add 2 and 4. So 12.4, 9.2 and 6 round to 12, 9 and 6, which are subtracted from 12
    // + 6.
    expect(scores(plugin, app('s', 'web'), cache.snapshot())).toEqual([50, 75, 100]);
    cache.setObject('services', 'default/web', undefined);
    expect(scores(plugin, app('s', 'web'), cache.snapshot())).toEqual([0, 0, 0]);
  });
});

describe('InterPodAffinity', () => {
  const plugin = plugins.InterPodAffinity.make();
  const web = { topologyKey: zone, labelSelector: { matchLabels: { app: 'web' } } };
  const required = (kind: keyof Affinity, value: string): Pod =>
    app('asking', value, {
      affinity: { [kind]: { requiredDuringSchedulingIgnoredDuringExecution: [web] } },
    });
  const affinityMismatch = "node(s) didn't match pod affinity rules";
  const antiAffinityMismatch = "node(s) didn't match pod anti-affinity rules";

  it('enforces required affinity and anti-affinity', () => {
    expect(reasons(plugin, required('podAffinity', 'db'), twoAndOne)).toEqual([
      undefined,
      undefined,
      affinityMismatch,
    ]);
    expect(reasons(plugin, required('podAntiAffinity', 'db'), twoAndOne)).toEqual([
      antiAffinityMismatch,
      antiAffinityMismatch,
      undefined,
    ]);
  });

  it('lets only the first pod of a self-affine group start anywhere', () => {
    const empty = cluster(zones, []).snapshot();
    expect(reasons(plugin, required('podAffinity', 'web'), empty)).toEqual([undefined, undefined, undefined]);
    expect(reasons(plugin, required('podAffinity', 'db'), empty)).toEqual([
      affinityMismatch,
      affinityMismatch,
      affinityMismatch,
    ]);
  });

  it('respects the anti-affinity of existing pods', () => {
    const snapshot = cluster(zones, [[required('podAntiAffinity', 'db'), 'b']]).snapshot();
    const existingMismatch = "node(s) didn't satisfy existing pods anti-affinity rules";
    expect(reasons(plugin, app('p', 'web'), snapshot)).toEqual([undefined, existingMismatch, undefined]);
    expect(reasons(plugin, app('p', 'db'), snapshot)).toEqual([undefined, undefined, undefined]);
  });

  it('simulates pod moves without changing the snapshot', () => {
    const cache = cluster(zones, [[app('p', 'web'), 'a']]);
    const snapshot = cache.snapshot();
    const incoming = views.of(required('podAntiAffinity', 'db'));
    const filter = plugin.preFilter!(incoming, snapshot)!;
    const [a] = snapshot.nodes;
    filter.podMoved!(views.of(app('p', 'web')), a!, -1);
    expect(filter.filter!(a!)).toBeUndefined();
    expect(plugin.preFilter!(incoming, snapshot)!.filter!(a!)?.reasons).toEqual([antiAffinityMismatch]);
  });

  it('sums the preferences of the pod and of existing pods', () => {
    const preferring = (kind: keyof Affinity, weight: number, value: string): Pod =>
      app(`${kind} ${weight}`, value, {
        affinity: {
          [kind]: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight, podAffinityTerm: web }] },
        },
      });
    // The raw scores are 2 · 10, 10 and 0.
    expect(scores(plugin, preferring('podAffinity', 10, 'db'), twoAndOne)).toEqual([100, 50, 0]);
    expect(scores(plugin, preferring('podAntiAffinity', 10, 'db'), twoAndOne)).toEqual([0, 50, 100]);
    const snapshot = cluster(zones, [
      [preferring('podAffinity', 3, 'db'), 'a'],
      [required('podAffinity', 'db'), 'b'],
      [preferring('podAntiAffinity', 1, 'db'), 'c'],
    ]).snapshot();
    // The raw scores are 3, 1 and -1.
    expect(scores(plugin, app('p', 'web'), snapshot)).toEqual([100, 50, 0]);
    const ignoring = plugins.InterPodAffinity.make({ ignorePreferredTermsOfExistingPods: true });
    expect(scores(ignoring, app('p', 'web'), snapshot)).toEqual([0, 0, 0]);
  });
});

describe('ImageLocality', () => {
  it('prefers nodes with the images, weighted by how widely they are spread', () => {
    const mib = 1024 * 1024;
    const withImages = (name: string, ...images: [string, number][]): Node => {
      const base = node(name);
      const listed = images.map(([image, size]) => ({ names: [image], sizeBytes: size * mib }));
      return { ...base, status: { ...base.status, images: listed } };
    };
    const nodes = [
      withImages('a', ['web:latest', 1000]),
      withImages('b', ['web:latest', 1000], ['db:1', 500]),
      withImages('c', ['db:1', 40]),
      withImages('d'),
    ];
    const snapshot = cluster(nodes, []).snapshot();
    const plugin = plugins.ImageLocality.make();
    // Half of the nodes have it: 100 · (500 - 23) / (1000 - 23) = 48.8.
    expect(scores(plugin, pod('p'), snapshot)).toEqual([48, 48, 0, 0]);
    const { spec, ...rest } = pod('p');
    const two = { ...rest, spec: { ...spec, initContainers: [{ name: 'init', image: 'db:1' }] } };
    // 500 and 250 of 2000: 100 · 727 / 1977; 40 / 2 is below 23.
    expect(scores(plugin, two, snapshot)).toEqual([24, 36, 0, 0]);
  });
});

describe('plugin arguments', () => {
  it.each([
    [
      'InterPodAffinity',
      { hardPodAffinityWeight: 101 },
      'hardPodAffinityWeight',
      'not in valid range [0-100]',
    ],
    ['InterPodAffinity', { hardPodAffinityWeigth: 1 }, 'hardPodAffinityWeigth', 'unknown field'],
    ['NodeName', { any: 1 }, 'any', 'unknown field'],
    [
      'NodeResourcesFit',
      { scoringStrategy: { resources: [{ name: 'cpu', weight: 0 }] } },
      'scoringStrategy.resources[0].weight',
      'not in valid range [1-100]',
    ],
    [
      'NodeResourcesFit',
      { scoringStrategy: { type: 'Best' } },
      'scoringStrategy.type',
      'must be one of LeastAllocated, MostAllocated, RequestedToCapacityRatio',
    ],
    [
      'PodTopologySpread',
      { defaultConstraints: [{ maxSkew: 1, topologyKey: 7 }] },
      'defaultConstraints[0].topologyKey',
      'has the wrong type',
    ],
  ] as const)('%s rejects %j', (name, args, field, message) => {
    expect(() => plugins[name].configure(args)).toThrow(expect.objectContaining({ field, message }));
  });

  it('are accepted in their configuration form', () => {
    const affinity = {
      requiredDuringSchedulingIgnoredDuringExecution: {
        nodeSelectorTerms: [{ matchExpressions: [{ key: zone, operator: 'In', values: ['b'] }] }],
      },
    };
    const plugin = plugins.NodeAffinity.configure({ addedAffinity: affinity });
    const { nodes } = twoAndOne;
    expect(nodes.map((each) => plugin.filter!(views.of(pod('p')).shape, each)?.reasons)).toEqual([
      ["node(s) didn't match scheduler-enforced node affinity"],
      undefined,
      ["node(s) didn't match scheduler-enforced node affinity"],
    ]);
  });
});
