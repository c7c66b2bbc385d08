import { sha256Hex } from '../../api/storage/attachment-name.ts';
import type { Secret } from '../../api/types/core.ts';
import type { Disk } from '../../platform/disk.ts';
import { entriesOf, keyringOf } from '../container/pull-secrets.ts';
import type { KeyringEntry } from '../container/pull-secrets.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import type { Keyring, PullOptions, Runtime } from '../runtime/runtime.ts';
import type { CredentialProviders, PodAccount } from './providers.ts';
import { PullRecords } from './pull-records.ts';
import type { CredentialId, PullIntent } from './pull-records.ts';

export interface PodCredentials {
  readonly secrets: readonly Secret[];
  readonly account: PodAccount;
}

/** Pulls images with the credentials of pods and providers, and keeps a cached private image from other pods. */
export class ImageAccess {
  readonly #runtime: Runtime;
  readonly #providers: CredentialProviders | undefined;
  readonly #openRecords: () => Promise<PullRecords>;
  #records: Promise<PullRecords> | undefined;

  constructor(disk: Disk, directory: string, runtime: Runtime, providers: CredentialProviders | undefined) {
    this.#runtime = runtime;
    this.#providers = providers;
    this.#openRecords = () => PullRecords.open(disk, directory, runtime);
  }

  /** Like `Runtime.pullImage`, but a cached image that the pod may not use counts as absent. */
  pull(image: string, pod: PodCredentials, options: PullOptions): Promise<string> {
    return image === 'host' ? this.#runtime.pullImage(image, options) : this.#pull(image, options, pod);
  }

  async #pull(image: string, options: PullOptions, pod: PodCredentials): Promise<string> {
    this.#records ??= this.#openRecords().catch((error: unknown) => {
      this.#records = undefined;
      throw error;
    });
    const records = await this.#records;
    const { id, isVerified } = await this.#pullAndRecord(records, image, options, pod);
    if (isVerified || (await records.allows(image, id, (needed) => holdsAll(pod, needed)))) return id;
    if (options.never === true) throw new RuntimeError('ImagePull', `image "${image}" needs credentials`);
    return (await this.#pullAndRecord(records, image, { ...options, always: true }, pod)).id;
  }

  async #pullAndRecord(records: PullRecords, image: string, options: PullOptions, pod: PodCredentials) {
    const offered = new Set<KeyringEntry>();
    const problems: string[] = [];
    let provided: readonly KeyringEntry[] = [];
    let intent: PullIntent | undefined;
    let isVerified = false;
    const keyring: Keyring = (...place) => keyringOf(pod.secrets, provided, offered)(...place);
    const pulling = async (): Promise<void> => {
      isVerified = true;
      await options.pulling?.();
      const providing = this.#providers?.provide(image, pod.account, (problem) => problems.push(problem));
      // A provider's call is shared with other pods, so a canceled pull only stops waiting for it.
      const canceled = new Promise<void>((resolve) =>
        options.signal?.addEventListener('abort', () => resolve()),
      );
      provided = (await Promise.race([providing, canceled])) ?? [];
      if (pod.secrets.length > 0 || provided.some(({ owner }) => owner !== undefined))
        intent = await records.begin(image);
    };
    try {
      const id = await this.#runtime.pullImage(image, { ...options, keyring, pulling });
      if (isVerified) await records.grant(image, id, [...offered].flatMap(idsOf), intent);
      return { id, isVerified };
    } catch (error) {
      if (intent !== undefined) await records.abandon(intent);
      if (!(error instanceof RuntimeError) || problems.length === 0) throw error;
      throw new RuntimeError(error.code, [error.message, ...problems].join('; '), { cause: error });
    }
  }
}

/** Returns nothing for credentials of the node, which serve every pod. */
function idsOf({ owner, credentials }: KeyringEntry): readonly CredentialId[] {
  if (owner === undefined) return [];
  return [
    { uid: owner.uid, ...(owner.kind === 'Secret' && { hash: sha256Hex(JSON.stringify(credentials)) }) },
  ];
}

async function holdsAll(
  { secrets, account }: PodCredentials,
  needed: readonly CredentialId[],
): Promise<boolean> {
  const held = secrets.flatMap(entriesOf).flatMap(idsOf);
  for (const { uid, hash } of needed) {
    const isHeld =
      hash === undefined
        ? (await account.serviceAccount())?.metadata.uid === uid
        : held.some((each) => each.uid === uid || each.hash === hash);
    if (!isHeld) return false;
  }
  return true;
}
