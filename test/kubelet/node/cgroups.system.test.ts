import { existsSync, readFileSync } from 'node:fs';

import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';

import type { Pod } from '../../../src/api/types/pod.ts';
import { cgroupParentOf } from '../../../src/kubelet/container/resources.ts';
import { fastKubeletTiming } from '../../../src/kubelet/kubelet-options.ts';
import { Kubelet } from '../../../src/kubelet/kubelet.ts';
import { ActivityMeter } from '../../../src/kubelet/node/activity.ts';
import { NodeCgroups } from '../../../src/kubelet/node/cgroups.ts';
import { sliceCgroupOf } from '../../../src/kubelet/node/systemd-slices.ts';
import { FakeApiClient } from '../fake-api-client.ts';
import { podOf } from '../objects.ts';
import { removeCgroups } from '../runtime/containerd.ts';
import {
  describeRuntimes,
  openImageRuntime,
  platform,
  shellLayer,
  type ImageRuntime,
} from '../runtime/image-runtimes.ts';

const image = 'drydock.test/cgroups:1';
const isUnified = existsSync('/sys/fs/cgroup/cgroup.controllers');
const mebibyte = 2 ** 20;
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 60_000 });
const weight = (v1: number, v2: number) => (isUnified ? v2 : v1);

/** Other tests run pods in this machine's `kubepods`, so these tests use another name. */
const rename = (text: string) => text.replaceAll(/kubepods\b/g, `kubepods${process.pid}`);

/** Returns `target` with `rename` applied to the path, command or cgroup that a method receives. */
function renaming<T extends object>(target: T): T {
  const renamed = (first) => {
    if (typeof first === 'string') return rename(first);
    if (first?.cgroupParent) return { ...first, cgroupParent: rename(first.cgroupParent) };
    return first?.command ? { ...first, command: first.command.map(rename) } : first;
  };
  return new Proxy(target, {
    get: (_target, key) =>
      typeof target[key] === 'function'
        ? (first, ...rest) => target[key](renamed(first), ...rest)
        : target[key],
  });
}

