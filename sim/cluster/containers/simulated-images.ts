import type { RuntimeImages } from '../../../src/kubelet/runtime/embedded-runtime.ts';
import type { UnpackedImage } from '../../../src/kubelet/runtime/images/image-store.ts';
import { RuntimeError, type PullOptions } from '../../../src/kubelet/runtime/runtime.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import { sampleMillis } from '../input/ranges.ts';
import type { Behaviour } from './behaviour.ts';
import type { NodeContainers } from './node-containers.ts';
import { isDuring, samplePeriod } from './run-plan.ts';
import { registryDownMessage, type Cloud } from '../cloud/cloud.ts';

/** The images of one node, which survive its restarts. Every name exists in a registry. Images use no disk space. */
export class SimulatedImages {
  readonly #containers: NodeContainers;
  readonly #now: () => number;
  readonly #cloud: Cloud | undefined;
  readonly #present: Map<string, string>;
  /** The number of failed pulls, by image. */
  readonly #failures = new Map<string, number>();

  constructor(containers: NodeContainers, now: () => number, cloud: Cloud | undefined, node: string) {
    this.#cloud = cloud;
    this.#present = cloud?.imagesOf(node) ?? new Map();
    this.#containers = containers;
    this.#now = now;
  }

  /** Returns the image store of an agent process that has this clock. */
  open(clock: Clock): RuntimeImages {
    return {
      pull: (image, options = {}) => this.#pull(clock, image, options),
      find: (id): Promise<UnpackedImage> =>
        Promise.resolve({ id, layers: [], hasIndexes: true, config: { Cmd: ['entrypoint'] } }),
      list: () => [],
      usage: () => Promise.resolve(undefined),
      remove: (image) => {
        this.#present.delete(image);
        return Promise.resolve();
      },
      removeRetiredLayers: () => Promise.resolve(),
    };
  }

  /** The image of a pod that may not pull counts as preloaded. */
  async #pull(clock: Clock, image: string, { always, never, pulling, signal }: PullOptions): Promise<string> {
    this.#cloud?.onImageNeeded?.();
    const content = this.#cloud?.resolve(image) ?? image;
    const isPresent = this.#present.has(image);
    // The runtime looks an image up again when it creates a container.
    this.#containers.contents.set(image, this.#present.get(image));
    if (never === true || (isPresent && always !== true)) return image;
    await pulling?.();
    if (this.#cloud?.isRegistryDown === true)
      throw new RuntimeError('ImagePull', `failed to pull image "${image}": ${registryDownMessage}`);
    const behaviours = this.#containers.behavioursOf(image, content);
    if (behaviours.some((behaviour) => this.#fails(image, behaviour))) {
      this.#containers.reportPull(image, content, ['fail', 'pull']);
      this.#failures.set(image, (this.#failures.get(image) ?? 0) + 1);
      throw new RuntimeError('ImagePull', `failed to pull image "${image}": its behaviour sets fail.pull`);
    }
    const time = behaviours.find(({ pull }) => pull !== undefined)?.pull;
    const isNew = this.#present.get(image) !== content;
    if (isNew && time !== undefined) {
      this.#containers.reportPull(image, content);
      await clock.sleep(sampleMillis(time, this.#containers.random), signal);
    } else if (isNew && this.#cloud?.isManaged === true)
      await clock.sleep(this.#cloud.sampleMillis('pull'), signal);
    if (signal?.aborted === true)
      throw new RuntimeError('ImagePull', `the pull of image "${image}" was canceled`);
    this.#present.set(image, content);
    return image;
  }

  #fails(image: string, { fail: { pull } = {} }: Behaviour): boolean {
    if (pull === undefined || pull === 'always') return pull === 'always';
    const { times = Infinity } = pull;
    const period = samplePeriod(pull, 0, this.#containers.random);
    return isDuring(period, this.#now()) && (this.#failures.get(image) ?? 0) < times;
  }
}
