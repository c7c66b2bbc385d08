/** The kubelet's handling of pod features, in simulation. Spies stand in for what plain processes cannot do. */

import { afterEach, describe, expect, it, vi } from 'vitest';

import { copyTaint } from '../../../src/api/nodes/copy-taint.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { EmbeddedRuntime } from '../../../src/kubelet/runtime/embedded-runtime.ts';
import { writeFileAtomically } from '../../../src/kubelet/runtime/files.ts';
import { RuntimeError } from '../../../src/kubelet/runtime/runtime.ts';
import { getText, isEmpty, withSimulatedKubelet } from '../kubelet-fixture.ts';

const runtime = EmbeddedRuntime.prototype;
const { createContainer, pullImage, runPodSandbox } = runtime;

afterEach(() => void vi.restoreAllMocks());

/** Runs every container from the image `host` and without mounts. Returns the configs that the kubelet passed. */
function acceptAnyContainer() {
  const configs = [];
  vi.spyOn(runtime, 'createContainer').mockImplementation(function (sandboxId, config) {
    configs.push(config);
    return createContainer.call(this, sandboxId, { ...config, image: 'host', mounts: [] });
  });
  return configs;
}

function updatePod(api, name, change) {
  const pod = structuredClone(api.get('pods', name, 'default'));
  change(pod);
  api.put('pods', pod);
}

/** Records the pod after each of the kubelet's status writes. `before` runs while a write is in flight. */
function recordStatusWrites(api, before = () => {}) {
  const written = [];
  api.beforePatch = before;
  api.afterPatch = (object) => object.kind === 'Pod' && written.push(object);
  return written;
}

const conditionOf = (status, type) => status?.conditions?.find((each) => each.type === type);

describe('a phase that another client sets', () => {
  it('stays Failed, and the containers are stopped', () =>
    withSimulatedKubelet(async ({ api, apply, status, container, until }) => {
      apply('web', { does: 'run' });
      await until('running', () => container('web')?.state?.running);
      const written = recordStatusWrites(api);
      updatePod(api, 'web', (pod) => (pod.status.phase = 'Failed'));
      await until('stopped', () => container('web')?.state?.terminated);
      expect(new Set(written.map((pod) => pod.status.phase))).toEqual(new Set(['Failed']));
      expect(conditionOf(status('web'), 'Ready').status).toBe('False');
    }));

  it('is not overwritten by a status write that is already in flight', () =>
    withSimulatedKubelet(async ({ api, apply, container, until }) => {
      apply('web', { does: 'run' });
      await until('running', () => container('web')?.state?.running);
      const written = recordStatusWrites(api, (name) => {
        if (name === 'web' && written.length === 0)
          updatePod(api, 'web', (pod) => (pod.status.phase = 'Failed'));
      });
      updatePod(api, 'web', (pod) => (pod.metadata.generation = 2));
      await until('stopped', () => container('web')?.state?.terminated);
      expect(new Set(written.map((pod) => pod.status.phase))).toEqual(new Set(['Failed']));
    }));
});

it('shortens a grace period although the runtime fails once', () =>
  withSimulatedKubelet(async ({ api, apply, container, until }) => {
    const stop = vi.spyOn(runtime, 'stopContainer');
    apply('web', { does: 'ignore-sigterm' });
    await until('running', () => container('web')?.state?.running);
    api.delete('pods', 'web', 'default', 3600);
    await until('stopping', () => stop.mock.calls.length > 0);
    stop.mockRejectedValueOnce(new RuntimeError('Unavailable', 'the runtime is restarting'));
    api.delete('pods', 'web', 'default', 1);
    await until('deleted', () => api.get('pods', 'web', 'default') === undefined);
    expect(stop.mock.calls[2][1]).toBeLessThanOrEqual(1000);
  }));

