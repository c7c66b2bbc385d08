import { expect, it } from 'vitest';

import { defaultKubeletTiming } from '../../../src/kubelet/kubelet-options.ts';
import { PodStatusWriter } from '../../../src/kubelet/pod/status-writer.ts';
import { createFakePlatform } from '../../client/fake-platform.ts';

it.each([
  [500, ['Running 1', 'Failed 2']],
  [3000, ['Running 1', 'Running 2', 'Failed 2']],
])('a deleted pod that stops after %i ms gets the statuses %j', async (stopMillis, expected) => {
  const platform = createFakePlatform();
  const pod = { metadata: { name: 'web', uid: 'u' }, spec: { containers: [] } };
  const written = [];
  const client = {
    async patch(_name, { status }) {
      pod.status = { ...pod.status, ...status };
      written.push(`${pod.status.phase} ${status.observedGeneration}`);
      return pod;
    },
  };
  const writer = new PodStatusWriter(platform, client, defaultKubeletTiming, pod, () => false);
  const stop = new AbortController();
  const running = writer.run(stop.signal);
  writer.report({ phase: 'Running', observedGeneration: 1 }, false);
  await platform.clock.advance(1);
  writer.observe({ ...pod, metadata: { ...pod.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' } });
  writer.report({ phase: 'Running', observedGeneration: 2 }, false);
  await platform.clock.advance(stopMillis);
  writer.report({ phase: 'Failed', observedGeneration: 2 }, false);
  await platform.clock.advance(1);
  expect(written).toEqual(expected);
  stop.abort();
  await running;
});

it.each(['Ready', 'PodScheduled'])('restores %s if it changes during a write', async (type) => {
  const platform = createFakePlatform();
  const podAt = (resourceVersion, status) => ({
    metadata: { name: 'web', uid: 'u', resourceVersion },
    spec: { containers: [] },
    status: { phase: 'Running', conditions: [{ type, status }] },
  });
  const responses = [podAt('2', 'True'), podAt('4', 'True')];
  const client = { patch: () => platform.clock.sleep(100).then(() => responses.shift()) };
  const writer = new PodStatusWriter(
    platform,
    client,
    defaultKubeletTiming,
    podAt('1', 'False'),
    () => false,
  );
  const stop = new AbortController();
  const running = writer.run(stop.signal);
  writer.report(responses[0].status, false);
  await platform.clock.advance(50);
  writer.observe(podAt('3', 'False'));
  await platform.clock.advance(500);
  expect(responses).toEqual([]);
  stop.abort();
  await running;
});

it.each([
  ['Pending', [undefined, 'Running']],
  ['Failed', [undefined]],
])('after a delayed write has set the phase %s, sends the phases %j', async (phase, expected) => {
  const platform = createFakePlatform();
  const pod = { metadata: { name: 'web', uid: 'u' }, spec: { containers: [] }, status: { phase: 'Running' } };
  const sent = [];
  const client = {
    async patch(_name, { status }) {
      sent.push(status.phase);
      return { ...pod, status: { phase, ...status } };
    },
  };
  const writer = new PodStatusWriter(platform, client, defaultKubeletTiming, pod, () => false);
  const stop = new AbortController();
  const running = writer.run(stop.signal);
  writer.report(pod.status, false);
  await platform.clock.advance(500);
  expect(sent).toEqual(expected);
  stop.abort();
  await running;
});
