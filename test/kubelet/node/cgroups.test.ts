/** Covers cgroup v2 and the systemd driver on any machine. cgroups.system.test.ts uses the machine's kernel. */
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';

import { readHostMemory, readHostPids } from '../../../src/host/host-cgroup.ts';
import { containerResourcesOf } from '../../../src/kubelet/container/resources.ts';
import { NodeCgroups } from '../../../src/kubelet/node/cgroups.ts';
import { defaultReservedMebibytes } from '../../../src/kubelet/node/default-limits.ts';
import { PodCgroup } from '../../../src/kubelet/pod/cgroups.ts';
import { resourcesMessage } from '../../../src/kubelet/runtime/cri/configs.ts';
import { Cgroups } from '../../../src/kubelet/runtime/isolation/cgroups.ts';
import { DiskError } from '../../../src/platform/errors.ts';
import { LastingErrors } from '../../../src/platform/lasting-errors.ts';
import { podOf } from '../objects.ts';
import { propertyRuns } from '../../thorough.ts';

/** A host with cgroup v2. `files` has the last value written to each file below /sys/fs/cgroup. */
function fakeHost() {
  const files: Record<string, string> = { 'cgroup.controllers': 'cpu memory pids' };
  files['/proc/self/uid_map'] = '0 0 4294967295';
  const open = async (path: string) => {
    const name = path.replace('/sys/fs/cgroup/', '');
    return {
      read: async (offset: number) => Buffer.from(files[name] ?? '').subarray(offset),
      write: async (_offset, bytes) => void (files[name] = Buffer.from(bytes).toString()),
      close() {},
      [Symbol.asyncDispose]() {},
    };
  };
  const platform = {
    disk: { open, exists: async () => true, makeDirectory: vi.fn() },
    files: { setAccess() {} },
    processes: { spawn: vi.fn(async (_spec) => ({ exited: { exitCode: 0 } })) },
    logger: { warn: vi.fn() },
    lastingErrors: new LastingErrors({ monotonicMillis: () => 0 }),
  };
  const openNode = (options = {}) =>
    NodeCgroups.open(platform, {
      cgroupDriver: 'cgroupfs',
      capacity: { cpu: '2', memory: '1G' },
      ...options,
    });
  return { files, platform, openNode };
}

const podWith = (memory: string) =>
  podOf({ container: { resources: { requests: { cpu: '1' }, limits: { cpu: '1505m', memory } } } });
const resized = async () => ({ actual: new Map() });

it('lowers the memory limit of a pod only once it uses less, and reports the wait once', async () => {
  const { files, openNode } = fakeHost();
  const [pod, events, path] = [podWith('9M'), { record: vi.fn() }, 'kubepods/burstable/podu1'];
  const cgroup = new PodCgroup(await openNode(), pod, pod.spec, events);
  files[`${path}/memory.current`] = '5000000';
  for (let i = 0; i < 2; i++)
    expect((await cgroup.sync(podWith('4M').spec, resized)).condition).toMatchObject({ reason: 'Error' });
  expect([files[`${path}/memory.max`], cgroup.needsRetry]).toEqual(['9000000', true]);
  expect(events.record).toHaveBeenCalledOnce();
  files[`${path}/memory.current`] = '3000000';
  expect((await cgroup.sync(podWith('4M').spec, resized)).condition).toBeUndefined();
  expect(files).toMatchObject({
    [`${path}/memory.max`]: '4000000',
    [`${path}/cpu.max`]: '150500 100000',
    'kubepods/burstable/cpu.weight': '39',
  });
  expect(Object.keys(files).join()).not.toContain('oom.group');
});

const withDefaults = {
  defaultLimits: { pids: true, memory: true },
  machineUsage: () => ({ processes: { running: 100, max: 2000 } }),
  reserved: { memory: '400M' },
};

it.each([
  [{}, '750'],
  [{ podPidsLimit: 9 }, '9'],
  [{ podPidsLimit: -1 }, '4194304'],
])('keeps memory and PIDs from all pods, and limits each with %j', async (options, expected) => {
  const { files, openNode } = fakeHost();
  files['kubepods/pids.current'] = '0';
  const [node, pod] = [await openNode({ ...withDefaults, ...options }), podWith('9M')];
  await new PodCgroup(node, pod, pod.spec, {}).create(pod.spec);
  expect(files).toMatchObject({
    'kubepods/memory.max': '600000000',
    'kubepods/pids.max': '1500',
    'kubepods/burstable/podu1/pids.max': expected,
  });
});

