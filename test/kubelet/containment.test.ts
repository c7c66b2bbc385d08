import { afterEach, describe, expect, it, vi } from 'vitest';

import { ApiModel } from '../../sim/swarm/component/api/api-model.ts';
import { EmbeddedRuntime } from '../../src/kubelet/runtime/embedded-runtime.ts';
import { ProcessIsolation } from '../../src/kubelet/runtime/isolation/process-isolation.ts';
import { LineSplitter } from '../../src/kubelet/runtime/log-format.ts';
import { RuntimeError } from '../../src/kubelet/runtime/runtime.ts';
import { StaticPods } from '../../src/kubelet/pod/static-pods.ts';
import { PodVolumes } from '../../src/kubelet/volumes/pod-volumes.ts';
import { getText, isEmpty, withSimulatedKubelet } from './kubelet-fixture.ts';

const runtime = EmbeddedRuntime.prototype;
const bug = new TypeError('injected bug');

afterEach(() => void vi.restoreAllMocks());

/** Runs a kubelet that contains exceptions as on a real cluster. `work` also gets what was contained. */
function withContainment(work, inject = () => {}) {
  const contained = [];
  return withSimulatedKubelet((fixture) => work(fixture, contained), {
    prepare(world) {
      const containment = {
        contain(site, error, fields) {
          if (error !== bug) throw error;
          contained.push({ site, ...fields, atMillis: world.platform.clock.monotonicMillis() });
        },
        countOf: (site) => contained.filter((each) => each.site === site).length,
      };
      inject();
      return { ...world, platform: { ...world.platform, containment } };
    },
  });
}

describe('an unexpected exception', () => {
  it('in a pod sync is retried with backoff while other pods run', () =>
    withContainment(async ({ apply, container, until }, contained) => {
      const { runPodSandbox } = runtime;
      const run = vi.spyOn(runtime, 'runPodSandbox').mockImplementation(function (config) {
        return config.name === 'bad' ? Promise.reject(bug) : runPodSandbox.call(this, config);
      });
      apply('bad', { does: 'run' });
      apply('good', { does: 'run' });
      await until('retries', () => contained.length === 7);
      expect(container('good').ready).toBe(true);
      expect(contained[0]).toMatchObject({ site: 'pod-sync', pod: 'default/bad' });
      const [first, second, third] = contained.slice(-3).map(({ atMillis }) => atMillis);
      expect((third - second) / (second - first)).toBeCloseTo(2, 1);
      run.mockRestore();
      await until('recovered', () => container('bad')?.ready);
    }));

  it('fails the run in simulation', async () => {
    vi.spyOn(runtime, 'runPodSandbox').mockRejectedValue(bug);
    const run = withSimulatedKubelet(async ({ apply, container, until }) => {
      apply('web', { does: 'run' });
      await until('running', () => container('web')?.ready);
    });
    await expect(run).rejects.toBe(bug);
  });

  it('in a probe does not restart the container', () =>
    withContainment(async ({ apply, container, until }, contained) => {
      vi.spyOn(runtime, 'exec').mockRejectedValue(bug);
      const livenessProbe = { exec: { command: ['true'] }, periodSeconds: 1, failureThreshold: 1 };
      apply('web', { does: 'run' }, { container: { livenessProbe } });
      await until('three probes', () => contained.length === 3);
      expect(container('web')).toMatchObject({ restartCount: 0, ready: true });
    }));

  it('in a hook or in stopping a container does not prevent deletion', () =>
    withContainment(async ({ api, apply, status, container, until, world }, contained) => {
      apply(
        'web',
        { does: 'run' },
        { container: { lifecycle: { preStop: { exec: { command: ['true'] } } } } },
      );
      await until('running', () => container('web')?.ready);
      vi.spyOn(runtime, 'exec').mockRejectedValue(bug);
      vi.spyOn(runtime, 'stopContainer').mockRejectedValueOnce(bug);
      api.delete('pods', 'web', 'default', 10);
      // The retry must not wait for the periodic sync after a minute.
      await world.platform.clock.sleep(15_000);
      expect(status('web')).toBeUndefined();
      expect(contained).toHaveLength(3);
      await until('cleaned up', () => isEmpty(world));
    }));

  it('in a delayed SIGKILL is retried', () =>
    withContainment(async ({ api, apply, status, container, until, world }, contained) => {
      apply('web', { does: 'ignore-sigterm' });
      await until('running', () => container('web')?.ready);
      api.delete('pods', 'web', 'default', 5);
      await world.platform.clock.sleep(1000);
      vi.spyOn(ProcessIsolation.prototype, 'signal').mockRejectedValueOnce(bug);
      await world.platform.clock.sleep(65_000);
      expect(contained).toHaveLength(1);
      expect(status('web')).toBeUndefined();
    }));

  it('in copying output to the log loses no output', () =>
    withContainment(async ({ world, logPort, apply, container, until }, contained) => {
      const { push } = LineSplitter.prototype;
      vi.spyOn(LineSplitter.prototype, 'push').mockImplementation(function (bytes) {
        if (bytes.length > 0 && contained.length === 0) throw bug;
        return push.call(this, bytes);
      });
      apply('job', { does: 'exit', code: 0, stdout: 'result\n' }, { spec: { restartPolicy: 'Never' } });
      await until('ended', () => container('job')?.state?.terminated);
      expect(contained).toMatchObject([{ task: 'container log' }]);
      expect(await getText(world, logPort, '/containerLogs/default/job/main')).toBe('200 result\n');
    }));

  it('in a status write is retried', () =>
    withContainment(async ({ api, apply, container, until }, contained) => {
      api.beforePatch = (name) => {
        if (contained.filter((each) => (each.pod ?? 'node-1').endsWith(name)).length < 2) throw bug;
      };
      apply('web', { does: 'run' });
      await until('running', () => container('web')?.ready && contained.length === 4);
      expect(new Set(contained.map(({ pod, task }) => pod ?? task))).toEqual(
        new Set(['default/web', 'node status']),
      );
    }));

  it('in a request gives a 500 and is counted', () =>
    withContainment(async ({ world, api, logPort, until }) => {
      await until('registered', () => api.get('nodes', 'node-1'));
      vi.spyOn(runtime, 'containerStats').mockRejectedValueOnce(bug);
      expect(await getText(world, logPort, '/stats/summary')).toMatch(/^500 internal error/);
      expect(await getText(world, logPort, '/stats/summary')).toMatch(/^200 /);
      expect(await getText(world, logPort, '/metrics')).toContain(
        'drydock_contained_exceptions_total{site="request"} 1',
      );
    }));

  it.each([
    ['eviction', ({ platform }) => vi.spyOn(platform.files, 'space')],
    ['static pods', () => vi.spyOn(StaticPods.prototype, 'read')],
    ['node lease', () => vi.spyOn(ApiModel.prototype, 'get')],
  ])('in the %s loop does not stop it', (task, spyOn) =>
    withContainment(async ({ world, apply, container, until }, contained) => {
      apply('web', { does: 'run' });
      await until('running', () => container('web')?.ready);
      const spy = spyOn(world).mockImplementation(() => {
        throw bug;
      });
      await until('two attempts', () => contained.filter((each) => each.task === task).length > 1);
      spy.mockRestore();
      expect(container('web').ready).toBe(true);
    }),
  );

  it.each([
    ['image collection', 'imageFsInfo'],
    ['orphan removal', 'listPodSandbox'],
  ])('in %s at startup does not stop the kubelet', (task, method) =>
    withContainment(
      async ({ apply, container, until }, contained) => {
        await until('contained', () => contained.length > 0);
        expect(contained).toMatchObject([{ site: 'background-task', task }]);
        apply('web', { does: 'run' });
        await until('running', () => container('web')?.ready);
      },
      () => vi.spyOn(runtime, method).mockRejectedValueOnce(bug),
    ),
  );
});

