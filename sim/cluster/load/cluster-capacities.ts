/**
 * Finds the capacity that a container means by a name: its node's disk, its claim's volume, or a counter.
 *
 * Invariants:
 * - All containers of a node or of the cluster get the same capacity for a name, unless it is per container.
 * - A volume has one holding, which outlives its containers, so its data remains after a restart.
 */

import { persistentVolumeClaims, persistentVolumes } from '../../../src/client/resources.ts';
import { objectLabel } from '../cluster-state.ts';
import type { RunningContainer } from '../containers/running-container.ts';
import { amountOf } from '../input/ranges.ts';
import { workloadOf } from '../pod-owner.ts';
import type { ServiceNetwork } from '../traffic/service-network.ts';
import { Capacity, Holding } from './capacity.ts';
import { fullBottleneck } from './claim-disk.ts';
import type { Counters } from './counters.ts';

export class ClusterCapacities {
  readonly #network: ServiceNetwork;
  readonly #counters: Counters;
  /** The disks and counters that containers share, by their subject and name. */
  readonly #shared = new Map<string, Capacity>();
  /** By the UID of a PersistentVolume. */
  readonly #volumes = new Map<string, Holding>();

  constructor(network: ServiceNetwork, counters: Counters) {
    this.#network = network;
    this.#counters = counters;
  }

  /** Returns a node's own counter, once a container has used it. */
  ofNode(node: string, name: string): Capacity | undefined {
    return this.#shared.get(`Node ${node} ${name}`);
  }

  holdingOf(running: RunningContainer, name: string, diskBytes: number): Holding | undefined {
    if (name === 'volume') return this.#volumeOf(running);
    const { node } = running.facts;
    const isDisk = name === 'disk';
    const counter = isDisk ? { capacity: diskBytes, per: 'node' as const } : this.#counters[name]!;
    const { capacity: size, per = 'cluster' } = counter;
    const workload = objectLabel(workloadOf(running.pod, this.#network.state));
    const subject = { cluster: 'Cluster', node: `Node ${node}`, container: workload }[per];
    const owner = { cluster: "the cluster's", node: "its node's", container: 'its' }[per];
    const capacity =
      this.#shared.get(`${subject} ${name}`) ??
      new Capacity({
        subject,
        resource: name,
        unit: isDisk ? 'bytes' : 'count',
        sizeOf: () => size,
        waits: this.#counters[name]?.exhausted === 'wait',
        clause: isDisk ? `the disk of ${node} was full` : `${owner} counter ${name} was used up`,
        remedy: `raise the capacity of ${isDisk ? 'the disk' : name}, or take less of it`,
      });
    if (per !== 'container') this.#shared.set(`${subject} ${name}`, capacity);
    if (isDisk) this.#network.world.host(node).disk.containerSpace = capacity;
    return new Holding(capacity);
  }

  #volumeOf({ pod, container, claim: name = '' }: RunningContainer): Holding | undefined {
    const { state } = this.#network;
    const claim = state.get(persistentVolumeClaims, pod.metadata.namespace, name);
    const volume = state.get(persistentVolumes, undefined, claim?.spec.volumeName ?? '');
    if (claim === undefined || volume === undefined) {
      state.gaps.add({
        subject: `container ${container.name} of ${objectLabel(workloadOf(pod, state))} uses \`volume\`, but mounts no writable claim`,
        remedy: 'mount one, or use `disk`',
      });
      return undefined;
    }
    // Only a CSI driver expands a volume. The API server rejects a larger request unless the class allows it.
    const sizeOf = (): number => {
      const { spec } = state.get(persistentVolumeClaims, pod.metadata.namespace, name) ?? claim;
      const requested = volume.spec.csi && spec.resources?.requests?.['storage'];
      return Math.max(amountOf(volume.spec.capacity?.['storage'] ?? 0), amountOf(requested ?? 0));
    };
    return this.#volumes.getOrInsertComputed(
      volume.metadata.uid,
      () =>
        new Holding(
          new Capacity({
            subject: objectLabel(claim),
            resource: 'volume',
            unit: 'bytes',
            sizeOf,
            ...fullBottleneck(name),
          }),
        ),
    );
  }
}