it('applies no default limit that running pods have outgrown, as after an upgrade', async () => {
  const { files, openNode } = fakeHost();
  const podPath = 'kubepods/burstable/podu1';
  Object.assign(files, { 'kubepods/memory.max': '1000000000', 'kubepods/memory.current': '550000000' });
  for (const path of ['kubepods', podPath])
    Object.assign(files, { [`${path}/pids.max`]: 'max', [`${path}/pids.current`]: '1450' });
  const [node, pod] = [await openNode(withDefaults), podWith('9M')];
  const limitWith = async (requestedBytes, usedBytes) => {
    node.requestedMemory = () => requestedBytes;
    files['kubepods/memory.current'] = String(usedBytes);
    await node.reconcile();
    expect((await node.podsMemory()).total).toBe(Number(files['kubepods/memory.max']));
    return files['kubepods/memory.max'];
  };
  await new PodCgroup(node, pod, pod.spec, {}).create(pod.spec);
  expect([files['kubepods/pids.max'], files[`${podPath}/pids.max`]]).toEqual(['max', 'max']);
  expect(await limitWith(undefined, 1e8)).toBe('1000000000');
  expect(await limitWith(0, 5.5e8)).toBe('1000000000');
  expect(await limitWith(7e8, 1e8)).toBe('1000000000');
  expect(await limitWith(5e8, 1e8)).toBe('600000000');
  expect(await limitWith(7e8, 5.5e8)).toBe('600000000');
});

it('reserves more memory beside a server, but never more than half', () => {
  const reserved = (gibibytes) =>
    [false, true].map((hasServer) => defaultReservedMebibytes(gibibytes * 2 ** 30, hasServer));
  expect([1, 2, 64].map(reserved)).toEqual([
    [256, 512],
    [256, 768],
    [256, 2048],
  ]);
});

it.each([
  [
    {
      'pids.max': '9\n',
      'pids.current': '4\n',
      'memory.max': '90\n',
      'memory.current': '50\n',
      'memory.stat': 'inactive_file 10\n',
    },
    [
      { max: 9, used: 4 },
      { max: 90, used: 40 },
    ],
  ],
  [
    {
      'pids/pids.max': '9\n',
      'pids/pids.current': '4\n',
      'memory/memory.limit_in_bytes': '90\n',
      'memory/memory.usage_in_bytes': '50\n',
    },
    [
      { max: 9, used: 4 },
      { max: 90, used: 50 },
    ],
  ],
  [{ 'pids.max': 'max\n', 'memory/memory.limit_in_bytes': '9223372036854771712\n' }, [undefined, undefined]],
])("reads the limits of the host's own cgroup from %j", (files, expected) => {
  const read = (path) => files[path.replace('/sys/fs/cgroup/', '')] ?? '';
  expect([readHostPids(read), readHostMemory(read)]).toEqual(expected);
});

it('kills the processes of a cgroup without starting one, also those that fork meanwhile', async () => {
  const { files, platform } = fakeHost();
  const cgroups = await Cgroups.detect(platform);
  await cgroups.kill('/pod/main');
  expect(files['pod/main/cgroup.kill']).toBe('1');
  platform.disk.exists = async () => false;
  files['pod/main/cgroup.procs'] = '7\n8\n';
  platform.processes.signalProcess = vi.fn(() => (files['pod/main/cgroup.procs'] = '8\n9\n'));
  await cgroups.kill('/pod/main');
  expect(platform.processes.signalProcess.mock.calls).toEqual([7, 8, 9].map((pid) => [pid, 'KILL']));
  expect(platform.processes.spawn).not.toHaveBeenCalled();
});

it('has the OOM killer kill a whole container, under both runtimes', async () => {
  const { files, platform } = fakeHost();
  await (await Cgroups.detect(platform)).update('/pod/main', {});
  expect(files['pod/main/memory.oom.group']).toBe('1');
  expect(resourcesMessage({}, true).unified).toEqual([{ key: 'memory.oom.group', value: '1' }]);
  expect(resourcesMessage({}, false).unified).toBeUndefined();
});

it('sets each change of a slice through systemd, once', async () => {
  const { platform, openNode } = fakeHost();
  const [node, pod] = [await openNode({ cgroupDriver: 'systemd' }), podWith('9M')];
  await new PodCgroup(node, pod, pod.spec, {}).sync(pod.spec, resized);
  await node.reconcile();
  expect(platform.processes.spawn.mock.calls.map(([{ command }]) => command.slice(4).join(' '))).toEqual([
    'kubepods.slice CPUWeight=79 CPUQuota= MemoryMax=1000000000',
    'kubepods-burstable.slice CPUWeight=39 CPUQuota= MemoryMax=infinity',
    'kubepods-besteffort.slice CPUWeight=1 CPUQuota= MemoryMax=infinity',
    'kubepods-burstable-podu1.slice CPUWeight=39 CPUQuota=151% MemoryMax=9000000',
  ]);
});

