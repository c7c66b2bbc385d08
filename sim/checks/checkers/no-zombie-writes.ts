import type { Lease } from '../../../src/api/types/coordination.ts';
import { leases } from '../../../src/client/resources.ts';
import { electedComponentOf, operationOf, type ApiRequest } from '../../cluster/api-request.ts';
import { isKind, objectLabel } from '../../cluster/cluster-state.ts';
import type {
  Checker,
  FactType,
  InvolvedOperation,
  Observation,
  Violation,
} from '../../cluster/observations.ts';

/** One candidate's leadership term, starting when the Lease first names it. */
interface LeaderTerm {
  readonly holder: string;
  readonly sinceRevision: number;
  readonly sinceMillis: number;
  firstWrite?: { readonly revision: number; readonly operation: InvolvedOperation };
}

/**
 * Checks that once an election's new leader has written, no write of an earlier leader takes effect.
 * Otherwise two controllers could undo each other's work. Terms are derived from the Lease objects, and a
 * write belongs to its host's latest term at the time at which it was sent.
 */
export class NoZombieWrites implements Checker {
  readonly name = 'no-zombie-writes';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  /** Whether a leader has written after replacing another one. */
  exercised = false;
  readonly #terms = new Map<string, LeaderTerm[]>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'object-changed') return undefined;
    const { object, change, request, revision, atMillis } = observation;
    if (isKind(object, leases)) {
      if (change !== 'DELETED') this.#held(object, revision, atMillis);
      return undefined;
    }
    const election = request && electedComponentOf(request);
    if (request === undefined || election === undefined) return undefined;
    const terms = this.#terms.get(election) ?? [];
    const index = terms.findLastIndex((term) => wasSentIn(term, request));
    const term = terms[index];
    if (term === undefined) return undefined;
    const label = objectLabel(object);
    term.firstWrite ??= { revision, operation: operationOf(request, label) };
    this.exercised ||= index > 0;
    const successor = terms.slice(index + 1).find(({ firstWrite }) => firstWrite !== undefined);
    if (successor?.firstWrite === undefined) return undefined;
    const { firstWrite } = successor;
    const late = operationOf(request, label);
    return {
      checker: this.name,
      atMillis,
      message: `"${late.description}" by ${term.holder} took effect at revision ${revision}, but ${successor.holder} has led ${election} since revision ${successor.sinceRevision} and had written at revision ${firstWrite.revision}: ${firstWrite.operation.description}`,
      objects: [label],
      operations: [late, firstWrite.operation].toSorted((a, b) => a.atMillis - b.atMillis),
    };
  }

  #held({ metadata, spec }: Lease, sinceRevision: number, sinceMillis: number): void {
    const holder = spec?.holderIdentity ?? '';
    if (holder === '' || metadata.namespace !== 'kube-system') return;
    const terms = this.#terms.get(metadata.name) ?? [];
    if (terms.at(-1)?.holder !== holder)
      this.#terms.set(metadata.name, [...terms, { holder, sinceRevision, sinceMillis }]);
  }
}

/** A holder's identity is its host name plus a suffix that is unique to the incarnation. */
function wasSentIn({ holder, sinceMillis }: LeaderTerm, { host, sentAtMillis }: ApiRequest): boolean {
  return sinceMillis <= sentAtMillis && (holder === host || holder.startsWith(`${host}_`));
}
