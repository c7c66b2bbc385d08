import { decodeUtf8 } from '../../../src/base/bytes.ts';
import type { Event } from '../../../src/mvcc/types.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';
import { FactChecker } from './store/fact-checker.ts';

interface Acquisition {
  readonly holder: string;
  readonly fence: number;
}

/**
 * Checks locks and elections built with etcd's recipe: the client with the oldest key holds the lock, and
 * that key's create revision is its fencing token. No client may acquire a lock while an older key exists. No
 * write to a guarded key may take effect after one with a newer token, even if the old holder thinks that it
 * still has the lock.
 */
export class MutualExclusion extends FactChecker {
  readonly name = 'mutual-exclusion';
  readonly factTypes: readonly FactType[] = ['lock-acquired', 'revision-applied'];
  /** The existing keys under each lock, with their create revisions. */
  readonly #lockKeys = new Map<string, Map<string, number>>();
  readonly #guarded = new Map<
    string,
    { readonly value: string; readonly fence: number; readonly revision: number }
  >();

  protected check(observation: Observation): string | undefined {
    return observation.type === 'revision-applied'
      ? this.#changed(observation.events)
      : observation.type === 'lock-acquired'
        ? this.#acquired(observation.lock, observation)
        : undefined;
  }

  #acquired(
    lock: string,
    { holder, fence, key }: Acquisition & { readonly key: string },
  ): string | undefined {
    this.exercised = true;
    for (const [other, created] of this.#lockKeys.get(lock) ?? []) {
      if (created < fence) {
        return `${holder} acquired ${lock} with ${key} of revision ${fence}, but the older key ${other} of revision ${created} still exists`;
      }
    }
    // A newer holder may already have been reported, because a slow member can delay this response. The
    // fencing token makes such a stale holder harmless.
    return undefined;
  }

  #changed(events: readonly Event[]): string | undefined {
    for (const { type, kv } of events) {
      const lock = lockOf(kv.key);
      if (lock !== undefined) {
        const keys = this.#lockKeys.getOrInsertComputed(lock, () => new Map<string, number>());
        if (type === 'delete') keys.delete(kv.key);
        else keys.set(kv.key, kv.createRevision);
      }
      if (type === 'delete' || !kv.key.startsWith(guardedPrefix)) continue;
      const value = decodeUtf8(kv.value);
      const fence = Number(value.split(' ')[0]);
      const last = this.#guarded.get(kv.key);
      this.#guarded.set(kv.key, { value, fence, revision: kv.modRevision });
      if (last !== undefined && last.fence > fence) {
        return `"${value}" was written to ${kv.key} at revision ${kv.modRevision} with fencing token ${fence}, after "${last.value}" with token ${last.fence} at revision ${last.revision}: the writer had lost the lock`;
      }
    }
    return undefined;
  }
}

/**
 * Lock keys are `/lock/NAME/HOLDER`. A lock guards `/guarded/NAME`, whose values start with the fencing
 * token.
 */
export const lockPrefix = '/lock/';
export const guardedPrefix = '/guarded/';

function lockOf(key: string): string | undefined {
  if (!key.startsWith(lockPrefix)) return undefined;
  const end = key.indexOf('/', lockPrefix.length);
  return end < 0 ? undefined : key.slice(0, end + 1);
}
