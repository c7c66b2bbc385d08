import { describe, expect, it } from 'vitest';

import { ValidPlacement } from '../../../sim/checks/checkers/cluster/valid-placement.ts';
import { NoOvercommit } from '../../../sim/checks/checkers/no-overcommit.ts';
import type { Pod, PodSpec } from '../../../src/api/types/pod.ts';
import { firstViolation, type Fact } from './checker-facts.ts';
import { caughtUp, hostname, nodeOf, objectOf, podOf, stored } from './cluster-facts.ts';

let now = 0;
const synced = (): (Fact | number)[] => [
  ...['pods', 'nodes'].map((resource) => caughtUp(`s kube-scheduler ${resource}`)),
  ++now,
];
const sent = ({ metadata }: Pod, node: string): Fact => ({
  type: 'binding-sent',
  host: 's',
  podUid: metadata.uid,
  node,
});
const bound = (pod: Pod, nodeName: string): Fact =>
  stored({ ...pod, spec: { ...pod.spec, nodeName } } as Pod, 'MODIFIED');
const scheduled = (pod: Pod, node: string): Fact[] => [stored(pod), sent(pod, node), bound(pod, node)];
const twoNodes = (): (Fact | number)[] => [stored(nodeOf('a')), stored(nodeOf('b')), ...synced()];
const web = { topologyKey: hostname, labelSelector: { matchLabels: { app: 'web' } } };
const required = { requiredDuringSchedulingIgnoredDuringExecution: [web] };

describe('valid-placement', () => {
  const check = (...facts: (Fact | number)[]): string | undefined =>
    firstViolation(new ValidPlacement(), facts);
  const taints = [{ key: 'k', effect: 'NoSchedule' as const }];
  const onGpu = {
    nodeSelectorTerms: [{ matchExpressions: [{ key: 'gpus', operator: 'Gt' as const, values: ['1'] }] }],
  };

  it.each([
    ['lacks the label gpus=2', nodeOf('a'), { nodeSelector: { gpus: '2' } }],
    [
      'required node affinity',
      nodeOf('a', {}, { gpus: '1' }),
      { affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: onGpu } } },
    ],
    ['the taint k:NoSchedule', nodeOf('a', { taints }), { tolerations: [{ key: 'k', value: 'other' }] }],
    ['is cordoned', nodeOf('a', { unschedulable: true }), {}],
  ])('reports a node that %s', (problem, node, spec) => {
    expect(check(stored(node), ...synced(), ...scheduled(podOf('p', spec), 'a'))).toContain(problem);
    expect(
      check(stored(nodeOf('a', {}, { gpus: '2' })), ...synced(), ...scheduled(podOf('p', spec), 'a')),
    ).toBeUndefined();
  });

  it('accepts a taint until the scheduler has received it', () => {
    const tainted = (): (Fact | number)[] => [...twoNodes(), stored(nodeOf('a', { taints }), 'MODIFIED')];
    expect(check(...tainted(), ...scheduled(podOf('p'), 'a'))).toBeUndefined();
    expect(check(...tainted(), ...synced(), ...scheduled(podOf('p'), 'a'))).toBe(
      'default/p was bound to a, but it does not tolerate the taint k:NoSchedule',
    );
  });

  const withPort = {
    containers: [{ name: 'main', image: 'web', ports: [{ containerPort: 80, hostPort: 80 }] }],
  };
  const spread = {
    topologySpreadConstraints: [{ ...web, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' as const }],
  };

  it.each<[string, Partial<PodSpec>, Partial<PodSpec>]>([
    ['already uses host port 80/TCP', withPort, withPort],
    ['anti-affinity', {}, { affinity: { podAntiAffinity: required } }],
    ['anti-affinity', { affinity: { podAntiAffinity: required } }, {}],
    ['exceeds maxSkew 1', spread, spread],
  ])('reports a conflict with an assumed pod: %s', (problem, first, second) => {
    const on = (node: string) =>
      check(...twoNodes(), ...scheduled(podOf('p', first), 'a'), ...scheduled(podOf('q', second), node));
    expect(on('a')).toContain(problem);
    expect(on('b')).toBeUndefined();
  });

  it('lets only the first pod of a group ignore its affinity', () => {
    const spec = { affinity: { podAffinity: required } };
    const on = (node: string) =>
      check(...twoNodes(), ...scheduled(podOf('p', spec), 'a'), ...scheduled(podOf('q', spec), node));
    expect(on('a')).toBeUndefined();
    expect(on('b')).toContain('matches its required pod affinity');
  });

  it('counts a deleted pod for spread until the scheduler has received its deletion', () => {
    const other = podOf('o', { nodeName: 'b' });
    const deleted = () => [
      stored(other),
      stored(podOf('p', { nodeName: 'a' })),
      ...twoNodes(),
      stored(other, 'DELETED'),
    ];
    expect(check(...deleted(), ...scheduled(podOf('q', spread), 'a'))).toBeUndefined();
    expect(check(...deleted(), ...synced(), ...scheduled(podOf('q', spread), 'a'))).toContain('maxSkew');
  });

  it('counts an assumed pod with its old labels until the scheduler has received its binding', () => {
    const relabelled = podOf('o', {}, { labels: { app: 'other' } });
    const assumed = () => [
      stored(podOf('p', { nodeName: 'a' })),
      ...twoNodes(),
      stored(podOf('o')),
      stored(relabelled, 'MODIFIED'),
      sent(relabelled, 'b'),
      ...synced(),
      bound(relabelled, 'b'),
    ];
    expect(check(...assumed(), ...scheduled(podOf('q', spread), 'a'))).toBeUndefined();
    expect(check(...assumed(), ...synced(), ...scheduled(podOf('q', spread), 'a'))).toContain('maxSkew');
  });

  it('lets a queue policy bind the pods of a spread job in any order', () => {
    const gang = ['p', 'q', 'r'].map((name) => podOf(name, spread));
    const on = (...names: string[]) =>
      firstViolation(new ValidPlacement(true), [
        ...twoNodes(),
        ...gang.map((pod) => stored(pod)),
        ...gang.flatMap((pod, i) => [sent(pod, names[i]), bound(pod, names[i])]),
      ]);
    expect(on('a', 'a', 'b')).toBeUndefined();
  });

  it('reports a volume that the node cannot reach', () => {
    const volume = { ...nodeOf('v'), kind: 'PersistentVolume', spec: { nodeAffinity: { required: onGpu } } };
    const claim = objectOf('v1', 'PersistentVolumeClaim', 'c', { spec: { volumeName: 'v' } });
    const pod = podOf('p', { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'c' } }] });
    expect(check(...twoNodes(), stored(volume), stored(claim), ...scheduled(pod, 'a'))).toContain(
      'its volume v',
    );
  });
});

