/** sim/cluster/cloud models what surrounds a managed cluster: disks, the image registry and spot capacity. */

import type { World } from '../../engine/world.ts';
import type { ClusterState } from '../cluster-state.ts';
import { matchesImage } from '../containers/behaviour.ts';
import { sampleMillis } from '../input/ranges.ts';

/** How long things take with `provider: managed`. These are assumptions, not measurements. */
export const managedTimes = {
  createSandbox: '1s..2s',
  removeSandbox: '500ms..1s',
  pull: '1s..2s',
  attach: '3s..6s',
  detach: '6s..12s',
} as const;

export const registryDownMessage = 'the registry is unavailable';
/** The time of attaching or detaching with `provider: disks`, so that a short run can move a disk often. */
const fastDiskTime = '0ms..300ms';

/** `disks` is only the storage driver of `managed`, without its default class and its delays. */
export const providers = ['managed', 'disks'] as const;
export type Provider = (typeof providers)[number];

/** The cloud of one run. */
export class Cloud {
  isRegistryDown = false;
  /** Called when a node needs an image, even one that it has. */
  onImageNeeded: (() => void) | undefined;
  /** The moves of tags, oldest first. */
  readonly pushes: { readonly image: string; readonly from: string; onNeeded(): void }[] = [];
  readonly isManaged: boolean;
  readonly hasDriver: boolean;
  readonly state: ClusterState;
  readonly #world: World;
  readonly #images = new Map<string, Map<string, string>>();

  constructor(world: World, state: ClusterState, provider: Provider | undefined) {
    this.#world = world;
    this.state = state;
    this.isManaged = provider === 'managed';
    this.hasDriver = provider !== undefined;
  }

  /** Returns the content of each image that a node has. They survive its restarts, but not its replacement. */
  imagesOf(node: string): Map<string, string> {
    return this.#images.getOrInsertComputed(node, () => new Map<string, string>());
  }

  /** Returns the image whose content a pull of this name gets now. A digest always names the same content. */
  resolve(image: string): string {
    const pushes = image.includes('@') ? [] : this.pushes.filter((one) => matchesImage(one.image, image));
    for (const push of pushes) push.onNeeded();
    return pushes.at(-1)?.from ?? image;
  }

  sampleMillis(operation: keyof typeof managedTimes): number {
    return sampleMillis(
      this.isManaged ? managedTimes[operation] : fastDiskTime,
      this.#world.random.stream(`cloud/${operation}`),
    );
  }
}
