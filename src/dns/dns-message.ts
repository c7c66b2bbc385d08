import { decodeUtf8, encodeUtf8 } from '../base/bytes.ts';
import { ipOf } from '../api/formats/ip.ts';

/** The wire numbers of record types (RFC 1035, 2782, 3596). */
export const recordTypes = { A: 1, NS: 2, CNAME: 5, SOA: 6, PTR: 12, TXT: 16, AAAA: 28, SRV: 33 } as const;

/** The query type ANY. */
export const anyType = 255;
const optType = 41;
const cookieOption = 10;
const classIn = 1;
/**
 * The UDP message size that every client accepts. A client can advertise a larger one with EDNS (RFC 6891).
 */
const udpBytesDefault = 512;
const udpBytesMax = 1232;
/** The maximum length of a name on the wire (RFC 1035 §2.3.4). */
const nameBytesMax = 255;

export type DnsRecord =
  | { readonly type: 'A' | 'AAAA' | 'CNAME' | 'PTR' | 'TXT'; readonly name: string; readonly data: string }
  | {
      readonly type: 'SRV';
      readonly name: string;
      readonly port: number;
      readonly target: string;
      readonly weight: number;
    }
  | { readonly type: 'SOA'; readonly name: string };

export interface DnsQuery {
  readonly id: number;
  /** The name as the client sent it, without the trailing dot. */
  readonly name: string;
  /** The query type, which need not be one of `recordTypes`. */
  readonly type: number;
  readonly isRecursionDesired: boolean;
  /** The largest response that the client accepts over UDP. */
  readonly udpBytesMax: number;
  readonly hasOptions: boolean;
}

export interface DnsResponse {
  readonly code: 'NOERROR' | 'SERVFAIL' | 'NXDOMAIN' | 'NOTIMP' | 'REFUSED';
  readonly answers: readonly DnsRecord[];
  /** Address records for the targets of the answers. They are omitted if they do not fit. */
  readonly additional?: readonly DnsRecord[];
  /** The zone for which the response is authoritative. Its SOA record sets the TTL of negative responses. */
  readonly zone?: string;
}

const codes = { NOERROR: 0, SERVFAIL: 2, NXDOMAIN: 3, NOTIMP: 4, REFUSED: 5 } as const;

/** Parses a query. Returns undefined unless the message is a standard query with exactly one question. */
export function readQuery(bytes: Uint8Array): DnsQuery | undefined {
  if (bytes.length < 12) return undefined;
  const view = viewOf(bytes);
  const flags = view.getUint16(2);
  const isQuery = (flags & 0xf800) === 0;
  if (!isQuery || view.getUint16(4) !== 1) return undefined;
  const question = readName(bytes, 12);
  if (question === undefined || question.end + 4 > bytes.length) return undefined;
  if (view.getUint16(question.end + 2) !== classIn) return undefined;
  // An OPT record may follow the question: the root name, its type, and the UDP size in the class field.
  const at = question.end + 4;
  const hasOptions = view.getUint16(10) > 0 && at + 11 <= bytes.length && view.getUint16(at + 1) === optType;
  const advertisedBytes = hasOptions ? view.getUint16(at + 3) : udpBytesDefault;
  return {
    id: view.getUint16(0),
    name: question.name,
    type: view.getUint16(question.end),
    isRecursionDesired: (flags & 0x0100) !== 0,
    udpBytesMax: Math.min(Math.max(advertisedBytes, udpBytesDefault), udpBytesMax),
    hasOptions,
  };
}

/** Encodes a recursive query. */
export function writeQuery(id: number, name: string, type: number): Uint8Array {
  const writer = new MessageWriter();
  writer.shorts(id, 0x0100, 1, 0, 0, 0);
  writer.name(name);
  writer.shorts(type, classIn);
  return writer.bytes;
}

/**
 * Encodes a response of at most `bytesMax` bytes. If it does not fit, the TC flag is set so that the client
 * retries over TCP.
 */
export function writeResponse(
  query: DnsQuery,
  response: DnsResponse,
  ttlSeconds: number,
  bytesMax = 65_535,
): Uint8Array {
  const { answers, additional = [], zone } = response;
  const authority: readonly DnsRecord[] =
    answers.length === 0 && zone !== undefined ? [{ type: 'SOA', name: zone }] : [];
  const write = (own: readonly DnsRecord[], more: readonly DnsRecord[], isTruncated: boolean): Uint8Array => {
    const writer = new MessageWriter();
    const flags =
      0x8000 |
      (zone !== undefined ? 0x0400 : 0) |
      (isTruncated ? 0x0200 : 0) |
      (query.isRecursionDesired ? 0x0100 : 0) |
      // Recursion is available.
      0x0080 |
      codes[response.code];
    writer.shorts(query.id, flags, 1, own.length, authority.length, more.length + (query.hasOptions ? 1 : 0));
    writer.name(query.name);
    writer.shorts(query.type, classIn);
    for (const record of [...own, ...authority, ...more]) writer.record(record, ttlSeconds);
    if (query.hasOptions) {
      writer.octets(0);
      writer.shorts(optType, udpBytesMax, 0, 0, 0);
    }
    return writer.bytes;
  };
  for (const more of [additional, []]) {
    const bytes = write(answers, more, false);
    if (bytes.length <= bytesMax) return bytes;
  }
  return write([], [], true);
}

