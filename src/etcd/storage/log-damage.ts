/**
 * Decides what happens to a log whose newest durable writes are unreadable (docs/reference/damaged-log.md).
 *
 * Invariants
 * - D1: The term and the vote are never lost.
 * - D2: The position of lost entries stays in the hard state until the log has reached it again, or the operator
 *   discards them. Raft restricts the member's votes by it.
 * - D3: A member that has lost entries continues in a new term. A leader that counts on those entries steps down,
 *   and the next one knows nothing about the member's log.
 * - D4: A log that is rejected is not modified.
 */

import { replaceMemberRemedy } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import {
  isBehind,
  noMember,
  type Index,
  type LogPosition,
  type MemberId,
  type SnapshotMetadata,
  type Term,
} from '../../raft/types.ts';
import { segmentPath } from '../../wal/segment.ts';
import type { StoredLog } from '../../wal/stored-log.ts';
import { WalError, type WalRecord } from '../../wal/wal.ts';
import { decode } from './codec.ts';
import {
  decodeTerm,
  hardStateRecord,
  isEntryRecord,
  isMarkRecord,
  markRecord,
  recordTypes,
  type LostEntries,
  type Mark,
} from './log-records.ts';
import { LogSummary, newestHardState } from './log-summary.ts';

/**
 * What to do about lost entries:
 * - `reject`: fail, because the caller would continue without them.
 * - `repair`: take them from the other members. A sole voter fails.
 * - `accept`: record that the operator accepts their loss, so that the other policies no longer fail.
 * - `discard`: forget them, because the member has become the only one.
 */
export type DamagePolicy = 'reject' | 'repair' | 'accept' | 'discard';

export interface LogOwner {
  /** The data directory. */
  readonly directory: string;
  readonly isWalSeparate: boolean;
  readonly self: MemberId;
}

export interface RepairOptions extends LogOwner {
  readonly policy: DamagePolicy;
  /** Reads the applied state of a backend. Returns undefined if it has none. */
  readonly readApplied: (backendIndex: number) => Promise<SnapshotMetadata | undefined>;
}

/** The extent of a log's damage. */
interface Loss {
  readonly path: string;
  readonly offset: number;
  readonly applied: SnapshotMetadata;
  /** Whether the readable entries continue the applied state. */
  readonly continuesApplied: boolean;
  /** The end of the log that remains. */
  readonly end: LogPosition;
  /** Undefined if the backend and the readable entries have everything. */
  readonly lost: LostEntries | undefined;
  readonly isSoleVoter: boolean;
}

export interface Repair {
  /** The records to append to the readable part of the log. */
  readonly records: readonly WalRecord[];
  readonly loss?: Loss;
  readonly outcome?: 'complete' | 'awaited' | 'accepted' | 'discarded';
}

/** @throws WalError `damaged` if the policy rejects the log, or if the backend cannot replace what it has lost */
export async function planRepair(
  stored: StoredLog,
  summary: LogSummary,
  options: RepairOptions,
): Promise<Repair> {
  const { damage } = stored;
  const { backendIndex, term, vote } = summary;
  const { policy } = options;
  const readable = newestHardState(stored.records) ?? { term: 0 as Term, vote: noMember, commit: 0 as Index };
  const isSuspect = damage !== undefined || summary.lost !== undefined;
  const applied =
    isSuspect && backendIndex !== undefined ? await options.readApplied(backendIndex) : undefined;
  const loss = applied && assessLoss(stored, summary, applied, options.self);
  if (loss === undefined || backendIndex === undefined) {
    if (damage !== undefined) throw new WalError('damaged', damage.path, unrepairableMessage(damage));
    // A power loss has kept the copy of a vote, and torn the write to the log.
    const isVoteMissing = readable.term !== term || readable.vote !== vote;
    return { records: isVoteMissing ? [hardStateRecord({ ...readable, term, vote })] : [] };
  }
  const isAccepted = policy === 'accept' || policy === 'discard' || loss.lost?.isAccepted === true;
  if (!isAccepted && (loss.isSoleVoter || (policy === 'reject' && loss.lost !== undefined)))
    throw new WalError('damaged', loss.path, messageOf(loss, stored, options));
  const isDiscarded = policy === 'discard' || loss.isSoleVoter;
  const lost = isDiscarded ? undefined : loss.lost;
  // The log can also end with newer entries than it had, if the damaged write replaced them.
  const hasForgotten =
    damage !== undefined &&
    summary.last.index > loss.applied.index &&
    (summary.last.index !== loss.end.index || summary.last.term !== loss.end.term);
  const hardState = hardStateRecord({
    ...(hasForgotten ? { term: (term + 1) as Term, vote: noMember } : { term, vote }),
    commit: loss.continuesApplied ? readable.commit : loss.applied.index,
    ...(lost && { lost: isAccepted ? { ...lost, isAccepted } : lost }),
  });
  const pending = policy === 'repair' ? 'awaited' : 'accepted';
  const outcome = loss.lost === undefined ? 'complete' : isDiscarded ? 'discarded' : pending;
  // The damaged writes may have held the newest mark, so the log starts again at the applied state.
  const markType = loss.continuesApplied ? recordTypes.snapshot : recordTypes.installedSnapshot;
  return {
    records:
      damage === undefined ? [hardState] : [markRecord(markType, loss.applied, backendIndex), hardState],
    loss,
    outcome,
  };
}