describe('a change of image', () => {
  const change = (pullMillis, check) =>
    withSimulatedKubelet(async ({ world, api, apply, container, until }) => {
      apply('web', { does: 'run' });
      await until('running', () => container('web')?.ready);
      acceptAnyContainer();
      vi.spyOn(runtime, 'pullImage').mockImplementation(async (image) => {
        if (image === 'next:1') await world.platform.clock.sleep(pullMillis);
        return 'host';
      });
      const { listContainers } = runtime;
      vi.spyOn(runtime, 'listContainers').mockImplementation(async function () {
        const containers = await listContainers.call(this);
        return containers.map((each) => (each.attempt > 0 ? { ...each, image: 'next:1' } : each));
      });
      const written = recordStatusWrites(api);
      updatePod(api, 'web', (pod) => (pod.spec.containers[0].image = 'next:1'));
      await until('replaced', () => container('web')?.restartCount === 1 && container('web').ready);
      check(written.map((pod) => conditionOf(pod.status, 'Ready').status));
    });

  it('leaves the pod Ready if the new container starts promptly', () =>
    change(300, (readiness) => expect(new Set(readiness)).toEqual(new Set(['True']))));

  it('makes the pod unready during a slow pull', () =>
    change(5000, (readiness) => expect(readiness).toContain('False')));
});

describe('a pull that does not finish', () => {
  it.each([
    ['the pod is deleted', ({ api }) => api.delete('pods', 'web', 'default', 30)],
    ['the pod is deleted by force', ({ api }) => api.delete('pods', 'web', 'default', 0)],
    [
      'the image changes',
      ({ api }) => updatePod(api, 'web', (pod) => (pod.spec.containers[0].image = 'host')),
    ],
    ['the kubelet stops', ({ restart }) => restart(() => {})],
  ])('is canceled without a failure when %s', (_, act) =>
    withSimulatedKubelet(async (fixture) => {
      const { world, api, apply, until } = fixture;
      const signals = [];
      vi.spyOn(runtime, 'pullImage').mockImplementation(async (image, { signal } = {}) => {
        if (image === 'host') return image;
        signals.push(signal);
        await world.platform.clock.sleep(600_000, signal);
        throw new RuntimeError('ImagePull', 'canceled');
      });
      apply('web', { does: 'run' }, { container: { image: 'slow:1' } });
      await until('pulling', () => signals.length === 1);
      const written = recordStatusWrites(api);
      const startMillis = world.platform.clock.monotonicMillis();
      await act(fixture);
      await world.platform.clock.sleep(1000);
      expect(signals[0].aborted).toBe(true);
      expect(world.platform.clock.monotonicMillis() - startMillis).toBeLessThan(5000);
      expect(JSON.stringify(written)).not.toContain('ErrImagePull');
      expect(api.get('pods', 'web', 'default')?.metadata.deletionTimestamp).toBeUndefined();
    }),
  );
});

describe('a resize', () => {
  const cpu = (amount) => ({ requests: { cpu: amount } });

  it('reports allocatedResources, and changes them only when the node has room', () =>
    withSimulatedKubelet(async ({ api, apply, status, container, until }) => {
      vi.spyOn(runtime, 'updateContainerResources').mockResolvedValue();
      apply('other', { does: 'run' }, { container: { resources: cpu('1') } });
      apply('web', { does: 'run' }, { container: { resources: cpu('400m') } });
      await until('running', () => container('web')?.ready && container('other')?.ready);
      expect(container('web')).toMatchObject({ allocatedResources: { cpu: '400m' }, resources: cpu('400m') });
      updatePod(api, 'web', (pod) => (pod.spec.containers[0].resources = cpu('1')));
      await until('deferred', () => conditionOf(status('web'), 'PodResizePending'));
      expect(container('web')).toMatchObject({ allocatedResources: { cpu: '400m' }, resources: cpu('400m') });
      api.delete('pods', 'other', 'default', 0);
      await until('resized', () => !conditionOf(status('web'), 'PodResizePending'));
      expect(container('web')).toMatchObject({ allocatedResources: { cpu: '1' }, resources: cpu('1') });
    }));

  it('reaches a container that was still starting', () =>
    withSimulatedKubelet(async ({ world, api, apply, container, until }) => {
      const update = vi.spyOn(runtime, 'updateContainerResources').mockResolvedValue();
      const lifecycle = { postStart: { sleep: { seconds: 2 } } };
      apply('web', { does: 'run' }, { container: { resources: cpu('100m'), lifecycle } });
      await world.platform.clock.sleep(1000);
      updatePod(api, 'web', (pod) => (pod.spec.containers[0].resources = cpu('1')));
      await until('running', () => container('web')?.ready);
      expect(update.mock.calls).toMatchObject([[expect.any(String), { cpuShares: 1024 }]]);
    }));

  it('is possible for a container without resources, which reports an empty set', () =>
    withSimulatedKubelet(async ({ apply, container, until }) => {
      apply('web', { does: 'run' });
      await until('running', () => container('web')?.ready);
      expect(container('web').resources).toEqual({});
    }));
});

