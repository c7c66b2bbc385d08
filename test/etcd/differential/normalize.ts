import type { Response, StreamLog } from './side.ts';
import type { Step } from './step.ts';
import type { Fields, Value } from './wire.ts';

/**
 * Fields whose values cannot match between two servers. Only their presence is compared. `about` is for
 * second counts, which advance between the two calls.
 */
const masks: Readonly<Record<string, 'any' | 'about'>> = {
  cluster_id: 'any',
  member_id: 'any',
  raft_term: 'any',
  memberID: 'any',
  token: 'any',
  dbSize: 'any',
  dbSizeInUse: 'any',
  leader: 'any',
  raftIndex: 'any',
  raftTerm: 'any',
  raftAppliedIndex: 'any',
  remaining_bytes: 'any',
  blob: 'any',
};
/** Fields that are masked only in one message type. */
const masksOfType: Readonly<Record<string, readonly string[]>> = {
  Member: ['ID', 'peerURLs', 'clientURLs'],
  HashResponse: ['hash'],
  StatusResponse: ['version'],
};
const aboutMax = 10;
const timedOut = 'context deadline exceeded';
const transferTimedOut = 'etcdserver: request timed out, leader transfer took too long';
const secondsThatTick: ReadonlySet<string> = new Set(['LeaseTimeToLiveResponse', 'LeaseKeepAliveResponse']);

/** A number that may differ between the sides by the time that a restart takes on a busy machine. */
export interface Approximate {
  readonly about: number;
}

/** Returns a response in the form in which it is compared. */
export function normalizeResponse(step: Step, response: Response): unknown {
  if ('status' in response) {
    const { status, headers, body } = response;
    return { status, headers, body: normalizeBody(body) };
  }
  // Go's protobuf follows "proto:" with a normal or a non-breaking space, depending on a hash of the binary.
  if ('code' in response && response.message.includes('proto:\u00A0'))
    return { ...response, message: response.message.replaceAll('proto:\u00A0', 'proto: ') };
  // Either the client or the server may notice the deadline first.
  if ('code' in response)
    return response.message.startsWith('Deadline exceeded') || response.message === transferTimedOut
      ? { code: 4, message: timedOut }
      : response;
  const masked = maskValue(response.type, response.ok);
  return response.type === 'RangeResponse' && 'call' in step
    ? orderTies(step.request ?? {}, masked as Record<string, unknown>)
    : masked;
}

/**
 * Returns a stream's messages in the form in which they are compared. Watch streams are compared per watcher,
 * because servers do not order messages across watchers and may batch events freely. Only the order of one
 * watcher's events, creation, progress and cancellation is guaranteed.
 */
export function normalizeStream(log: StreamLog): unknown {
  const ended = log.ended === undefined ? {} : { ended: log.ended };
  if (log.type !== 'WatchResponse') {
    return { messages: log.messages.map((message) => maskValue(log.type, message)), ...ended };
  }
  const watchers: Record<string, unknown[]> = {};
  for (const message of log.messages) {
    const { events, watch_id: id = 0, fragment: _, header, ...rest } = message;
    const received = (watchers[`watch ${String(id)}`] ??= []);
    for (const event of (events ?? []) as Fields[]) received.push(event);
    if (events === undefined)
      received.push({ revision: (header as Fields | undefined)?.['revision'] ?? 0, ...rest });
  }
  return { ...watchers, ...ended };
}

/**
 * Returns how a watch stream violates etcd's API guarantees, regardless of the other server, or undefined.
 */
export function watchViolation(log: StreamLog): string | undefined {
  const newest = new Map<Value, number>();
  for (const message of log.messages) {
    const id = message['watch_id'] ?? 0;
    const revision = Number((message['header'] as Fields | undefined)?.['revision'] ?? 0);
    for (const event of (message['events'] ?? []) as Fields[]) {
      const changed = Number((event['kv'] as Fields)['mod_revision']);
      if (changed < (newest.get(id) ?? 0)) return `watcher ${String(id)} went back to revision ${changed}`;
      if (changed > revision)
        return `watcher ${String(id)} received revision ${changed} with a header at ${revision}`;
      newest.set(id, changed);
    }
    if (message['events'] === undefined && message['created'] !== true && revision > 0) {
      if (revision < (newest.get(id) ?? 0))
        return `watcher ${String(id)} received progress to ${revision} after a later event`;
    }
  }
  return undefined;
}

function maskValue(type: string, value: unknown): unknown {
  if (Array.isArray(value)) return value.map((one) => maskValue(type, one));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value as Fields).map(([name, one]) => [name, maskField(type, name, one)]),
  );
}

function maskField(type: string, name: string, value: unknown): unknown {
  if (masks[name] === 'any' || masksOfType[type]?.includes(name) === true) return '#';
  // etcd stores these in maps, so their order is undefined.
  if (type === 'LeaseTimeToLiveResponse' && name === 'keys') return (value as string[]).toSorted();
  if (name === 'alarms' || name === 'errors') return sorted(maskValue(type, value));
  // Members are ordered by ID, and the IDs differ between the servers.
  if (name === 'members') return sorted(maskValue('Member', value));
  if (name === 'TTL' && secondsThatTick.has(type)) return { about: Number(value) } satisfies Approximate;
  return maskValue(name === 'member' ? 'Member' : type, value);
}

