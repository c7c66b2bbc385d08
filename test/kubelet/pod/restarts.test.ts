import { afterEach, expect, it, vi } from 'vitest';

import { allContainerStatuses } from '../../../src/api/pods/all-containers.ts';
import { stopPods } from '../../../src/host/runtime/node-cleanup.ts';
import { EmbeddedRuntime } from '../../../src/kubelet/runtime/embedded-runtime.ts';
import { NetworkError, ProcessError } from '../../../src/platform/errors.ts';
import { withSimulatedKubelet } from '../kubelet-fixture.ts';
import { openEmbedded } from '../runtime/embedded.ts';

const runtime = EmbeddedRuntime.prototype;
const { createContainer, listContainers } = runtime;

afterEach(() => void vi.restoreAllMocks());

/** Makes every container exit with 0, like a program that handles SIGTERM. */
function exitCleanly() {
  vi.spyOn(runtime, 'listContainers').mockImplementation(async function (sandboxId) {
    const containers = await listContainers.call(this, sandboxId);
    return containers.map((each) => (each.state === 'Exited' ? { ...each, exitCode: 0 } : each));
  });
}

function recordStatuses(api) {
  const written = [];
  api.afterPatch = ({ kind, status }) => kind === 'Pod' && written.push(status);
  return written;
}