it('warns about a reservation that leaves no memory, and about cgroups that it cannot write', async () => {
  const { files, platform, openNode } = fakeHost();
  await (await openNode({ reserved: { memory: '2G' } })).reconcile();
  expect(files['kubepods/memory.max']).toBe('max');
  platform.disk.makeDirectory.mockRejectedValue(new DiskError('EACCES', '/sys/fs/cgroup', 'denied'));
  expect(await openNode()).toBeUndefined();
  expect(platform.logger.warn).toHaveBeenCalledTimes(2);
  expect(platform.lastingErrors.list()).toMatchObject([{ component: 'pod limits' }]);
});

it.each([
  ['cpu memory', {}, []],
  ['cpu pids', {}, ['memory limits are not enforced']],
  ['memory pids', {}, ['CPU requests and limits are not enforced']],
  ['cpu memory', { podPidsLimit: 9 }, ['the limits of --pod-max-pids are not enforced']],
])('reports what the controllers "%s" cannot enforce with %j', async (controllers, options, expected) => {
  const { files, platform, openNode } = fakeHost();
  files['cgroup.controllers'] = controllers;
  await openNode(options);
  expect(platform.lastingErrors.list().map(({ object }) => object)).toEqual(expected);
});

it('reports no missing controller in a user namespace', async () => {
  const { files, platform, openNode } = fakeHost();
  Object.assign(files, { 'cgroup.controllers': 'pids', '/proc/self/uid_map': '0 1000 1' });
  await openNode();
  expect(platform.lastingErrors.list()).toEqual([]);
});

it("restores a pod's removed cgroup before a container restarts", async () => {
  const { files, platform, openNode } = fakeHost();
  const [pod, limit] = [podWith('9M'), 'kubepods/burstable/podu1/memory.max'];
  const cgroup = new PodCgroup(await openNode(), pod, pod.spec, {});
  await cgroup.create(pod.spec);
  delete files[limit];
  platform.disk.exists = async () => false;
  await cgroup.prepareStart(pod.spec);
  expect(files[limit]).toBe('9000000');
});

it('writes the classes twice for any number of pods that start together, with the final sum', async () => {
  const { files, platform, openNode } = fakeHost();
  const node = await openNode();
  await Promise.all(
    Array.from({ length: 20 }, (_, i) => node.setCpuRequest(`/kubepods/burstable/pod${i}`, 50)),
  );
  expect(platform.disk.makeDirectory.mock.calls.filter(([path]) => path.endsWith('/kubepods'))).toHaveLength(
    2,
  );
  expect(files['kubepods/burstable/cpu.weight']).toBe('39');
});

it("keeps a pod's limits above those of its containers during resizes, and ends at their sum", async () => {
  const amounts = fc.integer({ min: 10, max: 4000 });
  const limits = fc.record({ cpu: amounts, memory: amounts });
  const sizes = fc.array(fc.tuple(limits, limits), { minLength: 2, maxLength: 4 });
  const path = 'kubepods/burstable/podu1';
  await fc.assert(
    fc.property(sizes, async (steps) => {
      const { files, platform, openNode } = fakeHost();
      const [node, cgroups] = [await openNode(), await Cgroups.detect(platform)];
      const read = (child) =>
        ['cpu', 'memory'].map((name) => parseInt(files[`${path}${child}/${name}.max`] ?? '0', 10));
      const spare = () => read('').map((limit, i) => limit - read('/0')[i] - read('/1')[i]);
      let cgroup;
      for (const step of steps) {
        const containers = step.map(({ cpu, memory }, i) => ({
          name: `${i}`,
          resources: { requests: { cpu: '1m' }, limits: { cpu: `${cpu}m`, memory: `${memory}M` } },
        }));
        const pod = { ...podWith('9M'), spec: { containers } };
        cgroup ??= new PodCgroup(node, pod, pod.spec, {});
        await cgroup.sync(pod.spec, async () => {
          const before = spare();
          for (const each of containers)
            await cgroups.update(`/${path}/${each.name}`, containerResourcesOf(pod, each, {}));
          expect(Math.min(...before, ...spare())).toBeGreaterThanOrEqual(0);
          return resized();
        });
        expect([read('/0'), read('/1')]).toEqual(step.map(({ cpu, memory }) => [cpu * 100, memory * 1e6]));
        expect(spare()).toEqual([0, 0]);
      }
    }),
    { numRuns: propertyRuns(20) },
  );
});