function sorted(values: unknown): unknown {
  return (values as unknown[]).toSorted((a, b) => (show(a) < show(b) ? -1 : 1));
}

/**
 * Orders ties by key. Go's sort is not stable, so keys that tie by version, revision or value come in any
 * order.
 */
function orderTies(request: Fields, response: Record<string, unknown>): unknown {
  const target = [undefined, 'version', 'create_revision', 'mod_revision', 'value'][
    Number(request['sort_target'] ?? 0)
  ];
  const kvs = response['kvs'] as Fields[] | undefined;
  if (target === undefined || kvs === undefined) return response;
  if (Number(request['limit'] ?? 0) > 0) {
    // Which of the tied keys fall within the limit is undefined too.
    return { ...response, kvs: kvs.map((kv) => kv[target] ?? 0) };
  }
  const runs: Fields[][] = [];
  for (const kv of kvs) {
    const last = runs.at(-1);
    if (last !== undefined && last[0]![target] === kv[target]) last.push(kv);
    else runs.push([kv]);
  }
  return {
    ...response,
    kvs: runs.flatMap((run) => run.toSorted((a, b) => (String(a['key']) < String(b['key']) ? -1 : 1))),
  };
}

/** Parses a JSON body and masks server-specific values. A streamed body is parsed line by line. */
function normalizeBody(body: string): unknown {
  const read = (text: string): unknown => {
    try {
      // Go's protobuf follows "proto:" with a normal or a non-breaking space, depending on a hash of the
      // binary.
      return maskJson('', JSON.parse(text.replaceAll('proto:\u00A0', 'proto: ')) as unknown);
    } catch {
      return text;
    }
  };
  const lines = body.split('\n').filter((line) => line !== '');
  // The checks of /readyz?verbose run in map order.
  if (/^\[[+-]\]/.test(body)) return lines.toSorted();
  return lines.length > 1 && lines.every((line) => line.startsWith('{')) ? lines.map(read) : read(body);
}

function maskJson(type: string, value: unknown): unknown {
  if (Array.isArray(value)) return value.map((one) => maskJson(type, one));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, one]) => {
      if (masks[name] === 'any' || (type === 'Member' && masksOfType['Member']!.includes(name)))
        return [name, '#'];
      const masked = maskJson(name === 'members' || name === 'member' ? 'Member' : type, one as unknown);
      return [name, name === 'members' ? sorted(masked) : masked];
    }),
  );
}

/**
 * Replaces server-chosen IDs with their bound names everywhere, including the hex form in lock and election
 * keys.
 */
export function replaceBoundIds(value: unknown, bindings: ReadonlyMap<string, Value>): unknown {
  if (typeof value === 'bigint' || typeof value === 'number') {
    if (value < 2 ** 32) return value;
    for (const [name, bound] of bindings) if (bound === value) return `<${name}>`;
    return value;
  }
  if (typeof value === 'string') {
    let text = value;
    for (const [name, bound] of bindings) {
      if (typeof bound === 'string') text = text.replaceAll(bound, `<${name}>`);
      else if (Number(bound) >= 2 ** 32) {
        const id = bound as number | bigint;
        text = text.replaceAll(id.toString(16), `<${name}>`).replaceAll(String(id), `<${name}>`);
      }
    }
    return text;
  }
  if (Array.isArray(value)) return value.map((one) => replaceBoundIds(one, bindings));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, one]) => [name, replaceBoundIds(one, bindings)]),
  );
}

/**
 * Returns the first difference between two normalized responses, as a path with both values, or undefined.
 */
export function firstDifference(left: unknown, right: unknown, path = ''): string | undefined {
  if (Object.is(left, right)) return undefined;
  if (isApproximate(left) && isApproximate(right) && Math.abs(left.about - right.about) <= aboutMax)
    return undefined;
  if (typeof left === 'object' && typeof right === 'object' && left !== null && right !== null) {
    const names = new Set([...Object.keys(left), ...Object.keys(right)]);
    for (const name of names) {
      const found = firstDifference(
        (left as Record<string, unknown>)[name],
        (right as Record<string, unknown>)[name],
        `${path}.${name}`,
      );
      if (found !== undefined) return found;
    }
    return Array.isArray(left) === Array.isArray(right) ? undefined : `${path}: a list and an object`;
  }
  return `${path === '' ? 'response' : path.slice(1)}: ${show(left)} and ${show(right)}`;
}

function isApproximate(value: unknown): value is Approximate {
  return typeof value === 'object' && value !== null && 'about' in value;
}

/** Formats a value on one line, with bytes escaped. */
export function show(value: unknown): string {
  return JSON.stringify(value, (_, one: unknown) => (typeof one === 'bigint' ? `${one}n` : one)) ?? 'nothing';
}
