import { describe, expect, it } from 'vitest';

import { renderMetrics } from '../../../src/base/metrics-text.ts';
import { ActivityMeter } from '../../../src/kubelet/node/activity.ts';
import { NodeCgroups } from '../../../src/kubelet/node/cgroups.ts';
import { activityMetrics } from '../../../src/kubelet/server/activity-metrics.ts';
import { DiskError } from '../../../src/platform/errors.ts';
import { podOf } from '../objects.ts';
import { silent } from '../worlds.ts';

const root = '/sys/fs/cgroup';
const scope =
  'kubepods.slice/kubepods-besteffort.slice/kubepods-besteffort-podu1.slice/cri-containerd-c0.scope';
const proc = {
  '/proc/partitions': 'major minor  #blocks  name\n\n 259        0  500107608 nvme0n1\n',
  '/proc/10/net/dev': '  host0: 9 9 9 9 0 0 0 0 9 9 9 9 0 0 0 0\n',
  '/proc/11/net/dev':
    '    lo: 9 9 9 9 0 0 0 0 9 9 9 9 0 0 0 0\n  eth0:1000  10 1 2 0 0 0 0  2000 20 3 4 0 0 0 0\n',
};
const versions = {
  v1: {
    '/proc/self/cgroup': '2:memory:/\n1:blkio:/\n',
    '/proc/self/mountinfo': ['memory', 'blkio']
      .map((name) => `2 1 0:1 / ${root}/${name} rw - cgroup cgroup rw,${name}\n`)
      .join(''),
    [`${root}/memory/${scope}/cgroup.procs`]: '10\n11\n',
    [`${root}/memory/${scope}/memory.oom_control`]: 'oom_kill_disable 0\noom_kill 2\n',
    [`${root}/blkio/${scope}/blkio.throttle.io_serviced_recursive`]:
      '259:0 Read 5\n259:0 Write 6\nTotal 11\n',
    [`${root}/blkio/${scope}/blkio.throttle.io_service_bytes_recursive`]:
      '259:0 Read 512\n259:0 Write 4096\n',
  },
  v2: {
    [`${root}/cgroup.controllers`]: 'cpu io memory pids\n',
    [`${root}/${scope}/container/cgroup.procs`]: '10\n11\n',
    [`${root}/${scope}/memory.events`]: 'oom 7\noom_kill 2\n',
    [`${root}/${scope}/io.stat`]: '7:0 259:0 rbytes=512 wbytes=4096 rios=5 wios=6 dbytes=0 dios=0\n',
  },
};

function diskOf(contents) {
  return {
    async open(path) {
      if (!(path in contents)) throw new DiskError('ENOENT', path);
      return {
        read: async (offset) => Buffer.from(contents[path]).subarray(offset),
        [Symbol.asyncDispose]() {},
      };
    },
    list: async (directory) =>
      Object.keys(contents)
        .filter((path) => path.startsWith(`${directory}/`))
        .map((path) => path.slice(directory.length).split('/')[1]),
  };
}

/** Returns a function that scrapes a pod whose container had the given attempts. Only process 11 is in its network. */
async function scraperOf(contents) {
  const disk = diskOf(contents);
  const files = {
    resolve: async (path) => path,
    withPinned: (path, work) => work({ identity: path.includes('/11/') ? 'pod' : 'host' }),
  };
  const platform = { disk, files, logger: silent };
  const cgroups = await NodeCgroups.open(platform, {
    cgroupDriver: 'systemd',
    capacity: { cpu: '1', memory: '1Gi' },
  });
  const runtime = { listPodSandbox: async () => [{ id: 's', config: { uid: 'u1' } }] };
  const meter = new ActivityMeter(platform, runtime, cgroups);
  return async (...attempts) => {
    runtime.listContainers = async () =>
      attempts.map((each, attempt) => ({
        id: `c${attempt}`,
        sandboxId: 's',
        name: 'main',
        attempt,
        ...each,
      }));
    return renderMetrics(activityMetrics(await meter.measure([podOf({})]))).match(/^container_.*/gm);
  };
}

describe.each(['v1', 'v2'])('the activity of containers under cgroup %s', (version) => {
  const running = { state: 'Running' };
  const killed = { state: 'Exited', reason: 'OOMKilled' };

  it('has the names and labels that dashboards query', async () => {
    const scrape = await scraperOf({ ...proc, ...versions[version] });
    const lines = await scrape(running);
    const select = (...labels) =>
      lines
        .filter((line) =>
          [...labels, 'namespace="default"', 'pod="web"'].every((each) => line.includes(each)),
        )
        .map((line) => line.replace(/\{.*\}/, ''));
    expect(select('container="main"', 'device="/dev/nvme0n1"')).toEqual([
      'container_fs_reads_bytes_total 512',
      'container_fs_reads_total 5',
      'container_fs_writes_bytes_total 4096',
      'container_fs_writes_total 6',
    ]);
    expect(select('interface=')).toEqual([
      'container_network_receive_bytes_total 1000',
      'container_network_receive_errors_total 1',
      'container_network_receive_packets_dropped_total 2',
      'container_network_receive_packets_total 10',
      'container_network_transmit_bytes_total 2000',
      'container_network_transmit_errors_total 3',
      'container_network_transmit_packets_dropped_total 4',
      'container_network_transmit_packets_total 20',
    ]);
  });

  it('counts each OOM kill once, in a series that outlasts restarts', async () => {
    const scrape = await scraperOf({ ...proc, ...versions[version] });
    const [series, count] = (await scrape(running)).at(-1).split(' ');
    expect(count).toBe('2');
    expect(await scrape(killed, running)).toEqual([`${series} 2`]);
    expect(await scrape(killed, killed)).toEqual([`${series} 3`]);
    expect(await scrape(killed, killed, running)).toEqual([`${series} 3`]);
  });
});

it("reports the node's interfaces and file system under the root cgroup", async () => {
  const disk = diskOf({
    '/proc/partitions': ' 8 1 500 sda1\n',
    '/proc/self/mountinfo': '2 1 8:1 / / rw - ext4 /dev/root rw\n',
    '/proc/self/net/dev': 'eth0: 7 0\ndrydock0-2: 9 0\n',
  });
  const files = { resolve: async (path) => path, space: async () => ({ totalBytes: 50, freeBytes: 20 }) };
  const node = await new ActivityMeter({ disk, files }).measureNode('/var/lib/kubelet');
  const labels = 'container="",id="/",image="",name="",namespace="",pod=""';
  expect(renderMetrics(activityMetrics([], node)).match(/^container_(fs|network_receive_bytes).*/gm)).toEqual(
    [
      `container_fs_limit_bytes{${labels},device="/dev/sda1"} 50`,
      `container_fs_usage_bytes{${labels},device="/dev/sda1"} 30`,
      `container_network_receive_bytes_total{${labels},interface="eth0"} 7`,
    ],
  );
});
