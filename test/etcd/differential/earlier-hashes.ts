import { normalizeResponse } from './normalize.ts';
import type { Side } from './side.ts';
import type { Step, UnaryStep } from './step.ts';

interface HashResponse {
  readonly hash?: unknown;
  readonly hash_revision?: unknown;
  readonly compact_revision?: unknown;
}

/**
 * A known difference that depends on earlier steps. If no key exists at a revision, etcd's HashKV of it changes
 * once it is compacted, although the response has the same compact revision. drydock must keep returning what
 * etcd returned before the compaction.
 */
export class EarlierHashes {
  readonly #hashes = new Map<string, unknown>();

  /** If `step` is a compaction, records etcd's hash of its revision. */
  async recordBefore(step: Step, sides: readonly Side[]): Promise<void> {
    if (!('call' in step) || step.call !== 'KV.Compact') return;
    const request = { revision: step.request?.['revision'] ?? 0 };
    const probe: UnaryStep = { call: 'Maintenance.HashKV', request, as: step.as };
    const [etcd, drydock] = await Promise.all(
      sides.map(async (side) => normalizeResponse(probe, await side.unary(probe)) as HashResponse),
    );
    // etcd 3.5 does not report the revision that it hashed.
    if (etcd.hash === undefined || drydock.hash_revision === undefined) return;
    if (!this.#hashes.has(keyOf(drydock))) this.#hashes.set(keyOf(drydock), etcd.hash);
  }

  align(step: Step, etcd: unknown): unknown {
    if (!('call' in step) || step.call !== 'Maintenance.HashKV') return etcd;
    const response = etcd as HashResponse;
    const hash = this.#hashes.get(keyOf(response));
    return hash === undefined ? response : { ...response, hash };
  }
}

function keyOf(response: HashResponse): string {
  return `${String(response.hash_revision)}/${String(response.compact_revision)}`;
}
