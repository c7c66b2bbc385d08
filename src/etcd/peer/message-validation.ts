import type { Message } from '../../raft/messages.ts';
import type { Claim } from '../membership/succession.ts';
import type { MembersResponse, PeerMessage, TransferMessage, WireMessage } from './protocol.ts';

/**
 * A predicate for one field of a peer message. Members are trusted to send truthful values, so only shapes
 * are validated. A malformed message closes its link instead of crashing the process.
 */
type Check = (value: unknown) => boolean;
type Shape = readonly (readonly [field: string, check: Check])[];
type Checks = Readonly<Record<string, Check>>;
type Unchecked<T> = { readonly [K in T extends unknown ? keyof T : never]?: unknown };
type Fields<T> = T extends unknown ? { readonly [K in Exclude<keyof T, 'type'>]: Check } : never;

const text: Check = (value) => typeof value === 'string';
const flag: Check = (value) => typeof value === 'boolean';
const count: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
const bytes: Check = (value) => value instanceof Uint8Array;
const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);

/** Checks a flat list as codec.ts builds it, applying `checks` cyclically. */
const repeated =
  (...checks: readonly Check[]): Check =>
  (value) =>
    Array.isArray(value) &&
    value.length % checks.length === 0 &&
    value.every((one, i) => checks[i % checks.length]!(one));

const proposed = repeated(count, bytes);
const appended = repeated(count, count, bytes);
const envelope = { from: text, to: text, term: count };

/**
 * Validates a Raft message. Unlike the other messages it does not use a table, because this is the hot path
 * and a lookup by a dynamic field name costs several times as much.
 */
function isRaftMessage(message: Unchecked<Message>): boolean {
  if (!text(message.from) || !text(message.to) || !count(message.term)) return false;
  switch (message.type) {
    case 'MsgProp':
      return proposed(message.entries);
    case 'MsgApp':
      return (
        count(message.index) && count(message.logTerm) && count(message.commit) && appended(message.entries)
      );
    case 'MsgAppResp':
      return (
        count(message.index) && count(message.logTerm) && flag(message.reject) && count(message.rejectHint)
      );
    case 'MsgVote':
      return isVoteRequest(message) && flag(message.transfer);
    case 'MsgPreVote':
      return isVoteRequest(message);
    case 'MsgVoteResp':
    case 'MsgPreVoteResp':
      return flag(message.reject) && count(message.commit) && count(message.commitTerm);
    case 'MsgHeartbeat':
      return count(message.commit) && text(message.context);
    case 'MsgHeartbeatResp':
    case 'MsgReadIndex':
      return text(message.context);
    case 'MsgReadIndexResp':
      return text(message.context) && count(message.index);
    case 'MsgTransferLeader':
      return text(message.transferee);
    case 'MsgTimeoutNow':
      return true;
    // This includes MsgSnap, which has a link of its own (snapshot-transfer.ts).
    default:
      return false;
  }
}

function isVoteRequest({ index, logTerm, commit, commitTerm }: Unchecked<Message>): boolean {
  return count(index) && count(logTerm) && [commit, commitTerm].every(optional(count));
}

const requestFields: {
  readonly [T in Exclude<PeerMessage['type'], 'raft'>]: Fields<Extract<PeerMessage, { type: T }>>;
} = {
  'lease-ask': {
    requestId: text,
    ask: (value) => value === 'renew' || value === 'remaining',
    leaseId: (value) => typeof value === 'bigint',
  },
  'lease-answer': { requestId: text, seconds: Number.isFinite },
  'hash-ask': { requestId: text, revision: count },
  'hash-answer': { requestId: text, hash: optional(count), compactRevision: optional(Number.isFinite) },
  'promote-ask': { requestId: text, memberId: text },
  'promote-answer': {
    requestId: text,
    refusal: optional((value) => isObject(value) && text(value['code']) && text(value['message'])),
  },
};

const list =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(check);
const confState = shapeOf({
  voters: list(text),
  learners: list(text),
  votersOutgoing: optional(list(text)),
  learnersNext: optional(list(text)),
  autoLeave: optional(flag),
});
const metadata = shapeOf({ index: count, term: count, confState: (value) => matches(value, confState) });
const snapshot = shapeOf({ metadata: (value) => matches(value, metadata), data: bytes });
const msgSnap = shapeOf({ ...envelope, snapshot: (value) => matches(value, snapshot) });

const transfer: {
  readonly [T in TransferMessage['type']]: Fields<Extract<TransferMessage, { type: T }>>;
} = {
  begin: { message: (value) => matches(value, msgSnap) },
  records: { records: repeated(count, count, bytes) },
  values: { values: list((value) => Array.isArray(value) && text(value[0]) && bytes(value[1])) },
  end: { count, crc: count },
};

const member = shapeOf({ id: text, name: text, peerUrls: list(text), clientUrls: list(text), learner: flag });
const logPosition = shapeOf({ term: count, lastTerm: count, lastIndex: count });
const claim = shapeOf({
  id: text,
  predecessors: list(text),
  createdAtMillis: count,
  hasLed: flag,
  hasPeers: flag,
});
const membersResponse = shapeOf({
  clusterId: text,
  members: list((value) => matches(value, member)),
  origin: optional(text),
  claim: optional(isClaim),
  log: optional((value) => matches(value, logPosition)),
});

const transferShapes = shapesOf(transfer);
const requestShapes = shapesOf(requestFields);
const diskReport = shapeOf({ waitMillis: Number.isFinite, isStalled: flag, canWin: optional(flag) });

function shapesOf(table: Readonly<Record<string, Checks>>): ReadonlyMap<unknown, Shape> {
  return new Map(Object.entries(table).map(([type, fields]) => [type, shapeOf(fields)]));
}

function shapeOf(fields: Checks): Shape {
  return Object.entries(fields);
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}

export function isPeerMessage(value: unknown): value is WireMessage {
  if (!isObject(value)) return false;
  if (value['type'] !== 'raft') return matchesAny(value, requestShapes);
  if (value['disk'] !== undefined && !matches(value['disk'], diskReport)) return false;
  return isObject(value['packed']) && isRaftMessage(value['packed']);
}

export function isTransferMessage(value: unknown): value is TransferMessage {
  return isObject(value) && matchesAny(value, transferShapes);
}

export function isClaim(value: unknown): value is Claim {
  return matches(value, claim);
}

export function isMembersResponse(value: unknown): value is MembersResponse {
  return matches(value, membersResponse);
}

function matchesAny(value: Readonly<Record<string, unknown>>, shapes: ReadonlyMap<unknown, Shape>): boolean {
  const shape = shapes.get(value['type']);
  return shape !== undefined && matches(value, shape);
}

function matches(value: unknown, shape: Shape): boolean {
  if (!isObject(value)) return false;
  for (const [field, check] of shape) if (!check(value[field])) return false;
  return true;
}
