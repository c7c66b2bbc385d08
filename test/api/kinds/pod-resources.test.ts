import { describe, expect, it } from 'vitest';

import { pods } from '../../../src/api/kinds/pods.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { KindTester } from './kind-tester.ts';

const whole = { cpu: '1', memory: '1Gi' };
const [a, b] = ['a', 'b'].map((name) => ({ name, image: 'i', resources: { limits: { ...whole } } }));
const pod = new KindTester(pods, { spec: { containers: [a, b] } });
const first = 'spec.containers.0.resources';

describe('the QoS class of a pod', () => {
  it.each([
    [{}, 'Guaranteed'],
    [{ [`${first}.requests.cpu`]: '0' }, 'Burstable'],
    [{ [first]: {} }, 'Burstable'],
    [{ 'spec.containers': [{ name: 'a', image: 'i' }] }, 'BestEffort'],
    [{ 'spec.containers': [{ name: 'a', image: 'i' }], 'spec.resources.limits': whole }, 'Guaranteed'],
    [{ 'spec.resources.limits': { cpu: '4', memory: '4Gi' } }, 'Burstable'],
  ])('with %j is %s', (change, qosClass) => {
    expect((pod.make(change) as Pod).status?.qosClass).toBe(qosClass);
  });
});

describe('pod-level resources', () => {
  it('default to the huge pages of the containers', () => {
    const object = pod.make({ 'spec.resources.limits.cpu': '2', [`${first}.limits.hugepages-2Mi`]: '4Mi' });
    expect((object as Pod).spec.resources).toEqual({
      limits: { cpu: '2', 'hugepages-2Mi': '4Mi' },
      requests: { cpu: '2', memory: '2Gi', 'hugepages-2Mi': '4Mi' },
    });
  });

  it('are forbidden for Windows pods', () => {
    expect(pod.createErrors({ 'spec.os.name': 'windows', 'spec.resources.limits.cpu': '2' })).toEqual([
      'spec.resources: Forbidden: may not be set for a windows pod',
    ]);
  });
});

const mirror = { 'metadata.annotations': { 'kubernetes.io/config.mirror': 'a' }, 'spec.nodeName': 'n' };

describe('the resize subresource', () => {
  const doubled = { [first]: { limits: { cpu: '2', memory: '2Gi' } } };

  it.each([
    [doubled, {}, []],
    [
      { 'spec.resources': { limits: { cpu: '3' } } },
      { 'spec.resources.limits.cpu': '2', 'status.qosClass': 'Burstable' },
      [],
    ],
    [
      { 'spec.resources': undefined },
      { 'spec.resources.limits': { cpu: '2', memory: '2Gi' } },
      ['spec.resources: Forbidden: pod-level resources cannot be removed'],
    ],
    [
      { [`${first}.requests.cpu`]: '500m' },
      {},
      ['spec: Invalid value: "Guaranteed": Pod QOS Class may not change as a result of resizing'],
    ],
    [
      { 'spec.containers': [a] },
      {},
      ['spec.containers: Forbidden: containers may not be added or removed on resize'],
    ],
    [
      { 'spec.containers.1.name': 'c' },
      {},
      ['spec.containers[1].name: Forbidden: containers may not be renamed or reordered on resize'],
    ],
    [
      { 'spec.containers.0.resizePolicy': [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' }] },
      {},
      ['spec: Forbidden: only cpu and memory resources are mutable'],
    ],
    [doubled, mirror, ['[]: Forbidden: static pods cannot be resized']],
    [doubled, { 'spec.os.name': 'windows' }, ['[]: Forbidden: windows pods cannot be resized']],
  ])('validates %j applied to %j', (change, before, errors) => {
    expect(pod.subresourceErrors('resize', change, before)).toEqual(errors);
  });
});

it('the ephemeralcontainers subresource rejects static pods', () => {
  const change = { 'spec.ephemeralContainers': [{ name: 'c', image: 'i' }] };
  expect(pod.subresourceErrors('ephemeralcontainers', change, mirror)).toEqual([
    '[]: Forbidden: static pods do not support ephemeral containers',
  ]);
});
