import { describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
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