it('backs off after a restart whose first creation timed out but took effect', () =>
  withSimulatedKubelet(async ({ apply, container, until }) => {
    const { createContainer } = runtime;
    vi.spyOn(runtime, 'createContainer').mockImplementation(async function (sandbox, config) {
      const id = await createContainer.call(this, sandbox, config);
      if (config.attempt === 1) throw new RuntimeError('Unavailable', 'timed out');
      return id;
    });
    apply('crash', { does: 'exit', code: 7 });
    await until('backoff', () => container('crash')?.state?.waiting?.reason === 'CrashLoopBackOff');
    expect(container('crash')?.restartCount).toBe(2);
  }));

it('removes the volumes of a pod that vanishes while they are set up', () =>
  withSimulatedKubelet(async ({ api, apply, world: { platform } }) => {
    const { setUp } = PodVolumes.prototype;
    let path = '';
    vi.spyOn(PodVolumes.prototype, 'setUp').mockImplementationOnce(async function (pod) {
      await setUp.call(this, pod);
      path = this.statesOf(pod)[0].path;
      api.delete('pods', 'web', 'default', 0);
      await platform.clock.sleep(100);
      return undefined;
    });
    apply(
      'web',
      { does: 'run' },
      {
        spec: { volumes: [{ name: 'data', emptyDir: {} }] },
        container: { volumeMounts: [{ name: 'data', mountPath: '/data' }] },
      },
    );
    await platform.clock.sleep(5000);
    expect(path).toMatch(/data$/);
    await expect(platform.disk.list(path)).rejects.toMatchObject({ code: 'ENOENT' });
  }));

it('retries the removal of orphans without waiting for the periodic sync', () => {
  const list = vi.spyOn(runtime, 'listPodSandbox').mockRejectedValue(bug);
  return withContainment(async ({ world }, contained) => {
    await world.platform.clock.sleep(1000);
    list.mockRestore();
    expect(contained.filter(({ task }) => task === 'orphan removal').length).toBeGreaterThan(1);
  });
});