/** Parses the header of a message that has at least 12 bytes. NXDOMAIN does not count as a failure. */
export function readHeader(bytes: Uint8Array): {
  readonly id: number;
  readonly isResponse: boolean;
  readonly isAuthoritative: boolean;
  readonly isTruncated: boolean;
  readonly isFailure: boolean;
  readonly isNxdomain: boolean;
} {
  const view = viewOf(bytes);
  const flags = view.getUint16(2);
  const code = flags & 0x000f;
  return {
    id: view.getUint16(0),
    isResponse: (flags & 0x8000) !== 0,
    isAuthoritative: (flags & 0x0400) !== 0,
    isTruncated: (flags & 0x0200) !== 0,
    isFailure: code !== codes.NOERROR && code !== codes.NXDOMAIN,
    isNxdomain: code === codes.NXDOMAIN,
  };
}

/** Reports whether `bytes` has the ID and the question of `query` (RFC 5452 §9.1). A failure may omit the question. */
export function isResponseTo(query: Uint8Array, bytes: Uint8Array): boolean {
  if (bytes.length < 12) return false;
  const { id, isResponse, isFailure, isTruncated } = readHeader(bytes);
  if (!isResponse || id !== readHeader(query).id) return false;
  return viewOf(bytes).getUint16(4) === 0
    ? isFailure || isTruncated
    : questionOf(bytes) === questionOf(query);
}

function questionOf(bytes: Uint8Array): string | undefined {
  const question = readName(bytes, 12);
  if (question === undefined || question.end + 4 > bytes.length) return undefined;
  return `${question.name.toLowerCase()} ${viewOf(bytes).getUint32(question.end)}`;
}

export function withId(message: Uint8Array, id: number): Uint8Array {
  const copy = new Uint8Array(message);
  viewOf(copy).setUint16(0, id);
  return copy;
}

/** Removes a cookie (RFC 7873) that is the query's only option. It differs by client, and would defeat the cache. */
export function withoutCookie(query: Uint8Array): Uint8Array {
  const [record] = readRecords(query) ?? [];
  if (record?.type !== optType || record.end !== query.length || record.data + 4 > record.end) return query;
  const { data, end } = record;
  const view = viewOf(query);
  if (view.getUint16(data) !== cookieOption || data + 4 + view.getUint16(data + 2) !== end) return query;
  const copy = new Uint8Array(query.subarray(0, data));
  viewOf(copy).setUint16(data - 2, 0);
  return copy;
}

/** Returns how long a response may be cached. A negative one needs an SOA record, which limits it (RFC 2308 §5). */
export function cacheSecondsOf(response: Uint8Array): number {
  const { isFailure, isTruncated } = readHeader(response);
  const view = viewOf(response);
  const records = (readRecords(response) ?? []).filter(({ type }) => type !== optType);
  const soa = records.find(({ type }) => type === recordTypes.SOA);
  if (isFailure || isTruncated || (soa === undefined && !records.some(({ isAnswer }) => isAnswer))) return 0;
  const negativeSeconds = soa === undefined ? Infinity : view.getInt32(soa.end - 4);
  return Math.min(negativeSeconds, ...records.map(({ ttl }) => view.getInt32(ttl)));
}

export function withTtl(response: Uint8Array, seconds: number): Uint8Array {
  const copy = new Uint8Array(response);
  for (const { type, ttl } of readRecords(copy) ?? []) {
    // An OPT record has flags in the place of the TTL.
    if (type !== optType) viewOf(copy).setUint32(ttl, seconds);
  }
  return copy;
}

/** A record in a message. `ttl`, `data` and `end` are offsets. */
interface WireRecord {
  readonly name: string;
  readonly type: number;
  readonly isAnswer: boolean;
  readonly ttl: number;
  readonly data: number;
  readonly end: number;
}

/** Locates the records of all sections. Returns undefined if the message is malformed. */
function readRecords(bytes: Uint8Array): readonly WireRecord[] | undefined {
  if (bytes.length < 12) return undefined;
  const view = viewOf(bytes);
  let at = 12;
  for (let i = 0; i < view.getUint16(4); i++) {
    const question = readName(bytes, at);
    if (question === undefined) return undefined;
    at = question.end + 4;
  }
  const records: WireRecord[] = [];
  const answerCount = view.getUint16(6);
  for (let i = 0; i < answerCount + view.getUint16(8) + view.getUint16(10); i++) {
    const owner = readName(bytes, at);
    if (owner === undefined || owner.end + 10 > bytes.length) return undefined;
    const { name, end } = owner;
    const type = view.getUint16(end);
    const data = end + 10;
    at = data + view.getUint16(end + 8);
    if (at > bytes.length) return undefined;
    records.push({ name, type, isAnswer: i < answerCount, ttl: end + 4, data, end: at });
  }
  return records;
}

