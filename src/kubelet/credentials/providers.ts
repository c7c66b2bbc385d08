import type { ServiceAccount } from '../../api/types/core.ts';
import { defineLimit } from '../../base/limits.ts';
import type { Platform } from '../../platform/platform.ts';
import { matchingEntries, parseImagePattern } from '../container/pull-secrets.ts';
import type { KeyringEntry } from '../container/pull-secrets.ts';
import { problemOf } from '../failures.ts';
import type { PodTokens } from '../pod/tokens.ts';
import { parseReference } from '../runtime/images/reference.ts';
import type { ImageReference } from '../runtime/images/reference.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import { cacheKeyTypes, callProvider } from './provider-call.ts';
import type { ProviderProgram, ProviderResponse } from './provider-call.ts';

/** An entry of a CredentialProviderConfig. */
export interface CredentialProvider extends ProviderProgram {
  readonly name: string;
  readonly matchImages: readonly string[];
  readonly tokenAttributes?: TokenAttributes;
}

/** Makes a provider receive a token of the pod's service account. */
export interface TokenAttributes {
  readonly audience: string;
  readonly isCachedByToken: boolean;
  readonly requiresAccount: boolean;
  readonly requiredAnnotations: readonly string[];
  readonly optionalAnnotations: readonly string[];
}

export interface PodAccount {
  readonly tokens: Pick<PodTokens, 'get'>;
  /** Returns undefined for a pod without one, such as a static pod. */
  serviceAccount(): Promise<ServiceAccount | undefined>;
}

const cachedResponsesMax = defineLimit('kubelet.cached-credentials', 1000, [1, 2]);

/** Gets registry credentials from the node's credential providers, and caches them in memory. */
export class CredentialProviders {
  readonly #platform: Platform;
  readonly #providers: readonly CredentialProvider[];
  /** The expiry is on the wall clock, because credentials also expire while the host is suspended. */
  readonly #cache = new Map<string, ProviderResponse & { readonly expiresAtMillis: number }>();
  /** The calls in progress, which the pods of one image share. */
  readonly #calls = new Map<string, Promise<ProviderResponse>>();

  constructor(platform: Platform, providers: readonly CredentialProvider[]) {
    this.#platform = platform;
    this.#providers = providers;
  }

  /** A provider that fails is reported and skipped, because the pull may work without it. */
  async provide(
    image: string,
    pod: PodAccount,
    report: (problem: string) => void,
  ): Promise<readonly KeyringEntry[]> {
    const reference = parseReference(image);
    if (reference === undefined) return [];
    const entries: KeyringEntry[] = [];
    for (const provider of this.#providers) {
      const patterns = provider.matchImages.map(parseImagePattern);
      if (matchingEntries(patterns, reference.registry, reference.repository).length === 0) continue;
      try {
        entries.push(...(await this.#provideForPod(provider, reference, pod)));
      } catch (error) {
        const problem = `credential provider ${provider.name} failed: ${problemOf(error)}`;
        this.#platform.logger.warn('failed to get registry credentials', { image, problem });
        report(problem);
      }
    }
    return entries;
  }

  async #provideForPod(
    provider: CredentialProvider,
    reference: ImageReference,
    pod: PodAccount,
  ): Promise<readonly KeyringEntry[]> {
    const { tokenAttributes: attributes } = provider;
    const account = attributes && (await pod.serviceAccount());
    if (attributes === undefined || account === undefined)
      return attributes?.requiresAccount === true ? [] : await this.#callCached(provider, reference);
    const { name, uid, annotations = {} } = account.metadata;
    const missing = attributes.requiredAnnotations.find((key) => !Object.hasOwn(annotations, key));
    if (missing !== undefined)
      throw new RuntimeError('ImagePull', `service account "${name}" lacks the annotation ${missing}`);
    const keys = [...attributes.requiredAnnotations, ...attributes.optionalAnnotations];
    const request = {
      serviceAccountToken: await pod.tokens.get({ audience: attributes.audience }),
      serviceAccountAnnotations: Object.fromEntries(keys.map((key) => [key, annotations[key]])),
    };
    const scope = attributes.isCachedByToken ? request : [uid, request.serviceAccountAnnotations];
    const entries = await this.#callCached(provider, reference, request, scope);
    return entries.map((entry) => ({ ...entry, owner: { kind: 'ServiceAccount', uid } }));
  }

  /** Only requests with the same `scope` share a response. */
  async #callCached(
    provider: CredentialProvider,
    { registry, repository }: ImageReference,
    request: object = {},
    scope?: object,
  ): Promise<readonly KeyringEntry[]> {
    const nowMillis = this.#platform.clock.wallMillis();
    const image = `${registry}/${repository}`;
    const keyOf = (type: ProviderResponse['cacheKeyType']): string =>
      JSON.stringify([provider.name, scope, { Image: image, Registry: registry, Global: '' }[type]]);
    for (const [key, { expiresAtMillis }] of this.#cache)
      if (expiresAtMillis <= nowMillis || this.#cache.size > cachedResponsesMax.value)
        this.#cache.delete(key);
    const [cached] = cacheKeyTypes.flatMap((type) => this.#cache.get(keyOf(type)) ?? []);
    if (cached !== undefined) return cached.entries;
    const call = this.#calls.getOrInsertComputed(keyOf('Image'), () =>
      this.#call(provider, { image, ...request }),
    );
    const response = await call.finally(() => this.#calls.delete(keyOf('Image')));
    if (response.cacheMillis > 0)
      this.#cache.set(keyOf(response.cacheKeyType), {
        ...response,
        expiresAtMillis: nowMillis + response.cacheMillis,
      });
    return response.entries;
  }

  /** A token is bound to its pod, so it must not be cached as the password of the account's other pods. */
  async #call(
    provider: CredentialProvider,
    request: Readonly<Record<string, unknown>>,
  ): Promise<ProviderResponse> {
    const response = await callProvider(this.#platform, provider, request);
    const token = request['serviceAccountToken'];
    const hasToken =
      token !== undefined && response.entries.some(({ credentials }) => credentials.password === token);
    if (hasToken && provider.tokenAttributes?.isCachedByToken !== true)
      throw new RuntimeError('ImagePull', "the password is the pod's token: set cacheType to Token");
    return response;
  }
}