const container = (name: string, resources = {}, script = 'exec sleep 600') => ({
  name,
  image,
  imagePullPolicy: 'Never',
  command: ['sh', '-c', script],
  resources,
});
const resizePolicy = [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' }];
const guaranteed = (cpu: string, memory: string) => ({ requests: { cpu, memory }, limits: { cpu, memory } });

describeRuntimes(
  'the cgroups above the containers of %s',
  (kind) => {
    const api = new FakeApiClient();
    const stopped = new AbortController();
    let host: ImageRuntime;
    let running: Promise<void>;

    const driver = () => host.runtime.cgroupDriver ?? 'cgroupfs';
    const cgroupOf = (path: string) => rename(driver() === 'systemd' ? sliceCgroupOf(path) : path);
    const podNamed = (name: string) => api.get<Pod>('pods', name, 'default')!;
    const statusOf = (name: string) => podNamed(name).status?.containerStatuses?.[0];

    /** Returns the CPU weight, the CPU limit in millicores and the memory limit in MiB, or undefined without the cgroup. */
    function settingsOf(path: string) {
      const names = isUnified
        ? ['cpu.weight', 'cpu.max', 'memory.max']
        : ['cpu.shares', 'cpu.cfs_quota_us', 'memory.limit_in_bytes'];
      const files = names.map(
        (name) => `/sys/fs/cgroup/${isUnified ? '' : name.split('.')[0]}${cgroupOf(path)}/${name}`,
      );
      if (!files.some((file) => existsSync(file))) return undefined;
      return files.map((file, i) => {
        const value = Number(readFileSync(file, 'utf8').split(' ')[0]);
        return value > 0 && Number.isSafeInteger(value) ? value / [1, 100, mebibyte][i] : 'max';
      });
    }

    async function start(name: string, spec: object): Promise<string> {
      const pod = podOf({
        metadata: { name, uid: `${name}-${process.pid}` },
        spec: { hostNetwork: true, restartPolicy: 'Never', terminationGracePeriodSeconds: 1, ...spec },
      });
      api.put('pods', pod);
      await eventually(() => podNamed(name).status).toMatchObject({
        phase: expect.stringMatching(/Running|Failed/),
      });
      return cgroupParentOf(pod);
    }

    function resize(name: string, spec: object): void {
      api.put('pods', { ...podNamed(name), spec: { ...podNamed(name).spec, ...spec } });
    }

    beforeAll(async () => {
      host = await openImageRuntime(kind);
      await host.import(image, [shellLayer('dd')]);
      const { disk, files, processes } = platform;
      const listen = { host: '127.0.0.1', port: 0 };
      running = new Kubelet(
        { ...platform, disk: renaming(disk), files: renaming(files), processes: renaming(processes) },
        {
          nodeName: 'node-1',
          client: api,
          listen,
          advertise: listen,
          tls: 'none',
          podCidr: '127.20.0.0/24',
          dataDirectory: host.directory,
          capacity: { cpu: '4', memory: '1Gi', pods: '10' },
          reserved: { cpu: '500m', memory: '512Mi' },
          eviction: { hard: { 'memory.available': '384Mi' } },
          nodeInfo: {},
          podPidsLimit: 64,
          timing: { ...fastKubeletTiming, evictionMillis: 500, podSyncRetryMillis: 200 },
          serviceAddress: (clusterIP) => clusterIP,
          runtime: renaming(host.runtime),
          cgroupDriver: driver(),
        },
      ).run(stopped.signal);
    }, 120_000);

    afterEach(async () => {
      const pods = api.list<Pod>('pods');
      for (const { metadata } of pods) api.delete('pods', metadata.name, 'default', 0);
      for (const pod of pods) await eventually(() => settingsOf(cgroupParentOf(pod))).toBeUndefined();
      await eventually(() => settingsOf('/kubepods/burstable')).toEqual([weight(2, 1), 'max', 'max']);
    }, 120_000);

    afterAll(async () => {
      stopped.abort();
      await running;
      await host.restart();
      await host.close();
      for (const name of ['burstable', 'besteffort']) await removeCgroups(cgroupOf(`/kubepods/${name}`));
    }, 120_000);

    it("limits a pod's processes", async () => {
      const script = 'i=0; while [ $((i += 1)) -le 64 ]; do sleep 600 & done';
      await start('many', {
        containers: [{ ...container('a', {}, script), terminationMessagePolicy: 'FallbackToLogsOnError' }],
      });
      await eventually(() => statusOf('many')?.state?.terminated?.message).toContain("can't fork");
    });

    it('weights pods and classes by their requests, and limits all pods together', async () => {
      const [large, small, none] = await Promise.all([
        start('large', {
          containers: [
            container('a', guaranteed('1', '32Mi')),
            container('b', { requests: { cpu: '500m' } }),
          ],
        }),
        start('small', { containers: [container('a', { requests: { cpu: '250m' } })] }),
        start('none', { containers: [container('a')] }),
      ]);
      expect(
        [large, small, none, '/kubepods/burstable', '/kubepods/besteffort', '/kubepods'].map(settingsOf),
      ).toEqual([
        [weight(1536, 59), 'max', 'max'],
        [weight(256, 10), 'max', 'max'],
        [weight(2, 1), 'max', 'max'],
        [weight(1792, 69), 'max', 'max'],
        [weight(2, 1), 'max', 'max'],
        [weight(3584, 137), 'max', 512],
      ]);
      resize('small', { containers: [container('a', { requests: { cpu: '500m' } })] });
      await eventually(() => settingsOf('/kubepods/burstable')).toEqual([weight(2048, 79), 'max', 'max']);
    });

    it.each([
      ['its containers', 0, (resources) => ({ containers: [container('a', resources)] })],
      ['pod-level resources', 0, (resources) => ({ resources, containers: [container('a')] })],
      [
        'restarts',
        2,
        (resources) => ({
          restartPolicy: 'OnFailure',
          containers: [{ ...container('a', resources), resizePolicy }],
        }),
      ],
    ])('resizes a pod with %s, up and down', async (title, restartCount, specOf) => {
      const name = title.slice(0, 3);
      const path = await start(name, specOf(guaranteed('500m', '64Mi')));
      expect(settingsOf(path)).toEqual([weight(512, 20), 500, 64]);
      for (const [shares, cpu, memory] of [
        [weight(1024, 39), 1000, 96],
        [weight(256, 10), 250, 48],
      ]) {
        resize(name, specOf(guaranteed(`${cpu}m`, `${memory}Mi`)));
        await eventually(() => settingsOf(path)).toEqual([shares, cpu, memory]);
        await eventually(() =>
          podNamed(name).status?.conditions?.filter(({ type }) => type.includes('Resize')),
        ).toEqual([]);
        await eventually(() => statusOf(name)?.resources).toEqual(
          podNamed(name).spec.containers[0].resources,
        );
      }
      expect(statusOf(name)).toMatchObject({ restartCount, state: { running: {} } });
    });

    it('counts OOM kills of a child and of the main process', async () => {
      const hog = 'dd if=/dev/zero of=/dev/null bs=64M count=1';
      const limits = guaranteed('1', '32Mi');
      await start('counted', {
        containers: [
          container('a', limits, `${hog}; exec sleep 600`),
          container('b', limits, `sleep 1; exec ${hog}`),
          container('c', limits),
        ],
      });
      const renamed = { ...platform, disk: renaming(platform.disk), files: renaming(platform.files) };
      const cgroups = await NodeCgroups.open(renamed, {
        cgroupDriver: driver(),
        capacity: { cpu: '4', memory: '1Gi' },
      });
      const meter = new ActivityMeter(renamed, host.runtime, cgroups);
      await eventually(async () => {
        const [{ oomKills }] = await meter.measure([podNamed('counted')]);
        return ['a', 'b', 'c'].map((name) => Math.sign(oomKills.get(name)?.total));
      }).toEqual([1, 1, 0]);
    });

    if (isUnified) {
      it('kills the whole container when one of its processes runs out of memory', async () => {
        const script = 'dd if=/dev/zero of=/dev/null bs=64M count=1; exec sleep 600';
        await start('worker', { containers: [container('a', guaranteed('1', '32Mi'), script)] });
        await eventually(() => statusOf('worker')?.state).toMatchObject({
          terminated: { reason: 'OOMKilled', exitCode: 137 },
        });
      });
    }

    // This test is the last, because the node then reports memory pressure.
    it('evicts a pod when the pods near their common limit, although the host has memory left', async () => {
      await start('hog', { containers: [container('a', {}, 'dd if=/dev/zero bs=150M count=1 | sleep 600')] });
      await eventually(() => podNamed('hog').status).toMatchObject({ phase: 'Failed', reason: 'Evicted' });
    });
  },
  ['oci', 'namespaces', 'containerd'],
);