describe('sysctls', () => {
  const withSysctl = (name, spec) => ({
    spec: { ...spec, securityContext: { sysctls: [{ name, value: '1' }] } },
  });

  it.each([
    ['kernel.msgmax', {}, '"kernel.msgmax" not allowlisted'],
    ['kernel.msgmax', { priority: 2_000_001_000 }, '"kernel.msgmax" not allowlisted'],
    ['net/ipv4/../../kernel/panic', {}, '"net.ipv4.//.//.kernel.panic" not allowlisted'],
    [
      'net.ipv4.tcp_syncookies',
      { hostNetwork: true },
      '"net.ipv4.tcp_syncookies" not allowed with host Net enabled',
    ],
    [
      'kernel.shm_rmid_forced',
      { hostIPC: true },
      '"kernel.shm_rmid_forced" not allowed with host IPC enabled',
    ],
  ])('rejects %s with %j', (name, spec, cause) =>
    withSimulatedKubelet(async ({ apply, status, until }) => {
      const run = vi.spyOn(runtime, 'runPodSandbox');
      apply('web', { does: 'run' }, withSysctl(name, spec));
      await until('rejected', () => status('web')?.phase === 'Failed');
      const message = `Pod was rejected: forbidden sysctl: ${cause}`;
      expect(status('web')).toMatchObject({ reason: 'SysctlForbidden', message });
      expect(status('web').containerStatuses).toBeUndefined();
      expect(run).not.toHaveBeenCalled();
    }),
  );

  it('passes safe ones by dotted name', () =>
    withSimulatedKubelet(async ({ apply, until }) => {
      const run = vi.spyOn(runtime, 'runPodSandbox');
      apply('web', { does: 'run' }, withSysctl('kernel/shm_rmid_forced', { hostNetwork: true }));
      await until('a sandbox', () => run.mock.calls.length === 1);
      expect(run.mock.lastCall[0].sysctls).toEqual({ 'kernel.shm_rmid_forced': '1' });
    }));
});

describe('names that become paths', () => {
  it.each([
    ['metadata.uid', { metadata: { uid: '..' } }],
    ['spec.hostname', { spec: { hostname: 'a\nb' } }],
    ['container name', { container: { name: '../x' } }],
    ['volume name', { spec: { volumes: [{ name: '..', emptyDir: {} }] } }],
  ])('rejects a pod with an unsafe %s, and removes nothing', (field, pod) =>
    withSimulatedKubelet(async ({ world, api, apply, status, container, until }) => {
      apply('good', { does: 'run' });
      await until('running', () => container('good')?.ready);
      const run = vi.spyOn(runtime, 'runPodSandbox');
      apply('bad', { does: 'run' }, pod);
      await until('rejected', () => status('bad')?.phase === 'Failed');
      expect(status('bad').message).toContain(`invalid ${field} `);
      api.delete('pods', 'bad', 'default', 10);
      await until('deleted', () => status('bad') === undefined);
      expect(run).not.toHaveBeenCalled();
      expect(await world.platform.disk.list(`${world.directory}/volumes`)).toHaveLength(1);
    }),
  );

  it('keeps volumes named like the kubelet’s own files apart from them', () =>
    withSimulatedKubelet(async ({ world, apply, container, until }) => {
      const configs = acceptAnyContainer();
      const names = ['hosts', 'messages'];
      const spec = { volumes: names.map((name) => ({ name, emptyDir: {} })) };
      const volumeMounts = names.map((name) => ({ name, mountPath: `/${name}` }));
      apply('web', { does: 'run' }, { spec, container: { volumeMounts } });
      await until('running', () => container('web')?.ready);
      for (const { hostPath } of configs[0].mounts.slice(0, 2))
        expect(await world.platform.disk.list(hostPath)).toEqual([]);
    }));
});