/** Parses the A, AAAA and CNAME records of a response. Returns undefined if it is malformed. */
export function readAddresses(bytes: Uint8Array): readonly DnsRecord[] | undefined {
  const answers = readRecords(bytes)?.filter(({ isAnswer }) => isAnswer);
  if (answers === undefined) return undefined;
  const view = viewOf(bytes);
  const records: DnsRecord[] = [];
  for (const { name, type, data, end } of answers) {
    const octets = bytes.subarray(data, end);
    if (type === recordTypes.A) {
      if (octets.length !== 4) return undefined;
      records.push({ type: 'A', name, data: octets.join('.') });
    }
    if (type === recordTypes.AAAA) {
      if (octets.length !== 16) return undefined;
      const groups = Array.from({ length: 8 }, (_, group) => view.getUint16(data + 2 * group).toString(16));
      records.push({ type: 'AAAA', name, data: groups.join(':') });
    }
    const alias = type === recordTypes.CNAME ? readName(bytes, data) : undefined;
    if (alias !== undefined) records.push({ type: 'CNAME', name, data: alias.name });
  }
  return records;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Parses a possibly compressed name, and returns it with the offset that follows it. */
function readName(bytes: Uint8Array, start: number): { name: string; end: number } | undefined {
  const labels: string[] = [];
  let at = start;
  let end: number | undefined;
  let before = start;
  let nameBytes = 1;
  while (at < bytes.length) {
    const length = bytes[at]!;
    if (length === 0) return { name: labels.join('.'), end: end ?? at + 1 };
    if (length >= 0xc0) {
      const target = ((length & 0x3f) << 8) | (bytes[at + 1] ?? 0);
      end ??= at + 2;
      // Each pointer must lead further back than the last, which guarantees termination.
      if (target >= before) return undefined;
      at = before = target;
    } else {
      nameBytes += 1 + length;
      if (length > 63 || nameBytes > nameBytesMax || at + 1 + length > bytes.length) return undefined;
      labels.push(decodeUtf8(bytes.subarray(at + 1, at + 1 + length)));
      at += 1 + length;
    }
  }
  return undefined;
}

class MessageWriter {
  readonly #octets: number[] = [];
  /** The offsets of the names written so far, for compression. */
  readonly #names = new Map<string, number>();

  get bytes(): Uint8Array {
    return Uint8Array.from(this.#octets);
  }

  octets(...values: readonly number[]): void {
    this.#octets.push(...values);
  }

  shorts(...values: readonly number[]): void {
    for (const value of values) this.#octets.push(value >> 8, value & 0xff);
  }

  name(name: string, form: 'compressed' | 'whole' = 'compressed'): void {
    const labels = name === '' ? [] : name.split('.');
    for (const [i, label] of labels.entries()) {
      const rest = labels.slice(i).join('.');
      const known = this.#names.get(rest);
      if (known !== undefined && form === 'compressed') return this.shorts(0xc000 | known);
      if (this.#octets.length < 0x4000) this.#names.set(rest, this.#octets.length);
      const text = encodeUtf8(label);
      this.#octets.push(text.length, ...text);
    }
    this.#octets.push(0);
  }

  record(record: DnsRecord, ttlSeconds: number): void {
    this.name(record.name);
    this.shorts(recordTypes[record.type], classIn, ttlSeconds >> 16, ttlSeconds & 0xffff, 0);
    const start = this.#octets.length;
    this.#data(record, ttlSeconds);
    const length = this.#octets.length - start;
    this.#octets[start - 2] = length >> 8;
    this.#octets[start - 1] = length & 0xff;
  }

  #data(record: DnsRecord, ttlSeconds: number): void {
    switch (record.type) {
      case 'A':
      case 'AAAA': {
        const { value = 0n } = ipOf(record.data) ?? {};
        const length = record.type === 'A' ? 4 : 16;
        this.octets(
          ...Array.from({ length }, (_, i) => Number((value >> BigInt(8 * (length - 1 - i))) & 0xffn)),
        );
        return;
      }
      case 'CNAME':
      case 'PTR':
        return this.name(record.data);
      case 'TXT': {
        const text = encodeUtf8(record.data);
        return this.octets(text.length, ...text);
      }
      case 'SRV':
        this.shorts(0, record.weight, record.port);
        // RFC 2782 forbids compression here, and c-ares rejects a response that uses it.
        return this.name(record.target, 'whole');
      case 'SOA':
        this.name(`ns.dns.${record.name}`);
        this.name(`hostmaster.${record.name}`);
        // Serial, refresh, retry, expire and the TTL of negative responses.
        for (const value of [1, 7200, 1800, 86_400, ttlSeconds]) this.shorts(value >> 16, value & 0xffff);
    }
  }
}
