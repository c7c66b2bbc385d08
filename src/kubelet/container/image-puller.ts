import { mapOf } from '../../api/formats/json.ts';
import type { Secret } from '../../api/types/core.ts';
import type { Container, Pod } from '../../api/types/pod.ts';
import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import type { KubeletTiming } from '../kubelet-options.ts';
import type { Waiting } from '../pod/status.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import type { RegistryCredentials, Runtime } from '../runtime/runtime.ts';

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
  readonly #runtime: Runtime;
  readonly #timing: KubeletTiming;
  /** The last backoff delay, by `ImageRequest.name`. */
  readonly #delays = new Map<string, number>();

  constructor(runtime: Runtime, timing: KubeletTiming) {
    this.#runtime = runtime;
    this.#timing = timing;
  }

  /**
   * Returns the runtime's reference to the image. `name` identifies the container or volume, for the backoff.
   */
  async pull(
    { name, image, imagePullPolicy }: ImageRequest,
    secrets: readonly Secret[],
  ): Promise<Result<string, PullFailure>> {
    const { imagePullBackoffMillis, imagePullBackoffMaxMillis } = this.#timing;
    if (!imagePattern.test(image) || /[A-Z]/.test(pathOf(image))) {
      const message = `Failed to apply default image tag "${image}": couldn't parse image name "${image}": invalid reference format`;
      return err({ reason: 'InvalidImageName', message, delayMillis: imagePullBackoffMillis });
    }
    const policy = imagePullPolicy ?? defaultPolicy(image);
    const credentials = credentialsFor(image, secrets);
    try {
      const imageRef = await this.#runtime.pullImage(image, {
        ...(policy === 'Always' && { always: true }),
        ...(policy === 'Never' && { never: true }),
        ...(credentials !== undefined && { credentials }),
      });
      this.#delays.delete(name);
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
      this.#delays.set(name, delayMillis);
      if (previousDelayMillis === undefined)
        return err({ reason: 'ErrImagePull', message: error.message, delayMillis });
      const message = `Back-off pulling image "${image}": ${error.message}`;
      return err({ reason: 'ImagePullBackOff', message, delayMillis });
    }
  }
}

/**
 * Returns the same default as the API server: Always for a missing or `latest` tag, which may have changed.
 */
function defaultPolicy(image: string): 'Always' | 'IfNotPresent' {
  if (image.includes('@')) return 'IfNotPresent';
  const tag = /:([\w][\w.-]*)$/.exec(image)?.[1];
  return tag === undefined || tag === 'latest' ? 'Always' : 'IfNotPresent';
}

/** Returns the names of the pod's image pull secrets. */
export function pullSecretsOf({ spec }: Pod): readonly string[] {
  return (spec.imagePullSecrets ?? []).flatMap(({ name = '' }) => (name === '' ? [] : [name]));
}

interface RegistryEntry {
  readonly username?: string;
  readonly password?: string;
  /** `username:password` in base64. */
  readonly auth?: string;
  readonly registrytoken?: string;
}

const dockerHub = 'docker.io';

/**
 * Returns the credentials from the secrets' Docker config entry that best matches the image's registry and
 * path.
 */
export function credentialsFor(image: string, secrets: readonly Secret[]): RegistryCredentials | undefined {
  const repository = `${registryOf(image)}/${pathOf(image)}`;
  const found = secrets
    .flatMap(entriesOf)
    .map(([key, entry]) => ({ key: normalizeRegistryKey(key), entry }))
    .filter(({ key }) => repository === key || repository.startsWith(`${key}/`))
    .toSorted((a, b) => b.key.length - a.key.length)[0]?.entry;
  if (found === undefined) return undefined;
  if (found.registrytoken !== undefined) return { registryToken: found.registrytoken };
  const [, user, secret] = /^([^:]*):([\s\S]*)$/.exec(textOf(found.auth ?? '')) ?? [];
  return { username: found.username ?? user ?? '', password: found.password ?? secret ?? '' };
}

function entriesOf({ data = {} }: Secret): readonly (readonly [string, RegistryEntry])[] {
  const { '.dockerconfigjson': config, '.dockercfg': legacy } = data;
  try {
    const parsed = JSON.parse(textOf(config ?? legacy ?? '')) as unknown;
    const entries = config === undefined ? parsed : mapOf(parsed)['auths'];
    return Object.entries(mapOf(entries)).map(([key, entry]) => {
      const texts = Object.entries(mapOf(entry)).filter(([, value]) => typeof value === 'string');
      return [key, Object.fromEntries(texts)];
    });
  } catch (error) {
    // Ignore secrets that do not contain a Docker config.
    if (error instanceof SyntaxError) return [];
    throw error;
  }
}

function normalizeRegistryKey(key: string): string {
  const repository = key.replace(/^https?:\/\//, '').replace(/\/(?:v[12]\/?)?$/, '');
  return repository === 'index.docker.io' ? dockerHub : repository;
}

function registryOf(image: string): string {
  const [first = '', ...rest] = image.split('/');
  return rest.length > 0 && /[.:]|^localhost$/.test(first) ? first : dockerHub;
}

/** Returns the repository path, without registry, tag and digest. */
function pathOf(image: string): string {
  if (/^\/|:\/\//.test(image)) return '';
  const registry = registryOf(image);
  const path = image.startsWith(`${registry}/`) ? image.slice(registry.length + 1) : image;
  return path.replace(/@.*$/, '').replace(/:[\w.-]*$/, '');
}

function textOf(base64: string): string {
  return decodeUtf8(decodeBase64(base64) ?? emptyBytes);
}
