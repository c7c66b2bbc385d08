import { isNodeReady, isOutOfService } from '../../../../src/api/nodes/node-state.ts';
import { allContainers } from '../../../../src/api/pods/all-containers.ts';
import { attachmentName } from '../../../../src/api/storage/attachment-name.ts';
import { allowsManyNodes, csiVolumeName, uniqueVolumeName } from '../../../../src/api/storage/binding.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import type { VolumeAttachment } from '../../../../src/api/types/storage.ts';
import { csiNodes, nodes, persistentVolumes, volumeAttachments } from '../../../../src/client/resources.ts';
import { disksOf, isReachableFrom, needsAttachment } from '../../../cluster/cloud/disks.ts';
import type { VolumeFact } from '../../../cluster/cloud/volume-facts.ts';
import { isKind, type ClusterState, type ContainerProcess } from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';
import { isFromUser } from '../control-plane-users.ts';
import { forcedDetachMillis } from './attachment-rules.ts';

/** A volume that is staged on a node. */
interface Mount extends Pick<VolumeFact, 'node' | 'volume' | 'isLost'> {
  readonly sinceMillis: number;
  /** Whether each target path is writable. */
  readonly targets: Map<string, boolean>;
  /** Set once the disk has been detached, which makes its writes fail. */
  isFenced: boolean;
}

/**
 * Checks the calls that the simulated CSI driver receives:
 * - A volume for one node is never writable on two.
 * - A volume is attached, staged, published and used by containers in this order, and released in reverse order.
 * - A staged volume is detached only from a node that was deleted, out of service, or lost for six minutes.
 */
export class VolumeRules implements Checker {
  readonly name = 'volume-rules';
  readonly factTypes: readonly FactType[] = ['volume-called', 'object-changed', 'container-changed'];
  exercised = false;
  /** By the name of the volume's attachment to the node. */
  readonly #mounts = new Map<string, Mount>();
  /** The nodes that were ever deleted or out of service. A controller may act on that much later. */
  readonly #abandoned = new Set<string>();
  /** The nodes that ever stopped being ready. */
  readonly #lost = new Set<string>();
  /** The attachments that were ever deleted by force. */
  readonly #forced = new Set<string>();

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    for (const [name, { isLost }] of this.#mounts) if (isLost()) this.#mounts.delete(name);
    const message = this.#check(observation, state);
    return message === undefined
      ? undefined
      : { checker: this.name, atMillis: observation.atMillis, message };
  }

  #check(fact: Observation, state: ClusterState): string | undefined {
    if (fact.type === 'volume-called') {
      this.exercised = true;
      const problem = this.#called(fact, state);
      return problem && `volume ${fact.volume.volumeHandle} on ${fact.node} ${problem}`;
    }
    if (fact.type === 'container-changed')
      return fact.change === 'started' ? this.#started(fact.process, state) : undefined;
    if (fact.type !== 'object-changed') return undefined;
    const { object, previous, change } = fact;
    if (isKind(object, nodes)) {
      if (change === 'DELETED' || isOutOfService(object)) this.#abandoned.add(object.metadata.name);
      if (previous && isKind(previous, nodes) && isNodeReady(previous) && !isNodeReady(object))
        this.#lost.add(object.metadata.name);
    }
    return isKind(object, volumeAttachments) ? this.#attachmentChanged(object, fact) : undefined;
  }

  #attachmentChanged(
    { metadata: { name, deletionTimestamp }, spec: { nodeName } }: VolumeAttachment,
    { change, previous, request, atMillis }: Observation & { type: 'object-changed' },
  ): string | undefined {
    const mount = this.#mounts.get(name);
    const isRequested =
      (change === 'DELETED' || deletionTimestamp !== undefined) &&
      previous?.metadata.deletionTimestamp === undefined;
    const isOverdue = this.#lost.has(nodeName) && atMillis - (mount?.sinceMillis ?? 0) >= forcedDetachMillis;
    if (isRequested && (isOverdue || this.#abandoned.has(nodeName) || (request && isFromUser(request))))
      this.#forced.add(name);
    if (mount === undefined || change !== 'DELETED') return undefined;
    mount.isFenced = true;
    return this.#forced.has(name)
      ? undefined
      : `volume ${mount.volume.volumeHandle} was detached from ${nodeName} while it was staged`;
  }

  #called(
    { node, volume, call, isLost, atMillis }: Observation & VolumeFact,
    state: ClusterState,
  ): string | undefined {
    const name = attachmentName(volume, node);
    const mount = this.#mounts.get(name);
    if (call.action === 'unpublish') {
      mount?.targets.delete(call.path);
      const user = state.containers().find(({ podUid }) => call.path.includes(podUid));
      return user && `was unpublished while container ${user.container} of pod ${user.pod} was running`;
    }
    if (call.action === 'unstage') {
      this.#mounts.delete(name);
      return (mount?.targets.size ?? 0) > 0 ? 'was unstaged while it was published' : undefined;
    }
    if (!isReachableFrom(node, volume, state))
      return this.#forced.has(name) ? undefined : 'was mounted without being attached';
    if (call.action !== 'publish') {
      this.#mounts.set(name, {
        node,
        volume,
        isLost,
        sinceMillis: atMillis,
        targets: new Map(),
        ...mount,
        isFenced: false,
      });
      return undefined;
    }
    if (mount === undefined) return 'was published without being staged';
    mount.targets.set(call.path, call.isWritable);
    const other = call.isWritable ? this.#otherWriter(mount, state) : undefined;
    return other && `became writable while it was writable on ${other.node}`;
  }

  #otherWriter({ node, volume }: Mount, state: ClusterState): Mount | undefined {
    const name = csiVolumeName(volume);
    const isShared = state
      .list(persistentVolumes)
      .some((each) => uniqueVolumeName(each) === name && allowsManyNodes(each.spec));
    // Kubernetes enforces access modes only through attachments.
    if (isShared || !needsAttachment(volume, state)) return undefined;
    return [...this.#mounts.values()].find(
      (other) =>
        other.node !== node &&
        csiVolumeName(other.volume) === name &&
        !other.isFenced &&
        [...other.targets.values()].includes(true),
    );
  }

  #started({ node, podUid, container }: ContainerProcess, state: ClusterState): string | undefined {
    const pod = state.byUid(podUid) as Pod | undefined;
    // Without a driver, simulated nodes replace CSI volumes with directories.
    if (pod === undefined || state.list(csiNodes).length === 0) return undefined;
    const { volumeMounts = [], volumeDevices = [] } =
      allContainers(pod.spec).find(({ name }) => name === container) ?? {};
    const volumes = (pod.spec.volumes ?? []).filter(({ name }) =>
      [...volumeMounts, ...volumeDevices].some((each) => each.name === name),
    );
    const missing = disksOf({ ...pod, spec: { ...pod.spec, volumes } }, state).find(({ spec }) => {
      const paths = this.#mounts.get(attachmentName(spec.csi!, node))?.targets.keys() ?? [];
      return ![...paths].some((path) => path.includes(podUid));
    });
    return (
      missing &&
      `container ${container} of pod ${pod.metadata.name} started on ${node} before volume ${missing.metadata.name} was published`
    );
  }
}
