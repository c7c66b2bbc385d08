import { claimsOf } from '../../../api/storage/binding.ts';
import type { Node } from '../../../api/types/node.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import { containFailure } from '../../failures.ts';
import type { PluginHandler } from '../../plugins/registration.ts';
import type { PodCsi } from '../volume.ts';
import type { CsiContext, VolumeUser } from './context.ts';
import type { CsiManager } from './manager.ts';

export type OpenCsi = (context: CsiContext) => Promise<CsiManager>;

/** Opens the CsiManager when it is first needed, so that a node without drivers does not load its code. */
export class LazyCsi {
  readonly #context: CsiContext;
  readonly #openManager: OpenCsi;
  #manager: Promise<CsiManager> | undefined;
  #opened: CsiManager | undefined;

  constructor(context: CsiContext, open: OpenCsi) {
    this.#context = context;
    this.#openManager = open;
  }

  readonly register: PluginHandler = async (plugin, signal) =>
    await (await this.#open()).drivers.register(plugin, signal);

  get isReleasing(): boolean {
    return this.#opened?.isReleasing === true;
  }

  /** Returns undefined for a pod that cannot have CSI volumes. */
  of(user: VolumeUser): PodCsi | undefined {
    const { pod } = user;
    if (claimsOf(pod).length === 0 && pod.spec.volumes?.some((volume) => 'csi' in volume) !== true)
      return undefined;
    return {
      publish: async (request) => (await this.#open()).publish({ ...request, ...user }),
      release: async () =>
        (await this.#openIfUsed())?.release((uid) => uid === pod.metadata.uid, user) ?? true,
    };
  }

  /** Releases the volumes of pods that were deleted while the kubelet was down. Their containers must have exited. */
  async releaseOrphans(isKnown: (podUid: string) => boolean): Promise<void> {
    (await this.#openIfUsed())?.release((uid) => !isKnown(uid));
  }

  /** Opens the manager if the Node lists volumes in use, so that a reinstalled node corrects the list. */
  async run(signal: AbortSignal): Promise<void> {
    const { platform, nodes, retryMillisMax } = this.#context;
    const wakeup = new Wakeup(platform.clock);
    const check = ({ status }: Node): void => {
      if ((status?.volumesInUse ?? []).length > 0) wakeup.notify();
    };
    nodes.addHandler({ added: check, updated: (_before, node) => check(node) });
    await wakeup.wait(Infinity, signal);
    while (!signal.aborted) {
      try {
        await this.#open();
        break;
      } catch (error) {
        const problem = containFailure(platform, 'background-task', error, { task: 'CSI volumes' });
        platform.lastingErrors?.publish({ component: 'CSI', object: 'volume records', cause: problem });
        platform.logger.warn('failed to read CSI volume records, retrying', { problem });
        await platform.clock.sleep(retryMillisMax, signal);
      }
    }
    platform.lastingErrors?.clear('CSI', 'volume records');
  }

  async #openIfUsed(): Promise<CsiManager | undefined> {
    const { platform, recordDirectory } = this.#context;
    const isUsed = this.#manager !== undefined || (await platform.disk.exists(recordDirectory));
    return isUsed ? await this.#open() : undefined;
  }

  #open(): Promise<CsiManager> {
    this.#manager ??= this.#openManager(this.#context).then(
      (manager) => (this.#opened = manager),
      (error: unknown) => {
        this.#manager = undefined;
        throw error;
      },
    );
    return this.#manager;
  }
}
