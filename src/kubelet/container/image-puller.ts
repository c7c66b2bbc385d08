import { defaultPullPolicy } from '../../api/pods/pull-policy.ts';
import type { Container, Pod } from '../../api/types/pod.ts';
import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import type { Clock } from '../../platform/clock.ts';
import type { ImageAccess, PodCredentials } from '../credentials/image-access.ts';
import type { KubeletTiming } from '../kubelet-options.ts';
import type { PodEvents } from '../pod/events.ts';
import type { Waiting } from '../pod/status.ts';
import { RuntimeError } from '../runtime/runtime.ts';

export type ImageRequest = Pick<Container, 'name' | 'image' | 'imagePullPolicy'>;

/** The reason that a pull failed, and the delay before the next attempt. */
export interface PullFailure extends Waiting {
  readonly delayMillis: number;
}

/** Matches `[HOST[:PORT]/]PATH[:TAG][@DIGEST]`, a URL, or an absolute directory on the host. */
const imagePattern =
  /^(?:\/[^\s]*|[a-z]+:\/\/\S+|(?:[\w.-]+(?::\d+)?\/)?[a-z\d]+(?:[._/-]+[a-z\d]+)*(?::[\w][\w.-]{0,127})?(?:@[\w+.-]+:[\da-f]{32,})?)$/i;

/** Pulls the images of one pod, with exponential backoff after failures. */
export class ImagePuller {
  readonly #images: ImageAccess;
  readonly #timing: KubeletTiming;
  readonly #clock: Clock;
  readonly #events: PodEvents;
  /** The last backoff delay, by `ImageRequest.name`. */
  readonly #delays = new Map<string, number>();

  constructor(images: ImageAccess, timing: KubeletTiming, clock: Clock, events: PodEvents) {
    this.#clock = clock;
    this.#events = events;
    this.#images = images;
    this.#timing = timing;
  }

  /**
   * Returns the runtime's reference to the image. `name` identifies the container or volume, for the backoff.
   */
  async pull(
    { name, image, imagePullPolicy }: ImageRequest,
    credentials: PodCredentials,
    signal?: AbortSignal,
  ): Promise<Result<string, PullFailure>> {
    const { imagePullBackoffMillis, imagePullBackoffMaxMillis } = this.#timing;
    if (!imagePattern.test(image) || /[A-Z]/.test(pathOf(image))) {
      const message = `Failed to apply default image tag "${image}": couldn't parse image name "${image}": invalid reference format`;
      return err({ reason: 'InvalidImageName', message, delayMillis: imagePullBackoffMillis });
    }
    const policy = imagePullPolicy ?? defaultPullPolicy(image);
    let startMillis: number | undefined;
    const pulling = (): void => {
      startMillis = this.#clock.monotonicMillis();
      this.#events.record('Normal', 'Pulling', `Pulling image "${image}"`);
    };
    try {
      const imageRef = await this.#images.pull(image, credentials, {
        pulling,
        ...(signal && { signal }),
        ...(policy === 'Always' && { always: true }),
        ...(policy === 'Never' && { never: true }),
      });
      this.#delays.delete(name);
      this.#events.record('Normal', 'Pulled', this.#describePull(image, startMillis));
      return ok(imageRef);
    } catch (error) {
      if (!(error instanceof RuntimeError)) throw error;
      if (policy === 'Never') {
        const message = `Container image "${image}" is not present with pull policy of Never`;
        return err({ reason: 'ErrImageNeverPull', message, delayMillis: imagePullBackoffMillis });
      }
      const previousDelayMillis = this.#delays.get(name);
      const delayMillis =
        previousDelayMillis === undefined
          ? imagePullBackoffMillis
          : Math.min(previousDelayMillis * 2, imagePullBackoffMaxMillis);
      if (signal?.aborted !== true) this.#delays.set(name, delayMillis);
      if (previousDelayMillis === undefined)
        return err({ reason: 'ErrImagePull', message: error.message, delayMillis });
      const message = `Back-off pulling image "${image}": ${error.message}`;
      return err({ reason: 'ImagePullBackOff', message, delayMillis });
    }
  }

  /** `startMillis` is undefined if no registry was contacted. */
  #describePull(image: string, startMillis: number | undefined): string {
    if (startMillis === undefined) return `Container image "${image}" already present on machine`;
    const seconds = Math.round(this.#clock.monotonicMillis() - startMillis) / 1000;
    return `Successfully pulled image "${image}" in ${seconds}s`;
  }
}

/** Returns the names of the pod's image pull secrets. */
export function pullSecretsOf({ spec }: Pod): readonly string[] {
  return (spec.imagePullSecrets ?? []).flatMap(({ name = '' }) => (name === '' ? [] : [name]));
}

/** Returns the repository path, without registry, tag and digest. */
function pathOf(image: string): string {
  if (/^\/|:\/\//.test(image)) return '';
  const path = image.replace(/^(?:[^/]*[.:][^/]*|localhost)\//, '');
  return path.replace(/@.*$/, '').replace(/:[\w.-]*$/, '');
}
