import { prefixEnd, withOverrides } from './client.ts';
import type {
  Compare,
  EtcdClient,
  Event,
  Key,
  KeyRange,
  KeyValue,
  RequestOp,
  ResponseOp,
  TxnRequest,
  TxnResponse,
} from './client.ts';

/**
 * Returns a client that stores the keys under `from` under `to` instead, for example `/registry` under
 * `/lab/registry`, so that several clusters can share a store. Other keys are unchanged. Neither prefix may
 * end with a slash.
 */
export function withRemappedPrefix(client: EtcdClient, from: string, to: string): EtcdClient {
  const keys = new PrefixMapper(from, to);
  return withOverrides(client, {
    async range(request) {
      const response = await client.range(keys.mapRange(request));
      return { ...response, kvs: response.kvs.map(keys.unmapKv) };
    },
    async put(request) {
      const { prevKv, ...response } = await client.put(keys.mapRange(request));
      return { ...response, ...(prevKv !== undefined && { prevKv: keys.unmapKv(prevKv) }) };
    },
    async deleteRange(request) {
      const response = await client.deleteRange(keys.mapRange(request));
      return { ...response, prevKvs: response.prevKvs.map(keys.unmapKv) };
    },
    async txn(request) {
      const { header, ...response } = await client.txn(keys.mapTxn(request));
      return { header, ...keys.unmapTxn(response) };
    },
    watch: (request, events) =>
      client.watch(keys.mapRange(request), {
        created: (revision) => events.created(revision),
        events: (list, revision) => events.events(list.map(keys.unmapEvent), revision),
        progress: (revision) => events.progress(revision),
        closed: (end) => events.closed(end),
      }),
  });
}

class PrefixMapper {
  readonly #from: string;
  readonly #to: string;

  constructor(from: string, to: string) {
    this.#from = from;
    this.#to = to;
  }

  mapRange<Range extends KeyRange>(range: Range): Range {
    const { key, rangeEnd } = range;
    const moved = { ...range, key: replacePrefix(key, this.#from, this.#to) };
    return rangeEnd === undefined
      ? moved
      : { ...moved, rangeEnd: replacePrefix(rangeEnd, this.#from, this.#to) };
  }

  readonly unmapKv = (kv: KeyValue): KeyValue => ({
    ...kv,
    key: replacePrefix(kv.key, this.#to, this.#from),
  });

  readonly unmapEvent = ({ type, kv, prevKv }: Event): Event => ({
    type,
    kv: this.unmapKv(kv),
    ...(prevKv !== undefined && { prevKv: this.unmapKv(prevKv) }),
  });

  mapTxn({ compare, success, failure }: TxnRequest): TxnRequest {
    return {
      compare: compare.map((one): Compare => this.mapRange(one)),
      success: success.map((one) => this.#mapOp(one)),
      failure: failure.map((one) => this.#mapOp(one)),
    };
  }

  unmapTxn({ succeeded, responses }: TxnResponse): TxnResponse {
    return { succeeded, responses: responses.map((one) => this.#unmapOp(one)) };
  }

  #mapOp(op: RequestOp): RequestOp {
    switch (op.type) {
      case 'range':
        return { type: op.type, request: this.mapRange(op.request) };
      case 'put':
        return { type: op.type, request: this.mapRange(op.request) };
      case 'delete-range':
        return { type: op.type, request: this.mapRange(op.request) };
      case 'txn':
        return { type: op.type, request: this.mapTxn(op.request) };
    }
  }

  #unmapOp(op: ResponseOp): ResponseOp {
    switch (op.type) {
      case 'range':
        return { type: op.type, response: { ...op.response, kvs: op.response.kvs.map(this.unmapKv) } };
      case 'put': {
        const { prevKv } = op.response;
        return { type: op.type, response: prevKv === undefined ? {} : { prevKv: this.unmapKv(prevKv) } };
      }
      case 'delete-range':
        return {
          type: op.type,
          response: { ...op.response, prevKvs: op.response.prevKvs.map(this.unmapKv) },
        };
      case 'txn':
        return { type: op.type, response: this.unmapTxn(op.response) };
    }
  }
}

function replacePrefix(key: Key, from: string, to: string): Key {
  // The range end of the whole prefix is translated too.
  return key.startsWith(`${from}/`) || key === prefixEnd(`${from}/`) ? to + key.slice(from.length) : key;
}