describe('no-overcommit', () => {
  const check = (...facts: Fact[]): string | undefined =>
    firstViolation(new NoOvercommit(), [stored(nodeOf('a')), ...facts]);
  const needs = (cpu: string) => ({ name: 'c', image: 'i', resources: { requests: { cpu } } });
  const big = (name: string): Pod => podOf(name, { containers: [needs('1500m')] });

  it.each<[string, Partial<PodSpec>]>([
    ['3', { containers: [needs('1')], initContainers: [needs('3')] }],
    ['2.5', { containers: [needs('1')], initContainers: [{ ...needs('1500m'), restartPolicy: 'Always' }] }],
    [
      '2.2',
      {
        containers: [needs('1')],
        initContainers: [{ ...needs('200m'), restartPolicy: 'Always' }, needs('2')],
      },
    ],
    ['2.1', { containers: [needs('2')], overhead: { cpu: '100m' } }],
    ['4', { containers: [needs('1')], resources: { requests: { cpu: '4' } } }],
  ])('computes effective requests of %s', (total, spec) => {
    expect(check(...scheduled(podOf('p', spec), 'a'))).toContain(`request ${total} of cpu`);
  });

  it('counts a binding in flight, but not one that the scheduler saw fail', () => {
    const p = big('p');
    const failed: Fact = { type: 'binding-failed', podUid: 'p' };
    expect(check(stored(p), sent(p, 'a'), ...scheduled(big('q'), 'a'))).toContain('request 3 of cpu');
    expect(
      check(stored(p), sent(p, 'a'), failed, bound(p, 'a'), ...scheduled(big('q'), 'a')),
    ).toBeUndefined();
  });

  it('accepts a resize that the scheduler has not received, and pods that bypass it', () => {
    const small = scheduled(podOf('p', { containers: [needs('100m')] }), 'a');
    expect(check(...small, bound(big('p'), 'a'), ...scheduled(big('q'), 'a'))).toBeUndefined();
    expect(check(stored(podOf('p', { containers: [needs('9')], nodeName: 'a' })))).toBeUndefined();
  });
});
