import type { CsiVolumeId } from '../../../src/api/types/storage.ts';
import { persistentVolumes } from '../../../src/client/resources.ts';
import { grpcCode } from '../../../src/grpc/status.ts';
import { problemOf } from '../../../src/kubelet/failures.ts';
import { PluginError } from '../../../src/kubelet/plugins/plugin-client.ts';
import { registrationService } from '../../../src/kubelet/plugins/registration.ts';
import type { Handlers } from '../../../src/kubelet/plugins/unary-methods.ts';
import { nodeCapability, nodeService } from '../../../src/kubelet/volumes/csi/messages.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { Host } from '../../engine/host.ts';
import { agentDirectory } from '../cluster-model.ts';
import type { ClusterState } from '../cluster-state.ts';
import type { FactSink } from '../observations.ts';
import { isReachableFrom } from './disks.ts';
import { servePlugin } from './serve-plugin.ts';
import type { VolumeCall } from './volume-facts.ts';

const root = `${agentDirectory}/kubelet`;
const registrationSocketOf = (driver: string): string => `${root}/plugins_registry/${driver}-reg.sock`;
/** The time until a new driver is served, or a failure is retried. */
const startMillis = 1000;
/** How soon a call that hangs continues after its fault has ended. */
const recoveryMillis = 250;

/**
 * The node's half of the StorageDriver. It serves the kubelet under the name of every driver that has a volume, and
 * restarts with the agent. It accepts calls in any order, so that only the cluster keeps a volume safe.
 */
export class NodePlugin {
  readonly #host: Host;
  readonly #platform: Platform;
  readonly #state: ClusterState;
  readonly #facts: FactSink | undefined;
  readonly #sockets = new Set<string>();
  /** The handles of the volumes that have a call in progress. */
  readonly #busy = new Set<string>();

  constructor(host: Host, state: ClusterState, facts: FactSink | undefined) {
    this.#host = host;
    this.#platform = host.platform;
    this.#state = state;
    this.#facts = facts;
  }

  async run(): Promise<void> {
    do {
      const drivers = this.#state.list(persistentVolumes).flatMap(({ spec }) => spec.csi?.driver ?? []);
      const unserved = new Set(drivers.filter((name) => !this.#sockets.has(registrationSocketOf(name))));
      for (const driver of unserved) await this.#serve(driver).catch(problemOf);
      if (unserved.size === 0) await this.#state.nextCreation(persistentVolumes);
    } while (await this.#platform.clock.sleep(startMillis));
  }

  async #serve(name: string): Promise<void> {
    const endpoint = `${root}/plugins/${name}/csi.sock`;
    if (!this.#sockets.has(endpoint))
      await servePlugin(this.#platform, endpoint, nodeService, this.#handlersOf(name));
    this.#sockets.add(endpoint);
    const socket = registrationSocketOf(name);
    await servePlugin(this.#platform, socket, registrationService, {
      GetInfo: () => ({ type: 'CSIPlugin', name, endpoint, supportedVersions: ['1.0.0'] }),
      NotifyRegistrationStatus: () => ({}),
    });
    this.#sockets.add(socket);
  }

  #handlersOf(driver: string): Handlers<typeof nodeService> {
    const call = (volumeHandle: string, details: VolumeCall) => this.#call({ driver, volumeHandle }, details);
    return {
      NodeGetInfo: () => ({ nodeId: this.#host.name }),
      NodeGetCapabilities: () => ({
        capabilities: [{ rpc: { type: nodeCapability.values.STAGE_UNSTAGE_VOLUME } }],
      }),
      NodeStageVolume: ({ volumeId }) => call(volumeId, { action: 'stage' }),
      NodeUnstageVolume: ({ volumeId }) => call(volumeId, { action: 'unstage' }),
      NodePublishVolume: ({ volumeId, targetPath: path, readonly }) =>
        call(volumeId, { action: 'publish', path, isWritable: !readonly }),
      NodeUnpublishVolume: ({ volumeId, targetPath: path }) => call(volumeId, { action: 'unpublish', path }),
    };
  }

  /** A call continues after its deadline, as a mount command does. */
  async #call(volume: CsiVolumeId, call: VolumeCall): Promise<object> {
    const host = this.#host;
    const { name: node, powerCuts } = host;
    const { volumeHandle } = volume;
    if (this.#busy.has(volumeHandle))
      throw new PluginError('an operation on the volume is in progress', grpcCode.aborted);
    this.#busy.add(volumeHandle);
    try {
      await this.#disturb('the storage system is unavailable', grpcCode.internal);
      if (call.action === 'publish') await this.#platform.disk.makeDirectory(call.path);
      this.#facts?.emit({
        type: 'volume-called',
        node,
        volume,
        call,
        isLost: () => host.powerCuts !== powerCuts,
      });
      if (!call.action.startsWith('un') && !isReachableFrom(node, volume, this.#state))
        throw new PluginError('the disk is not attached', grpcCode.failedPrecondition);
      await this.#disturb('the response was lost', grpcCode.deadlineExceeded);
      return {};
    } finally {
      this.#busy.delete(volumeHandle);
    }
  }

  async #disturb(message: string, code: number): Promise<void> {
    const { backends } = this.#host.points;
    const fault = backends.get('csi');
    if (fault === undefined) return;
    for (
      let leftMillis = fault.delayMillis();
      leftMillis > 0 && backends.has('csi');
      leftMillis -= recoveryMillis
    )
      await this.#platform.clock.sleep(Math.min(leftMillis, recoveryMillis));
    if (fault.fails()) throw new PluginError(message, code);
  }
}