it.each([false, true])('restarts a resized container under OnFailure (kubelet restarts: %s)', (restarts) =>
  withSimulatedKubelet(async ({ world, api, apply, container, status, until, restart }) => {
    exitCleanly();
    const resizePolicy = [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' }];
    apply(
      'job',
      { does: 'ignore-sigterm' },
      {
        spec: { restartPolicy: 'OnFailure', terminationGracePeriodSeconds: 3 },
        container: { resizePolicy, resources: { requests: { cpu: '100m' } } },
      },
    );
    await until('running', () => container('job')?.ready);
    const written = recordStatuses(api);
    const pod = structuredClone(api.get('pods', 'job', 'default'));
    pod.spec.containers[0].resources.requests.cpu = '200m';
    api.put('pods', pod);
    await world.platform.clock.sleep(1000);
    expect(status('job')).toMatchObject({
      allocatedResources: { cpu: '200m' },
      resources: { requests: { cpu: '100m' } },
    });
    if (restarts) await restart(() => world.platform.clock.sleep(5000));
    await until('restarted', () => container('job').restartCount === 1 && container('job').ready);
    expect(status('job').resources).toEqual({ requests: { cpu: '200m' } });
    expect(written.filter(({ containerStatuses }) => containerStatuses[0].state.terminated)).toEqual([]);
    const reasons = api.list('events').map(({ reason }) => reason);
    expect(reasons.filter((reason) => reason.startsWith('Resize'))).toEqual([
      'ResizeStarted',
      'ResizeCompleted',
    ]);
  }),
);

it.each([
  ['OnFailure', 'Running'],
  ['Never', 'Succeeded'],
])('an unhealthy container that exits with 0 under %s leaves the pod %s', (restartPolicy, phase) =>
  withSimulatedKubelet(async ({ apply, container, status, until }) => {
    exitCleanly();
    const livenessProbe = { tcpSocket: { port: 1 }, failureThreshold: 1, initialDelaySeconds: 1 };
    apply('job', { does: 'run' }, { spec: { restartPolicy }, container: { livenessProbe } });
    await until('stopped', () => container('job')?.restartCount === 1 || container('job')?.state.terminated);
    expect(status('job').phase).toBe(phase);
  }),
);

it.each(['Always', 'Never'])(
  'a restarted kubelet completes the stop for a failed hook under %s',
  (restartPolicy) =>
    withSimulatedKubelet(async ({ world, apply, container, until, restart }) => {
      const signal = vi.spyOn(world.platform.processes, 'signal');
      const lifecycle = { postStart: { exec: { command: ['exit', '1', ''] } } };
      const spec = { restartPolicy, terminationGracePeriodSeconds: 3 };
      apply('a', { does: 'ignore-sigterm' }, { spec, container: { lifecycle } });
      await until('signalled', () => signal.mock.calls.length > 0);
      await restart(() => {});
      const end = await until(
        'killed',
        () => container('a').state.terminated ?? container('a').lastState?.terminated,
      );
      expect(end.exitCode).toBe(137);
    }),
);

it('a restarted kubelet completes the stop for a failed probe, before the probe fails again', () =>
  withSimulatedKubelet(async ({ world, apply, container, until, restart }) => {
    const signal = vi.spyOn(world.platform.processes, 'signal');
    const livenessProbe = { tcpSocket: { port: 1 }, failureThreshold: 2, periodSeconds: 30 };
    const spec = { terminationGracePeriodSeconds: 3 };
    apply('a', { does: 'ignore-sigterm' }, { spec, container: { livenessProbe } });
    await world.platform.clock.sleep(30_000);
    await until('signalled', () => signal.mock.calls.length > 0);
    await restart(() => {});
    await world.platform.clock.sleep(5000);
    expect(container('a').restartCount).toBe(1);
  }));

it('retries the stop for a failed hook', () =>
  withSimulatedKubelet(async ({ apply, status, until }) => {
    const stop = vi
      .spyOn(runtime, 'stopContainer')
      .mockRejectedValueOnce(new ProcessError('EOTHER', 'failed'));
    const lifecycle = { postStart: { exec: { command: ['exit', '1', ''] } } };
    apply('a', { does: 'run' }, { spec: { restartPolicy: 'Never' }, container: { lifecycle } });
    await until('ended', () => status('a')?.containerStatuses[0].state.terminated);
    expect(stop.mock.calls.length).toBeGreaterThan(1);
  }));

it('completes a pod whose sidecar matches RestartAllContainers when the kubelet stops it', () =>
  withSimulatedKubelet(async ({ world, apply, container, status }) => {
    const restartPolicyRules = [
      { action: 'RestartAllContainers', exitCodes: { operator: 'NotIn', values: [0] } },
    ];
    const sidecar = { name: 'sidecar', image: 'host', command: ['ignore-sigterm'], restartPolicy: 'Always' };
    const spec = {
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 1,
      initContainers: [{ ...sidecar, restartPolicyRules }],
      containers: [{ name: 'main', image: 'host', command: ['exit', '0', ''] }],
    };
    apply('job', { does: 'run' }, { spec });
    await world.platform.clock.sleep(10_000);
    expect([status('job').phase, container('job').restartCount]).toEqual(['Succeeded', 0]);
  }));

it.each([
  ['main', 'init sidecar late main other init sidecar late main other'],
  ['late', 'init sidecar late init sidecar late main other'],
])('RestartAllContainers on %s restarts the pod once, in order', (source, order) =>
  withSimulatedKubelet(async ({ world, api, apply, status }) => {
    const created = [];
    vi.spyOn(runtime, 'createContainer').mockImplementation(function (sandboxId, config) {
      created.push(config.name);
      const fails = config.name === source && config.attempt === 0;
      return createContainer.call(
        this,
        sandboxId,
        fails ? { ...config, command: ['exit', '42', ''] } : config,
      );
    });
    // The rule also matches the exit code of the containers that the kubelet kills.
    const restartPolicyRules = [
      { action: 'RestartAllContainers', exitCodes: { operator: 'NotIn', values: [0] } },
    ];
    const lasting = {
      image: 'host',
      command: ['ignore-sigterm'],
      restartPolicy: 'Never',
      restartPolicyRules,
    };
    const brief = { ...lasting, command: ['exit', '0', ''] };
    const initContainers = [
      { ...brief, name: 'init' },
      { ...lasting, name: 'sidecar', restartPolicy: 'Always' },
      { ...brief, name: 'late' },
    ];
    const containers = [
      { ...lasting, name: 'main' },
      { ...lasting, name: 'other', restartPolicyRules: [] },
    ];
    const written = recordStatuses(api);
    apply('job', { does: 'run' }, { spec: { restartPolicy: 'Never', initContainers, containers } });
    await world.platform.clock.sleep(10_000);
    expect(created.join(' ')).toBe(order);
    const { containerStatuses, initContainerStatuses, conditions } = status('job');
    expect(containerStatuses.map(({ ready }) => ready)).toEqual([true, true]);
    for (const each of initContainerStatuses)
      expect(each).toMatchObject({ restartCount: 1, lastState: { terminated: expect.anything() } });
    expect(conditions.find(({ type }) => type === 'AllContainersRestarting').status).toBe('False');
    expect(new Set(written.map(({ podIP }) => podIP).filter(Boolean)).size).toBe(1);
  }),
);

it('starts a container that the previous agent recorded but never launched, and counts no restart', () =>
  withSimulatedKubelet(async ({ world, apply, container, until, restart }) => {
    await restart(async () => {
      const earlier = await openEmbedded(world);
      const launch = vi.spyOn(world.platform.processes, 'launch').mockReturnValueOnce(new Promise(() => {}));
      const sandboxId = await earlier.runPodSandbox({ uid: 'u', name: 'job', namespace: 'default' });
      const config = { name: 'main', attempt: 0, image: 'host', command: ['run'], args: [], environment: {} };
      void earlier.startContainer(await earlier.createContainer(sandboxId, config));
      await world.platform.clock.sleep(1000);
      expect(launch).toHaveBeenCalledOnce();
      apply('job', { does: 'run' }, { metadata: { uid: 'u' }, spec: { restartPolicy: 'Never' } });
    });
    await until('started', () => container('job')?.containerID);
    expect(container('job')).toMatchObject({ restartCount: 0, state: { running: {} } });
  }));

const unknownEnd = { exitCode: 137, reason: 'ContainerStatusUnknown' };
const lacksVolume = { volumes: [{ name: 'v', configMap: { name: 'missing' } }] };
const mounting = { name: 'c', image: 'host', volumeMounts: [{ name: 'v', mountPath: '/v' }] };

it.each([
  ['a volume', { ...lacksVolume, containers: [mounting] }, unknownEnd],
  ['an init container', { ...lacksVolume, initContainers: [mounting] }, unknownEnd],
  ['an image', { containers: [{ name: 'c', image: 'missing' }] }, unknownEnd],
  ['a restart', {}, { exitCode: 3, reason: 'Error' }],
])('ends the container of a pod that fails while it waits for %s', (_, spec, terminated) =>
  withSimulatedKubelet(async ({ world, apply, status, until, restart }) => {
    const first = () => (status('a').initContainerStatuses ?? status('a').containerStatuses)[0];
    apply('a', { does: 'exit', code: 3 }, { spec: { ...spec, activeDeadlineSeconds: 3 } });
    await until('failed', () => status('a')?.phase === 'Failed');
    const { state, lastState } = first();
    expect(state).toMatchObject({ terminated });
    await restart(() => {});
    await world.platform.clock.sleep(2000);
    expect([first().state, first().lastState]).toEqual([state, lastState]);
  }),
);

it('sends the stop signal again if it has failed', () =>
  withSimulatedKubelet(async ({ world, api, apply, container, until }) => {
    apply('a', { does: 'run' });
    await until('running', () => container('a')?.ready);
    const signal = vi
      .spyOn(world.platform.processes, 'signal')
      .mockRejectedValueOnce(new ProcessError('EOTHER', 'failed'));
    api.delete('pods', 'a', 'default', 5);
    await until('deleted', () => container('a') === undefined);
    expect(signal.mock.calls.map((call) => call[2])).toEqual(['SIGTERM', 'SIGTERM']);
  }));

it('keeps memory volumes if the kubelet restarts while its only container waits to restart', () =>
  withSimulatedKubelet(async ({ world: { platform, directory }, api, apply, container, until, restart }) => {
    apply('web', { does: 'exit', code: 1 });
    await until('restarted', () => container('web')?.restartCount >= 2);
    const volume = `${directory}/memory/${api.get('pods', 'web', 'default').metadata.uid}/cache`;
    await platform.disk.makeDirectory(volume);
    await until('backing off', () => container('web').state.waiting?.reason === 'CrashLoopBackOff');
    await restart(() => {});
    expect(await platform.disk.exists(volume)).toBe(true);
  }));

it.each([
  ['containers', 'Never'],
  ['containers', 'OnFailure'],
  ['initContainers', 'Never'],
])('runs one of the %s once under %s, if a reboot and a crash precede its report', (list, restartPolicy) =>
  withSimulatedKubelet(async ({ world, api, apply, status, until, restart }) => {
    const created = vi.spyOn(runtime, 'createContainer');
    const exitCode = list === 'containers' ? 0 : 3;
    const once = { name: 'once', image: 'host', command: world.command({ does: 'exit', code: exitCode }) };
    const other = { name: 'other', image: 'missing' };
    api.beforePatch = (name) => {
      if (name === 'job') throw new NetworkError('ECONNRESET', 'the connection was reset');
    };
    const spec = list === 'containers' ? { containers: [once, other] } : { initContainers: [once] };
    apply('job', { does: 'run' }, { spec: { ...spec, restartPolicy } });
    await world.platform.clock.sleep(2000);
    await restart(async () => await stopPods(await openEmbedded(world)));
    await world.platform.clock.sleep(2000);
    await restart(() => (api.beforePatch = () => {}));
    const ended = () => allContainerStatuses(status('job')).find(({ name }) => name === 'once')?.state;
    await until('reported', () => ended()?.terminated);
    await world.platform.clock.sleep(2000);
    expect(ended().terminated).toMatchObject({ exitCode });
    expect(created.mock.calls.map(([, { name }]) => name)).toEqual(['once']);
    // The pod that has work left gets a new sandbox.
    const hasNewSandbox = api.list('events').some(({ reason }) => reason === 'SandboxChanged');
    expect(hasNewSandbox).toBe(list === 'containers');
  }),
);