describe('image volumes', () => {
  const pod = (pullPolicy) => ({
    spec: {
      volumes: [{ name: 'data', image: { reference: 'example.com/data:1', pullPolicy } }],
      imagePullSecrets: [{ name: 'pull' }],
    },
    container: { volumeMounts: [{ name: 'data', mountPath: '/data', subPath: 'models' }] },
  });
  const pullVolume = (pull) =>
    vi.spyOn(runtime, 'pullImage').mockImplementation(function (image, options) {
      return image === 'host' ? pullImage.call(this, image, options) : pull(options);
    });

  it('backs off, pulls with the policy and secrets, and mounts the image read-only', () =>
    withSimulatedKubelet(async ({ world, api, apply, container, until }) => {
      const configs = acceptAnyContainer();
      const pull = vi.fn().mockRejectedValue(new RuntimeError('ImagePull', 'registry is down'));
      pullVolume(pull);
      const auths = { 'example.com': { username: 'u', password: 'p' } };
      const data = { '.dockerconfigjson': btoa(JSON.stringify({ auths })) };
      api.put('secrets', { metadata: { name: 'pull', namespace: 'default' }, data });
      apply('web', { does: 'run' }, pod('Always'));
      await until('failed', () => container('web')?.state?.waiting?.reason === 'ErrImagePull');
      await world.platform.clock.sleep(15_000);
      expect(container('web').state.waiting.reason).toBe('ImagePullBackOff');
      expect(pull).toHaveBeenCalledTimes(2);
      pull.mockResolvedValue('sha256:data');
      await world.platform.clock.sleep(20_000);
      expect(container('web').ready).toBe(true);
      expect(pull).toHaveBeenLastCalledWith({
        always: true,
        pulling: expect.any(Function),
        keyring: expect.any(Function),
        signal: expect.any(AbortSignal),
      });
      expect(pull.mock.lastCall[0].keyring('example.com', 'data')).toEqual([
        { username: 'u', password: 'p' },
      ]);
      const image = { imageRef: 'sha256:data', subPath: 'models' };
      expect(configs[0].mounts[0]).toEqual({ hostPath: '', image, containerPath: '/data', readOnly: true });
    }));

  it('keeps a mounted image from garbage collection, also after a restart of the kubelet', () =>
    withSimulatedKubelet(
      async ({ world, api, apply, container, until, restart }) => {
        const { clock, files } = world.platform;
        acceptAnyContainer();
        pullVolume(async () => 'sha256:data');
        apply('web', { does: 'run' }, pod('IfNotPresent'));
        await until('running', () => container('web')?.ready);
        const images = ['sha256:data', 'sha256:unused'].map((id) => ({
          id,
          tags: [],
          digests: [],
          sizeBytes: 1,
        }));
        vi.spyOn(runtime, 'listImages').mockResolvedValue(images);
        vi.spyOn(runtime, 'imageFsInfo').mockResolvedValue({ path: '/data', usedBytes: 2 });
        vi.spyOn(files, 'space').mockResolvedValue({
          totalBytes: 100,
          freeBytes: 1,
          totalFiles: 9,
          freeFiles: 9,
        });
        const remove = vi.spyOn(runtime, 'removeImage').mockResolvedValue();
        await restart(() => {});
        await clock.sleep(301_000);
        expect(remove.mock.calls).toEqual([['sha256:unused']]);
        api.delete('pods', 'web', 'default', 0);
        await clock.sleep(301_000);
        expect(remove).toHaveBeenCalledWith('sha256:data');
      },
      {
        timing: {
          leaseRenewMillis: 60_000,
          statusUpdateMillis: 60_000,
          staticPodMillis: 60_000,
          evictionMillis: 60_000,
        },
      },
    ));
});

