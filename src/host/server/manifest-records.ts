/**
 * Records in the cluster which contents of each manifest file were applied last, because every server has its own copy
 * of the file. The records are Secrets, because a hash allows guessing a password in the file.
 */

import { createHash } from 'node:crypto';

import type { Secret } from '../../api/types/core.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { secrets } from '../../client/resources.ts';

const namespace = 'kube-system';
const type = 'drydock.dev/applied-manifest';
const replacedHashesMax = 50;

/** One server's copy of a file. */
export interface ManifestCopy {
  /** The name that all servers have for the file. */
  readonly file: string;
  readonly server: string;
  readonly hash: string;
  readonly modifiedMillis: number;
}

export interface ManifestRecord extends ManifestCopy {
  /** The hashes of earlier contents, the latest first. */
  readonly replaced: readonly string[];
  /** Whether all objects of the file have been applied. */
  readonly isComplete: boolean;
}

export function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32);
}

/** Reports whether a copy with other contents than the recorded ones predates them. */
export function isOutdated(copy: ManifestCopy, record: ManifestRecord): boolean {
  const isOlder = copy.modifiedMillis < record.modifiedMillis;
  const wasReplaced = record.replaced.includes(copy.hash);
  // The server that applied the file has other contents only after an edit, or after a restore of its disk.
  return copy.server === record.server ? isOlder && wasReplaced : isOlder || wasReplaced;
}

/** The records as they were when they were read. The methods reject with ApiError or NetworkError. */
export class ManifestRecords {
  readonly #client: ApiClient;
  readonly #secrets: Map<string, Secret>;

  private constructor(client: ApiClient, stored: readonly Secret[]) {
    this.#client = client;
    this.#secrets = new Map(stored.map((secret) => [secret.metadata.name, secret]));
  }

  static async read(client: ApiClient): Promise<ManifestRecords> {
    const { items } = await client.resource(secrets).list({ namespace, fieldSelector: `type=${type}` });
    return new ManifestRecords(client, items);
  }

  get(file: string): ManifestRecord | undefined {
    const data = this.#secrets.get(secretNameOf(file))?.data;
    if (data === undefined) return undefined;
    const field = (key: keyof ManifestRecord): string => Buffer.from(data[key] ?? '', 'base64').toString();
    return {
      file,
      server: field('server'),
      hash: field('hash'),
      modifiedMillis: Number(field('modifiedMillis')),
      replaced: field('replaced').match(/\w+/g) ?? [],
      isComplete: field('isComplete') === 'true',
    };
  }

  /** Makes `copy` the current one. Rejects if another server has written the record since it was read. */
  async save(copy: ManifestCopy, { isComplete }: Pick<ManifestRecord, 'isComplete'>): Promise<void> {
    const previous = this.get(copy.file);
    const earlier = previous === undefined ? [] : [previous.hash, ...previous.replaced];
    const replaced = earlier.filter((hash) => hash !== copy.hash).slice(0, replacedHashesMax);
    const record: ManifestRecord = { ...copy, replaced, isComplete };
    const data = Object.fromEntries(
      Object.entries(record).map(([key, value]) => [key, Buffer.from(String(value)).toString('base64')]),
    );
    const name = secretNameOf(copy.file);
    const stored = this.#secrets.get(name);
    const client = this.#client.resource(secrets);
    const saved = await (stored === undefined
      ? client.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name }, type, data }, namespace)
      : client.update({ ...stored, data }));
    this.#secrets.set(name, saved);
  }
}

function secretNameOf(file: string): string {
  return `drydock-manifest-${hashOf(file)}`;
}
