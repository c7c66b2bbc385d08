import { must } from '../../../../src/base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../../../src/base/bytes.ts';
import { tryHttpGet } from '../../../../src/client/http-get.ts';
import { readAll } from '../../../../src/client/server-pool.ts';
import { JsonReader } from '../../../../src/etcd/proto/json-reader.ts';
import { fromJson, toJson } from '../../../../src/etcd/proto/json.ts';
import { services } from '../../../../src/etcd/proto/services.ts';
import { GrpcChannel } from '../../../../src/grpc/channel.ts';
import type { MethodType } from '../../../../src/grpc/message-type.ts';
import { grpcCode } from '../../../../src/grpc/status.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import type { Address } from '../../../../src/platform/network.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import type { StoreCall, StoreResult } from '../../../cluster/store-calls.ts';
import type { WorkloadContext } from '../workload.ts';

interface Reply {
  readonly code: number;
  readonly message: string;
  readonly messages: readonly Uint8Array[];
}

const timeoutMillis = 1500;
/** Some calls have a random deadline below this, so that they are cancelled while a member serves them. */
const shortTimeoutMillisMax = 100;
/** A field whose announced five bytes are missing. */
const cutField = Uint8Array.of(0x7a, 5);
/** The errors that follow from the store's state. The others depend on the member or on the network. */
const modelledCodes = new Set<number>([
  grpcCode.invalidArgument,
  grpcCode.notFound,
  grpcCode.outOfRange,
  grpcCode.internal,
]);

const methodsByService = services.map((service) =>
  service.methods.map((type) => ({ type, path: `/${service.name}/${type.name}` })),
);
const methods = methodsByService.flat();

/** Calls any method of etcd at a random member, over gRPC or through the JSON gateway. */
export class RpcClient {
  readonly #platform: Platform;
  readonly #context: WorkloadContext;
  readonly #channels = new Map<string, GrpcChannel>();

  constructor(platform: Platform, context: WorkloadContext) {
    this.#platform = platform;
    this.#context = context;
  }

  /** Returns the response, or undefined if the call fails. */
  async call(method: string, request: Uint8Array): Promise<Uint8Array | undefined> {
    const { code, messages } = await this.#send(method, request);
    return code === 0 ? messages[0] : undefined;
  }

  /**
   * Makes a call and reports it to the checkers, with the result that `read` extracts from its messages. With
   * `healthPath`, the call begins with a request for that path, and continues only if the member is healthy.
   */
  async check(
    call: StoreCall,
    method: string,
    request: Uint8Array,
    read: (...messages: Uint8Array[]) => StoreResult | undefined,
    healthPath?: string,
  ): Promise<StoreResult | undefined> {
    const { bus } = this.#context;
    const client = this.#platform.hostname;
    bus.emit({ type: 'store-call', client, call });
    const address = this.#pick(this.#context.grpcAddresses);
    if (healthPath !== undefined) {
      const health = await tryHttpGet(this.#platform, address, healthPath, { tls: 'none', timeoutMillis });
      if (health?.status !== 200) return undefined;
    }
    const { code, message, messages } = await this.#send(method, request, address);
    const result =
      code === 0 && messages.length > 0
        ? read(...messages)
        : modelledCodes.has(code)
          ? { error: message }
          : undefined;
    if (result !== undefined) bus.emit({ type: 'store-return', client, result });
    return result;
  }

  /** Sends a truncated request to a random method, and reports whether the member rejected it. */
  async checkMalformed(): Promise<void> {
    const { bus, grpcAddresses } = this.#context;
    const { hostname: client, random } = this.#platform;
    const address = this.#pick(grpcAddresses);
    const { type, path } = this.#pick(this.#pick(methodsByService));
    bus.emit({ type: 'store-call', client, call: { type: 'malformed', path } });
    const { code, messages } = await (type.paths.length > 0 && random.integer(3) === 0
      ? this.#post(address, type, '{"key":')
      : this.#stream(address, path, cutField));
    const response = code === 0 || messages.length > 0 ? 'accepted' : 'rejected';
    bus.emit({ type: 'store-return', client, result: { response } });
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#platform.random.integer(choices.length)]!;
  }

  #send(
    method: string,
    request: Uint8Array,
    address = this.#pick(this.#context.grpcAddresses),
  ): Promise<Reply> {
    const { type, path } = must(methods.find((one) => one.type.name === method));
    // An observation does not end by itself.
    const isEndless = method === 'Observe';
    return !isEndless && this.#platform.random.integer(5) === 0
      ? this.#post(address, type, JSON.stringify(toJson(type.request, type.request.decode(request))))
      : this.#stream(address, path, request, isEndless);
  }

  #stream(address: Address, path: string, request: Uint8Array, isEndless = false): Promise<Reply> {
    const { random } = this.#platform;
    const channel = this.#channels.getOrInsertComputed(
      address.host,
      () => new GrpcChannel(this.#platform, address),
    );
    return new Promise((resolve) => {
      const messages: Uint8Array[] = [];
      const call = channel.stream(
        path,
        {
          message: (bytes) => {
            messages.push(bytes.slice());
            if (isEndless) resolve({ code: 0, message: '', messages });
          },
          ended: ({ code, message }) => {
            if (
              code === grpcCode.deadlineExceeded &&
              !isEndless &&
              this.#channels.get(address.host) === channel
            ) {
              this.#channels.delete(address.host);
              channel.close();
            }
            resolve({ code, message, messages });
          },
          drained: () => {},
        },
        {
          timeoutMillis: random.integer(8) === 0 ? 1 + random.integer(shortTimeoutMillisMax) : timeoutMillis,
        },
      );
      call.send(request);
      call.halfClose();
    });
  }

  async #post(
    address: Address,
    { response, paths, serverStreams }: MethodType,
    json: string,
  ): Promise<Reply> {
    const post = { method: 'POST', path: must(paths[0]), headers: {}, body: encodeUtf8(json) };
    const messages: Uint8Array[] = [];
    try {
      const reply = await this.#platform.network.http.request(address, post, { tls: 'none', timeoutMillis });
      for (const line of decodeUtf8(await readAll(reply))
        .trim()
        .split('\n')) {
        const value = JSON.parse(line) as Reply & { result?: object; error?: Reply | string };
        const { code, message } = typeof value.error === 'object' ? value.error : value;
        if (code !== undefined) return { code, message, messages };
        const node = must(
          new JsonReader(encodeUtf8(JSON.stringify(serverStreams ? value.result : value))).next(),
        );
        messages.push(response.encode(fromJson(response, node)));
      }
      return { code: 0, message: '', messages };
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return { code: grpcCode.unavailable, message: error.message, messages };
    }
  }
}