describe('ephemeral storage', () => {
  /** Makes each running container report the writable layer that `layerBytes` has under its name. */
  const reportUsage = (layerBytes) =>
    vi.spyOn(runtime, 'containerStats').mockImplementation(async function () {
      return (await this.listContainers())
        .filter(({ state }) => state === 'Running')
        .map(({ id, name }) => ({
          containerId: id,
          cpuUsageNanos: 0,
          workingSetBytes: 0,
          atMillis: 0,
          writableLayer: { usedBytes: layerBytes[name], inodesUsed: 3 },
          logs: { usedBytes: 1024 },
        }));
    });

  it('reports usage, evicts a pod above its limit, and frees its disk space', () =>
    withSimulatedKubelet(async ({ world, logPort, apply, status, container, until }) => {
      const layerBytes = { main: 4096 };
      reportUsage(layerBytes);
      apply('web', { does: 'run' }, { container: { resources: { limits: { 'ephemeral-storage': '5Ki' } } } });
      await world.platform.clock.sleep(2000);
      expect(JSON.parse((await getText(world, logPort, '/stats/summary')).slice(4)).pods).toMatchObject([
        {
          containers: [{ rootfs: { usedBytes: 4096, inodesUsed: 3 }, logs: { usedBytes: 1024 } }],
          'ephemeral-storage': { usedBytes: 5120 },
        },
      ]);
      layerBytes.main++;
      await until('removed', () => isEmpty(world));
      await world.platform.clock.sleep(2000);
      expect(status('web')).toMatchObject({
        phase: 'Failed',
        reason: 'Evicted',
        message: 'Pod ephemeral local storage usage exceeds the total limit of containers 5Ki. ',
      });
      expect(conditionOf(status('web'), 'DisruptionTarget')).toBeUndefined();
      expect(container('web').state.terminated.exitCode).toBe(143);
      expect(await getText(world, logPort, '/containerLogs/default/web/main')).toMatch(
        /^400 .* is terminated/,
      );
    }));

  it('evicts the pod with the largest writable layer under disk pressure', () =>
    withSimulatedKubelet(
      async ({ world, apply, status, container, until }) => {
        reportUsage({ small: 1024, large: 1023 * 1024 });
        apply('a', { does: 'run' }, { container: { name: 'small' } });
        apply('b', { does: 'run' }, { container: { name: 'large' } });
        await until('running', () => container('a')?.ready && container('b')?.ready);
        const full = { totalBytes: 2e6, freeBytes: 0, totalFiles: 9, freeFiles: 9 };
        vi.spyOn(world.platform.files, 'space').mockResolvedValue(full);
        await until('evicted', () => status('b')?.phase === 'Failed');
        expect(status('b').message).toContain('The pod was using 1Mi.');
        expect(status('a').phase).toBe('Running');
      },
      { eviction: { hard: { 'nodefs.available': '1' } } },
    ));
});

