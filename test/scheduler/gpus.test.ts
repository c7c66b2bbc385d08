import { describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { SchedulingCycle } from '../../src/scheduler/cycle/cycle.ts';
import { fgd } from '../../src/scheduler/policies/fgd.ts';
import { policies } from '../../src/scheduler/policies/registry.ts';
import { SchedulerCache } from '../../src/scheduler/state/cache.ts';
import { tightestDevices, type GpuRequest } from '../../src/scheduler/state/gpus.ts';
import { gpuShare } from '../../src/scheduler/plugins/gpu-share.ts';
import { PodViews, type PodView } from '../../src/scheduler/state/pod-view.ts';
import { node, nodeInfo, pod, view } from './objects.ts';

const gpuRequest = (count: number, milli: number, ...models: string[]): GpuRequest => ({
  count,
  milli,
  models,
});

function annotated(annotations: Readonly<Record<string, string>>): PodView {
  const plain = pod('p');
  return new PodViews().of({ ...plain, metadata: { ...plain.metadata, annotations } });
}

describe('a GPU request', () => {
  it.each([
    [{}, undefined],
    [{ 'alibabacloud.com/gpu-milli': '300' }, gpuRequest(1, 300)],
    [{ 'alibabacloud.com/gpu-count': '2' }, gpuRequest(2, 1000)],
    [
      { 'alibabacloud.com/gpu-count': '1', 'alibabacloud.com/gpu-card-model': 'T4|V100M16' },
      gpuRequest(1, 1000, 'T4', 'V100M16'),
    ],
    [{ 'alibabacloud.com/gpu-count': '0', 'alibabacloud.com/gpu-milli': '0' }, undefined],
    [{ 'alibabacloud.com/gpu-milli': '1001' }, undefined],
    [{ 'alibabacloud.com/gpu-count': 'two' }, undefined],
  ])('is read from %o', (annotations, expected) => {
    expect(annotated(annotations).shape.gpu).toEqual(expected);
  });
});

describe('the GPUs of a node', () => {
  const gpus = { count: 3, model: 'T4' };
  const left = (cache: SchedulerCache) => must(cache.snapshot().node('a')).gpus.milliLeft;

  it('are reduced by pods, and restored when the pods leave', () => {
    const cache = new SchedulerCache();
    cache.setNode(node('a', { gpus }));
    cache.assume(view('p', { gpu: gpuRequest(1, 300) }), 'a', [1]);
    cache.assume(view('q', { gpu: gpuRequest(2, 1000) }), 'a', [0, 2]);
    expect(left(cache)).toEqual([0, 700, 0]);
    cache.remove('uid-of-q');
    expect(left(cache)).toEqual([1000, 700, 1000]);
  });

  it('follow the assignments in the API, even if the node appears later or changes', () => {
    const cache = new SchedulerCache();
    const bound = annotated({ 'alibabacloud.com/gpu-milli': '300', 'alibabacloud.com/gpu-index': '2' });
    cache.confirm({ ...bound, nodeName: 'a' });
    cache.setNode(node('a', { gpus: { ...gpus, count: 2 } }));
    expect(left(cache)).toEqual([1000, 1000]);
    cache.setNode(node('a', { gpus }));
    expect(left(cache)).toEqual([1000, 1000, 700]);
  });

  it('are filtered with a reason', () => {
    const half = view('half', { gpu: gpuRequest(1, 500) });
    const info = nodeInfo('a', { gpus: { count: 2, model: 'T4' } });
    info.addPod(half, [0]);
    const verdict = (gpu: GpuRequest) => gpuShare.filter!(view('p', { gpu }).shape, info);
    expect(verdict(gpuRequest(2, 500, 'V100', 'T4'))).toBeUndefined();
    expect(verdict(gpuRequest(2, 501))).toEqual({ reasons: ['Insufficient GPUs'], unresolvable: false });
    expect(verdict(gpuRequest(3, 100))).toEqual({ reasons: ['Insufficient GPUs'], unresolvable: true });
    expect(verdict(gpuRequest(1, 100, 'V100'))).toMatchObject({ unresolvable: true });
  });

  it('are assigned by tightest fit', () => {
    const milliLeft = [1000, 400, 300, 400];
    expect(tightestDevices(gpuRequest(1, 350), { model: '', milliLeft })).toEqual([1]);
    expect(tightestDevices(gpuRequest(3, 400), { model: '', milliLeft })).toEqual([1, 3, 0]);
  });
});

describe('nvidia.com/gpu', () => {
  const whole = (name: string, count = 1) => view(name, { requests: { 'nvidia.com/gpu': `${count}` } });
  const shared = (name: string, ...models: string[]) => view(name, { gpu: gpuRequest(1, 600, ...models) });

  /** Returns a function that schedules a pod on two nodes with four GPUs each, of which g2 has one in use. */
  function cluster(policy: string, nodeNames = ['g1', 'g2']): (pod: PodView) => string {
    const cache = new SchedulerCache();
    for (const name of nodeNames) {
      const labels = { 'nvidia.com/gpu.product': name === 'g1' ? 'T4' : 'A100' };
      cache.setNode(node(name, { labels, allocatable: { 'nvidia.com/gpu': '4' } }));
    }
    cache.confirm({ ...whole('first'), nodeName: 'g2' });
    const cycle = new SchedulingCycle(must(policies.find(({ name }) => name === policy)), () => 0);
    return (pending) => {
      const decision = cycle.decide(pending, cache.snapshot());
      if (decision.type !== 'scheduled') return 'waits';
      cache.assume(pending, decision.node, decision.devices);
      return [decision.node, ...decision.devices].join(' ');
    };
  }

  it.each(['gpu-packing', 'best-fit', 'dot-product', 'gpu-clustering'])(
    'is packed by %s, which leaves the devices to the device plugin',
    (policy) => {
      const placed = ['a', 'b', 'c', 'd'].map((name) => whole(name)).map(cluster(policy));
      expect(placed).toEqual(['g2', 'g2', 'g2', 'g1']);
    },
  );

  it('is scored by fgd like the same request in annotations', () => {
    const { plugin } = must(fgd.plugins.find(({ weight }) => weight > 0));
    const info = nodeInfo('a', { allocatable: { cpu: '96', 'nvidia.com/gpu': '8' } });
    const score = ({ shape }: PodView) => plugin.score!(shape, info);
    expect(score(whole('p', 4))).toBe(score(view('p', { gpu: gpuRequest(4, 1000) })));
    expect(score(whole('p', 4))).not.toBe(score(view('p')));
  });

  it('never shares a device with a pod that uses a fraction', () => {
    const pods = [shared('a'), whole('b', 3), whole('c'), shared('d'), shared('e'), whole('f')];
    expect(pods.map(cluster('first-fit', ['g2']))).toEqual(['g2 0', 'waits', 'g2', 'g2 1', 'waits', 'waits']);
  });

  it('has its model in the product label', () => {
    expect(cluster('first-fit')(shared('a', 'A100'))).toBe('g2 0');
  });
});
