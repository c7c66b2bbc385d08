import { assert } from '../../../src/base/assert.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import { GrpcChannel } from '../../../src/grpc/channel.ts';
import { GrpcError, grpcCode } from '../../../src/grpc/status.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { Platform } from '../../../src/platform/platform.ts';

const timeoutMillisDefault = 5000;

/**
 * Makes a unary call to one member, for methods that EtcdClient lacks, such as `Maintenance/Defragment`.
 * `token` is the caller's auth token.
 */
export async function callMember(
  platform: Platform,
  address: Address,
  method: string,
  message: Uint8Array,
  token?: string,
): Promise<Result<Uint8Array, GrpcError>> {
  const channel = new GrpcChannel(platform, address);
  try {
    const reply = await channel.unary(`/etcdserverpb.${method}`, message, {
      timeoutMillis: timeoutMillisDefault,
      ...(token === undefined ? {} : { metadata: { token } }),
    });
    return ok(reply);
  } catch (error) {
    assert(error instanceof GrpcError, () => `unexpected gRPC call error: ${String(error)}`);
    return err(error);
  } finally {
    channel.close();
  }
}

/** Reports whether a retry, later or at another member, may succeed. */
export function isTransient({ code }: GrpcError): boolean {
  return code === grpcCode.unavailable || code === grpcCode.deadlineExceeded || code === grpcCode.cancelled;
}

/** Returns all messages of a server stream, or undefined if the stream failed. */
export function readStream(
  platform: Platform,
  address: Address,
  method: string,
  message: Uint8Array,
): Promise<readonly Uint8Array[] | undefined> {
  const channel = new GrpcChannel(platform, address);
  return new Promise((resolve) => {
    const messages: Uint8Array[] = [];
    const call = channel.stream(
      `/etcdserverpb.${method}`,
      {
        message: (bytes) => messages.push(bytes.slice()),
        ended: ({ code }) => {
          channel.close();
          resolve(code === 0 ? messages : undefined);
        },
        drained: () => {},
      },
      { timeoutMillis: timeoutMillisDefault },
    );
    call.send(message);
    call.halfClose();
  });
}
