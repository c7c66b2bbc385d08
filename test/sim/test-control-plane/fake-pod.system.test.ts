import { describe, expect, it } from 'vitest';

import { RandomStream } from '../../../sim/engine/core/random-streams.ts';
import { FakePod } from '../../../sim/test-control-plane/fake-pod.ts';

const podOf = (spec, metadata = {}) => ({
  metadata: { name: 'p', namespace: 'default', uid: 'u', ...metadata },
  spec: { containers: [{ name: 'main', image: 'app' }], ...spec },
});
const fakePod = (behaviours = []) =>
  new FakePod({ behaviours, random: new RandomStream('1'), originMillis: 0 }, '198.18.0.1', '198.18.1.2');
const isReady = ({ status }) => status.conditions.find(({ type }) => type === 'Ready').status === 'True';
const shell = (name, script) => ({ name, image: 'app', command: ['sh', '-c', script] });
const deleted = { deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds: 5 };

describe('a pod on a fake node', () => {
  it('is ready at once, and stops at once', () => {
    const pod = fakePod();
    const running = pod.sync(podOf({}), 0, undefined);
    expect(running).toMatchObject({
      status: { phase: 'Running', podIP: '198.18.1.2' },
      wakeAtMillis: Infinity,
    });
    expect(isReady(running)).toBe(true);
    expect(pod.sync(podOf({}, deleted), 1, undefined).isTerminated).toBe(true);
  });

  it('runs init containers first, and ends with the exit code of its command', () => {
    const spec = podOf({
      restartPolicy: 'Never',
      initContainers: [shell('init', 'sleep 2')],
      containers: [shell('main', 'sleep 1; exit 3')],
    });
    const pod = fakePod();
    expect(pod.sync(spec, 0, undefined)).toMatchObject({ status: { phase: 'Pending' }, wakeAtMillis: 2000 });
    expect(pod.sync(spec, 2000, undefined)).toMatchObject({
      status: { phase: 'Running' },
      wakeAtMillis: 3000,
    });
    expect(pod.sync(spec, 3000, undefined).status).toMatchObject({
      phase: 'Failed',
      containerStatuses: [{ state: { terminated: { exitCode: 3 } } }],
    });
  });

  it('restarts a failed container with back-off, and one with a new image at once', () => {
    const failing = podOf({ restartPolicy: 'OnFailure', containers: [shell('main', 'exit 1')] });
    const pod = fakePod();
    pod.sync(failing, 0, undefined);
    expect(pod.sync(failing, 500, undefined)).toMatchObject({
      status: { containerStatuses: [{ state: { waiting: { reason: 'CrashLoopBackOff' } } }] },
      wakeAtMillis: 1500,
    });
    expect(pod.sync(failing, 1500, undefined).status.containerStatuses[0].restartCount).toBe(1);

    const updated = fakePod();
    updated.sync(podOf({}), 0, undefined);
    const { status } = updated.sync(podOf({ containers: [{ name: 'main', image: 'new' }] }), 1, undefined);
    expect(status.containerStatuses).toMatchObject([{ imageID: 'new', restartCount: 1, ready: true }]);
  });

  it('waits for a missing object', () => {
    const pod = fakePod();
    expect(pod.sync(podOf({}), 0, 'secret "s"').status).toMatchObject({
      phase: 'Pending',
      containerStatuses: [{ state: { waiting: { message: 'secret "s" not found' } } }],
    });
    expect(isReady(pod.sync(podOf({}), 1, undefined))).toBe(true);
    expect(isReady(pod.sync(podOf({}), 2, 'secret "s"'))).toBe(true);
  });

  it('follows the times of a behaviour, and is killed after its grace period', () => {
    const pod = fakePod([{ image: 'app', ready: '2s', stop: '9s' }]);
    expect(isReady(pod.sync(podOf({}), 0, undefined))).toBe(false);
    expect(isReady(pod.sync(podOf({}), 2000, undefined))).toBe(true);
    expect(pod.sync(podOf({}, deleted), 3000, undefined)).toMatchObject({
      isTerminated: false,
      wakeAtMillis: 8000,
    });
    expect(pod.sync(podOf({}, deleted), 8000, undefined)).toMatchObject({
      isTerminated: true,
      status: { containerStatuses: [{ state: { terminated: { exitCode: 137 } } }] },
    });
  });
});