/** Returns a message with the location and the remedy if the log is damaged, or still lacks entries. */
export function describeDamage(
  stored: StoredLog,
  summary: LogSummary,
  applied: SnapshotMetadata | undefined,
  owner: LogOwner,
): string | undefined {
  if (applied === undefined) return stored.damage && unrepairableMessage(stored.damage);
  const loss = assessLoss(stored, summary, applied, owner.self);
  return loss === undefined || loss.lost?.isAccepted === true ? undefined : messageOf(loss, stored, owner);
}

const lastingError = { component: 'disk', object: "the end of the store's log" };

/** Logs a repair that has become durable. */
export function announceRepair({ logger, lastingErrors }: Platform, { loss, outcome }: Repair): void {
  if (loss === undefined) return;
  const { path, offset, end, lost } = loss;
  const fields = { path, offset, lastIndex: end.index, ...(lost && { lostIndex: lost.index }) };
  if (outcome === 'complete') logger.warn('repaired damaged end of the log, no entry was lost', fields);
  else if (outcome === 'discarded')
    logger.warn('discarding damaged entries at the end of the log, which may have been acknowledged', fields);
  else if (outcome === 'accepted')
    logger.warn('accepted the loss of damaged entries at the end of the log', fields);
  else {
    const remedy =
      'start the other members, so that they elect a leader; if they are lost, recover on the one with the newest data';
    logger.warn('end of the log is damaged, waiting for a leader to repair it', { ...fields, remedy });
    const cause = `${path} was damaged at byte ${offset}, so the member cannot lead until a leader has repaired its log`;
    lastingErrors?.publish({ ...lastingError, cause, remedy, isImmediate: true, lifetimeMillis: Infinity });
  }
}

export function announceRepaired({ logger, lastingErrors }: Platform, lastIndex: Index): void {
  logger.info('repaired damaged end of the log from the leader', { lastIndex });
  lastingErrors?.clear(lastingError.component, lastingError.object);
}

/** Returns undefined if the log is intact, and lacks nothing from earlier damage. */
function assessLoss(
  { directory, records, damage }: StoredLog,
  summary: LogSummary,
  applied: SnapshotMetadata,
  self: MemberId,
): Loss | undefined {
  const fresh = damage && { ...summary.last, segment: damage.segment, offset: damage.offset };
  const earlier = summary.lost;
  const place = fresh ?? earlier;
  if (place === undefined) return undefined;
  const furthest: LostEntries = earlier !== undefined && !isBehind(earlier, place) ? earlier : place;
  const readable = new LogSummary();
  readable.add(records);
  const continuesApplied = damage === undefined || termAt(records, applied.index) === applied.term;
  const end = continuesApplied && readable.last.index > applied.index ? readable.last : applied;
  const lost = isBehind(end, furthest) ? furthest : undefined;
  if (damage === undefined && lost === undefined) return undefined;
  const { voters, votersOutgoing = [] } = applied.confState;
  // The backend lags behind the log, so a change that it has not applied may have added a voter.
  const mayHaveGrown =
    continuesApplied &&
    records.some(({ type, index }) => type === recordTypes.confChange && index > applied.index);
  const isSoleVoter =
    voters.length > 0 && [...voters, ...votersOutgoing].every((voter) => voter === self) && !mayHaveGrown;
  const path = segmentPath(directory, place.segment);
  return { path, offset: place.offset, applied, continuesApplied, end, lost, isSoleVoter };
}

/** Returns the term of the entry at `index` in the log that `records` leave, if they show it. */
function termAt(records: readonly WalRecord[], index: Index): Term | undefined {
  for (const record of records.toReversed()) {
    if (isEntryRecord(record) && record.index <= index)
      return record.index === index ? decodeTerm(record.payload) : undefined;
    if (!isMarkRecord(record)) continue;
    const mark = decode<Mark>(record.payload);
    if (mark.index === index) return mark.term;
    if (record.type === recordTypes.installedSnapshot) return undefined;
  }
  return undefined;
}

function messageOf(
  { path, offset, lost, end, isSoleVoter }: Loss,
  stored: StoredLog,
  owner: LogOwner,
): string {
  const walFlag = owner.isWalSeparate ? ` --wal-dir ${stored.directory}` : '';
  const discard = `\`drydock etcd check --discard-damaged ${owner.directory}${walFlag}\``;
  const location = `the log is damaged: ${path} at byte ${offset}`;
  if (lost === undefined) {
    const remedy = isSoleVoter ? `run ${discard}` : 'start the member, which repairs it';
    return `${location}: a durable write is unreadable, but no entry is lost; check the disk, and ${remedy}`;
  }
  const first = Math.min(end.index + 1, lost.index);
  const entries = first === lost.index ? `entry ${first}` : `entries ${first} to ${lost.index}`;
  const remedy = isSoleVoter
    ? 'this is the only voter, so restore a snapshot'
    : 'start the member, which repairs itself from the others, or recover on another member';
  return `${location}: it has lost ${entries}, which may have been acknowledged; ${remedy}; to accept the loss instead, run ${discard}`;
}

function unrepairableMessage({ path, offset }: { readonly path: string; readonly offset: number }): string {
  return `the log is damaged: ${path} at byte ${offset}: a durable write is unreadable, and so is the backend; ${replaceMemberRemedy}`;
}
