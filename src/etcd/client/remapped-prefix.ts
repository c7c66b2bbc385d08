import { prefixEnd, withCalls } from './client.ts';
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
export function withMovedKeys(client: EtcdClient, from: string, to: string): EtcdClient {
  const keys = new MovedKeys(from, to);
  return withCalls(client, {
    async range(request) {
      const response = await client.range(keys.there(request));
      return { ...response, kvs: response.kvs.map(keys.here) };
    },
    async put(request) {
      const { prevKv, ...response } = await client.put(keys.there(request));
      return { ...response, ...(prevKv !== undefined && { prevKv: keys.here(prevKv) }) };
    },
    async deleteRange(request) {
      const response = await client.deleteRange(keys.there(request));
      return { ...response, prevKvs: response.prevKvs.map(keys.here) };
    },
    async txn(request) {
      const { header, ...response } = await client.txn(keys.txnThere(request));
      return { header, ...keys.txnHere(response) };
    },
    watch: (request, events) =>
      client.watch(keys.there(request), {
        created: (revision) => events.created(revision),
        events: (list, revision) => events.events(list.map(keys.eventHere), revision),
        progress: (revision) => events.progress(revision),
        closed: (end) => events.closed(end),
      }),
  });
}

class MovedKeys {
  readonly #from: string;
  readonly #to: string;

  constructor(from: string, to: string) {
    this.#from = from;
    this.#to = to;
  }

  there<Range extends KeyRange>(range: Range): Range {
    const { key, rangeEnd } = range;
    const moved = { ...range, key: moveKey(key, this.#from, this.#to) };
    return rangeEnd === undefined ? moved : { ...moved, rangeEnd: moveKey(rangeEnd, this.#from, this.#to) };
  }

  readonly here = (kv: KeyValue): KeyValue => ({ ...kv, key: moveKey(kv.key, this.#to, this.#from) });

  readonly eventHere = ({ type, kv, prevKv }: Event): Event => ({
    type,
    kv: this.here(kv),
    ...(prevKv !== undefined && { prevKv: this.here(prevKv) }),
  });

  txnThere({ compare, success, failure }: TxnRequest): TxnRequest {
    return {
      compare: compare.map((one): Compare => this.there(one)),
      success: success.map((one) => this.#opThere(one)),
      failure: failure.map((one) => this.#opThere(one)),
    };
  }

  txnHere({ succeeded, responses }: TxnResponse): TxnResponse {
    return { succeeded, responses: responses.map((one) => this.#opHere(one)) };
  }

  #opThere(op: RequestOp): RequestOp {
    switch (op.type) {
      case 'range':
        return { type: op.type, request: this.there(op.request) };
      case 'put':
        return { type: op.type, request: this.there(op.request) };
      case 'delete-range':
        return { type: op.type, request: this.there(op.request) };
      case 'txn':
        return { type: op.type, request: this.txnThere(op.request) };
    }
  }

  #opHere(op: ResponseOp): ResponseOp {
    switch (op.type) {
      case 'range':
        return { type: op.type, response: { ...op.response, kvs: op.response.kvs.map(this.here) } };
      case 'put': {
        const { prevKv } = op.response;
        return { type: op.type, response: prevKv === undefined ? {} : { prevKv: this.here(prevKv) } };
      }
      case 'delete-range':
        return { type: op.type, response: { ...op.response, prevKvs: op.response.prevKvs.map(this.here) } };
      case 'txn':
        return { type: op.type, response: this.txnHere(op.response) };
    }
  }
}

function moveKey(key: Key, from: string, to: string): Key {
  // The range end of the whole prefix is translated too.
  return key.startsWith(`${from}/`) || key === prefixEnd(`${from}/`) ? to + key.slice(from.length) : key;
}
