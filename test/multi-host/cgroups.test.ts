/**
 * The cgroups of test hosts and of their pods, in the version that the machine has. test/vm/hosts.vm.ts also runs
 * this file under emulation, so it must stay cheap.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { hasCpuQuotas } from '../../sim/live/node-cpus.ts';
import { adminKubeconfig } from '../../sim/test-hosts/hosted-cluster.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { pods } from '../../src/client/resources.ts';
import { cgroupParentOf } from '../../src/kubelet/container/resources.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { testRunawayWorkloads } from './runaway-workloads.ts';
import { TestCluster } from './test-cluster.ts';

const isUnified = existsSync('/sys/fs/cgroup/cgroup.controllers');
const memoryLimitBytes = 32 << 20;
/** Fills a buffer of twice the limit. */
const exceedMemory = ['dd', 'if=/dev/zero', 'of=/dev/null', `bs=${2 * memoryLimitBytes}`, 'count=1'];

function testHostCgroups(init: 'bash' | 'systemd'): void {
  let hosts, host;

  beforeAll(async () => {
    hosts = await TestHosts.create(1, { init, diskMegabytes: 256 });
    [host] = hosts.all;
  });

  afterAll(() => hosts?.close());

  it('can limit the CPU, memory and processes of a cgroup of its own', async () => {
    // Version 2 rejects the first write if the host's root cgroup has a process or lacks a controller.
    const script = isUnified
      ? 'echo +cpu +memory +pids >cgroup.subtree_control; mkdir child; ls child'
      : 'for controller in cpu memory pids; do mkdir $controller/child; ls $controller/child; done';
    const { stdout, stderr } = await host.run('sh', ['-ec', `cd /sys/fs/cgroup; ${script}`]);
    const limits = isUnified ? ['cpu.max', 'memory.max'] : ['cpu.cfs_quota_us', 'memory.limit_in_bytes'];
    expect(stdout.split('\n'), stderr).toEqual(expect.arrayContaining([...limits, 'pids.max']));
    expect(hasCpuQuotas(host)).toBe(true);
  });

  it('has a memory limit, which swap does not extend, until its next power cut', async () => {
    // The OOM killer must choose this command. The shell must survive it, also after systemd has noticed the kill.
    const script = `choom -n 1000 -- ${exceedMemory.join(' ')}; code=$?; sleep 0.5; echo $code`;
    const run = () => host.run('sh', ['-c', script]);
    host.limitMemory(memoryLimitBytes);
    expect(await run()).toMatchObject({ code: 0, stdout: '137\n' });
    await host.crash();
    await host.boot();
    expect(await run()).toMatchObject({ code: 0, stdout: '0\n' });
  });
}

describe('a test host', requires('test-hosts'), () => testHostCgroups('bash'));
describe('a test host with systemd', requires('systemd-hosts'), () => testHostCgroups('systemd'));

describe('pods with limits on two hosts', { ...requires('test-hosts', 'kubectl'), timeout: 180_000 }, () => {
  const namespace = 'default';
  const names = ['h1', 'h2'];
  const patiently = { timeout: 90_000, interval: 1000 };
  let hosts, client;

  const get = (name) => client.resource(pods).get(name, namespace);
  const readText = async (path) => {
    const args = [`--kubeconfig=${adminKubeconfig}`, 'get', `--raw=${path}`];
    const { stdout, stderr } = await hosts.all[0].run(findTool('kubectl'), args);
    return stdout + stderr;
  };
  const create = (name, nodeName, command, limits) => {
    const containers = [{ name: 'main', image: 'host', command, resources: { limits } }];
    const spec = { nodeName, restartPolicy: 'Never', terminationGracePeriodSeconds: 1, containers };
    // Admission rejects pods until the namespace has its service account.
    return vi.waitFor(() => client.resource(pods).create({ metadata: { name, namespace }, spec }), patiently);
  };
  const hostsWithCgroupOf = (pod) =>
    hosts.all
      .filter((host) => host.cgroupDirectories().some((root) => existsSync(join(root, cgroupParentOf(pod)))))
      .map(({ name }) => name);

  beforeAll(async () => {
    hosts = await TestHosts.create(names);
    const [server] = hosts.all;
    const cluster = new TestCluster(server);
    await cluster.startServer(server);
    await Promise.all(hosts.all.map((host) => cluster.startAgent(host)));
    client = cluster.client(server).withTimeout(30_000);

    const files = isUnified ? 'memory.max cpu.max' : 'memory/memory.limit_in_bytes cpu/cpu.cfs_quota_us';
    const script = `cd /sys/fs/cgroup; cat ${files}; timeout 2 sh -c 'while :; do :; done'; exec sleep 600`;
    const limits = { cpu: '100m', memory: String(memoryLimitBytes) };
    for (const name of names) await create(`on-${name}`, name, ['sh', '-c', script], limits);
  }, 180_000);

  afterAll(() => hosts?.close());

  it.each(names)('see their limits, in a cgroup that only %s has', async (name) => {
    const expected = `${memoryLimitBytes}\n${isUnified ? '10000 100000' : '10000'}\n`;
    const readLog = () => readText(`/api/v1/namespaces/${namespace}/pods/on-${name}/log`);
    await expect.poll(readLog, patiently).toBe(expected);
    expect(hostsWithCgroupOf(await get(`on-${name}`))).toEqual([name]);
  });

  it.each(names)('are throttled and measured on %s', async (name) => {
    const metrics = ['cpu_usage_seconds_total', 'cpu_cfs_throttled_periods_total', 'memory_rss', 'threads'];
    await vi.waitFor(async () => {
      const page = await readText(`/api/v1/nodes/${name}/proxy/metrics/cadvisor`);
      const lines = page.split('\n').filter((line) => line.includes('container="main"'));
      for (const metric of metrics) {
        const samples = lines.filter((line) => line.startsWith(`container_${metric}{`));
        expect(samples, metric).toEqual([expect.stringContaining(`pod="on-${name}"`)]);
        expect(Number(/\} (\S+)/.exec(samples[0])[1]), metric).toBeGreaterThan(0);
      }
    }, patiently);
  });

  it('are killed if they exceed their memory limit', async () => {
    await create('oom', 'h2', exceedMemory, { memory: String(memoryLimitBytes) });
    const readState = async () => (await get('oom')).status.containerStatuses?.[0].state;
    await expect.poll(readState, patiently).toMatchObject({ terminated: { reason: 'OOMKilled' } });
    expect((await get('on-h2')).status.phase).toBe('Running');
  });

  it('leave no cgroup when they are deleted', async () => {
    const pod = await get('on-h2');
    await client.resource(pods).delete('on-h2', { namespace });
    await expect.poll(() => hostsWithCgroupOf(pod), patiently).toEqual([]);
  });
});

describe('a server with runaway pods', { ...requires('test-hosts', 'kubectl'), timeout: 300_000 }, () =>
  testRunawayWorkloads(['h1']),
);
