/**
 * Measures network traffic, disk I/O and OOM kills. CRI reports too little of these, so they are read from the kernel
 * for every runtime, as cAdvisor does.
 */

import type { Pod } from '../../api/types/pod.ts';
import { DiskError } from '../../platform/errors.ts';
import type { DiskSpace } from '../../platform/files.ts';
import type { Platform } from '../../platform/platform.ts';
import { cgroupParentOf } from '../container/resources.ts';
import { readKernelFile } from '../runtime/isolation/host-access.ts';
import { findMountOf, readMountTable } from '../runtime/isolation/mount-table.ts';
import type { Runtime, RuntimeContainer } from '../runtime/runtime.ts';
import type { NodeCgroups } from './cgroups.ts';
import { parseInterfaces, parsePartitions, type DiskIo, type InterfaceTraffic } from './io-counters.ts';

/** How many processes of a container are examined. The first ones may be the runtime's, in the host's network. */
const processesMax = 16;
/** The host's ends of the pods' interfaces, whose traffic is reported for the pods. */
const podLinkName = /^(veth|drydock0-\d)/;

export interface PodActivity {
  readonly pod: Pod;
  /** Empty for a pod in the host's network, whose traffic is counted with the node's. */
  readonly interfaces: readonly InterfaceTraffic[];
  readonly disks: readonly (DiskIo & { readonly name: string; readonly containerId: string })[];
  /** By container name. */
  readonly oomKills: ReadonlyMap<string, OomKills>;
}

export interface NodeActivity {
  readonly interfaces: readonly InterfaceTraffic[];
  /** The device and the space of the file system that has the kubelet's directory. */
  readonly device: string;
  readonly space: DiskSpace;
}

/** The count spans restarts, because a kill usually removes the cgroup before the next scrape. */
interface OomKills {
  readonly attempt: number;
  readonly ofEarlierAttempts: number;
  readonly total: number;
}

export class ActivityMeter {
  readonly #platform: Platform;
  readonly #runtime: Runtime;
  readonly #cgroups: NodeCgroups;
  /** By the UID of the pods that were last measured. */
  readonly #oomKills = new Map<string, Map<string, OomKills>>();

  constructor(platform: Platform, runtime: Runtime, cgroups: NodeCgroups) {
    this.#platform = platform;
    this.#runtime = runtime;
    this.#cgroups = cgroups;
  }

  async measure(pods: readonly Pod[]): Promise<readonly PodActivity[]> {
    const current = new Set(pods.map(({ metadata }) => metadata.uid));
    for (const uid of this.#oomKills.keys()) if (!current.has(uid)) this.#oomKills.delete(uid);
    const uids = new Map((await this.#runtime.listPodSandbox()).map(({ id, config }) => [id, config.uid]));
    const containers = (await this.#runtime.listContainers()).toSorted((a, b) => a.attempt - b.attempt);
    const devices = parsePartitions((await readKernelFile(this.#platform.disk, '/proc/partitions')) ?? '');
    const activities: PodActivity[] = [];
    for (const pod of pods) {
      const own = containers.filter(({ sandboxId }) => uids.get(sandboxId) === pod.metadata.uid);
      activities.push(await this.#measurePod(pod, own, devices));
    }
    return activities;
  }

  async measureNode(directory: string): Promise<NodeActivity> {
    const { disk, files } = this.#platform;
    const interfaces = parseInterfaces((await readKernelFile(disk, '/proc/self/net/dev')) ?? '');
    const devices = parsePartitions((await readKernelFile(disk, '/proc/partitions')) ?? '');
    const { device = '' } = findMountOf(await readMountTable(disk), await files.resolve(directory)) ?? {};
    return {
      interfaces: interfaces.filter(({ name }) => !podLinkName.test(name)),
      device: devices.get(device) ?? device,
      space: await files.space(directory),
    };
  }

  async #measurePod(
    pod: Pod,
    containers: readonly RuntimeContainer[],
    devices: ReadonlyMap<string, string>,
  ): Promise<PodActivity> {
    const oomKills = this.#oomKills.getOrInsertComputed(pod.metadata.uid, () => new Map<string, OomKills>());
    const disks: PodActivity['disks'][number][] = [];
    const pids: string[] = [];
    for (const { id, name, attempt, state, reason } of containers) {
      const counters =
        state === 'Running' ? await this.#cgroups.readCounters(cgroupParentOf(pod), id) : undefined;
      const kills = counters?.oomKills ?? (reason === 'OOMKilled' ? 1 : 0);
      oomKills.set(name, withKills(oomKills.get(name), attempt, kills));
      if (counters === undefined) continue;
      pids.push(...counters.pids.slice(0, processesMax));
      for (const io of counters.disks)
        disks.push({ ...io, device: devices.get(io.device) ?? io.device, name, containerId: id });
    }
    const interfaces = pod.spec.hostNetwork === true ? [] : await this.#readInterfaces(pids);
    return { pod, interfaces, disks, oomKills };
  }

  async #readInterfaces(pids: readonly string[]): Promise<readonly InterfaceTraffic[]> {
    const host = await this.#networkOf('self');
    for (const pid of pids) {
      const network = await this.#networkOf(pid);
      if (network === undefined || network === host) continue;
      const interfaces = parseInterfaces(
        (await readKernelFile(this.#platform.disk, `/proc/${pid}/net/dev`)) ?? '',
      );
      if (interfaces.length > 0) return interfaces;
    }
    return [];
  }

  /** Identifies the network namespace of a process. Returns undefined if the process has exited. */
  async #networkOf(pid: string): Promise<string | undefined> {
    try {
      const { files } = this.#platform;
      // Each network namespace has its own inode for this file.
      const path = await files.resolve(`/proc/${pid}/net/dev`);
      return await files.withPinned(path, ({ identity }) => Promise.resolve(identity));
    } catch (error) {
      if (error instanceof DiskError) return undefined;
      throw error;
    }
  }
}

/** Includes the kills of one attempt. An attempt that is seen again is not counted twice. */
function withKills(known: OomKills | undefined, attempt: number, kills: number): OomKills {
  if (known === undefined) return { attempt, ofEarlierAttempts: 0, total: kills };
  if (attempt < known.attempt) return known;
  const ofEarlierAttempts = attempt === known.attempt ? known.ofEarlierAttempts : known.total;
  return { attempt, ofEarlierAttempts, total: Math.max(known.total, ofEarlierAttempts + kills) };
}
