import type { InvolvedOperation } from '../../cluster/observations.ts';
import { describeCall, revisionOf, type KvCall } from '../../cluster/kv-history.ts';

/** A contradiction in a client history, and the calls that show it. */
export interface Anomaly {
  readonly message: string;
  readonly calls: readonly KvCall[];
}

/** Describes store calls for `Violation.operations`. */
export function operationsOf(calls: readonly KvCall[]): readonly InvolvedOperation[] {
  return calls
    .toSorted((a, b) => a.callTime - b.callTime)
    .map((call) => {
      const revision = revisionOf(call);
      const result = revision === undefined ? 'has an unknown outcome' : `returned revision ${revision}`;
      return {
        atMillis: call.callMillis,
        actor: call.client,
        description: `${describeCall(call)} ${result}`,
      };
    });
}