describe('the DNS settings of a host with a local resolver', () => {
  const stub = 'nameserver 127.0.0.53\nsearch lan\n';
  const upstream = { servers: ['192.0.2.53'], searches: ['lan'], options: [] };

  it.each([
    [stub, { dnsPolicy: 'Default' }, upstream],
    [
      stub,
      { dnsPolicy: 'Default', dnsConfig: { searches: ['more'] } },
      { ...upstream, searches: ['lan', 'more'] },
    ],
    [
      stub,
      { dnsPolicy: 'None', dnsConfig: { nameservers: ['192.0.2.1'] } },
      { servers: ['192.0.2.1'], searches: [], options: [] },
    ],
    [stub, { dnsPolicy: 'Default', hostNetwork: true }, undefined],
    ['nameserver 192.0.2.2\n', { dnsPolicy: 'Default' }, undefined],
    ['nameserver 192.0.2.53\nsearch lan. .\n', { dnsPolicy: 'Default' }, upstream],
    ['nameserver 127.0.0.53\nsearch .\n', { dnsPolicy: 'Default' }, upstream],
    [
      'nameserver 127.0.0.53\nsearch .\n',
      { hostNetwork: true },
      { servers: ['127.0.0.53'], searches: [], options: [] },
    ],
  ])('with %j give a pod with %j: %j', (hostFile, spec, dns) =>
    withSimulatedKubelet(async ({ world: { platform }, apply, until }) => {
      for (const [directory, text] of [
        ['/etc', hostFile],
        ['/run/systemd/resolve', 'nameserver 192.0.2.53\nsearch lan .\n'],
      ]) {
        await platform.disk.makeDirectory(directory);
        await writeFileAtomically(platform.disk, directory, 'resolv.conf', encodeUtf8(text));
      }
      const run = vi.spyOn(runtime, 'runPodSandbox');
      apply('web', { does: 'run' }, { spec });
      const [config] = await until('sandbox', () => run.mock.lastCall);
      expect(config.dns).toEqual(dns);
    }),
  );
});

it('serves a last log line without a newline as it was written, also as the termination message', () =>
  withSimulatedKubelet(async ({ world, logPort, apply, container, until }) => {
    const pod = {
      spec: { restartPolicy: 'Never' },
      container: { terminationMessagePolicy: 'FallbackToLogsOnError' },
    };
    apply('job', { does: 'exit', code: 1, stdout: 'one\nDONE' }, pod);
    const { message } = await until('ended', () => container('job')?.state?.terminated);
    expect(message).toBe('one\nDONE');
    expect(await getText(world, logPort, '/containerLogs/default/job/main')).toBe('200 one\nDONE');
  }));

it.each([
  { pods: 8, sandboxMillis: 2000, withoutAddress: 0 },
  { pods: 8, sandboxMillis: 7000, withoutAddress: 8 },
  { pods: 2, sandboxMillis: 2000, withoutAddress: 2 },
])(
  'writes $withoutAddress statuses while $pods pods wait $sandboxMillis ms for their sandboxes',
  ({ pods, sandboxMillis, withoutAddress }) =>
    withSimulatedKubelet(async ({ world, api, apply, status, until }) => {
      vi.spyOn(runtime, 'runPodSandbox').mockImplementation(async function (config) {
        await world.platform.clock.sleep(sandboxMillis);
        return runPodSandbox.call(this, config);
      });
      const written = recordStatusWrites(api);
      const names = Array.from({ length: pods }, (_, i) => `web-${i}`);
      for (const name of names) apply(name, { does: 'run' });
      await until('running', () => names.every((name) => status(name)?.phase === 'Running'));
      expect(written.filter((pod) => pod.status.podIP === undefined)).toHaveLength(withoutAddress);
    }),
);

it('starts no pod while the Node has the taint of a copy, also after a restart', () =>
  withSimulatedKubelet(async ({ world, api, apply, until, restart, container }) => {
    const setTaints = async (taints) => {
      const node = await until('the Node', () => api.get('nodes', 'node-1'));
      api.put('nodes', { ...node, spec: { ...node.spec, taints } });
    };
    const sandboxes = vi.spyOn(runtime, 'runPodSandbox');
    const spec = { tolerations: [{ operator: 'Exists' }], priority: 2_000_001_000 };
    await setTaints([copyTaint]);
    apply('new', { does: 'run' }, { spec });
    await world.platform.clock.sleep(5000);
    // A pod of the snapshot has started before.
    const status = { phase: 'Running', startTime: '2020-01-01T00:00:00Z' };
    await restart(() => apply('restored', { does: 'run' }, { spec, status }));
    await world.platform.clock.sleep(30_000);
    expect(sandboxes).not.toHaveBeenCalled();
    await setTaints([]);
    for (const name of ['new', 'restored']) await until(name, () => container(name)?.state.running);
  }));
