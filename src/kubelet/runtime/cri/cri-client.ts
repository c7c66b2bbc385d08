import { GrpcChannel } from '../../../grpc/channel.ts';
import type { MessageType, Sparse } from '../../../grpc/message-type.ts';
import { GrpcError, grpcCode } from '../../../grpc/status.ts';
import type { Platform } from '../../../platform/platform.ts';
import { RuntimeError } from '../runtime.ts';
import type { RuntimeErrorCode } from '../runtime.ts';
import { containerEvents, imageService, runtimeService, snapshotService } from './messages.ts';

const methods = { ...runtimeService, ...imageService, ...snapshotService };
type Methods = typeof methods;
type Request<M extends keyof Methods> = Methods[M][0] extends MessageType<infer T> ? Sparse<T> : never;
type Response<M extends keyof Methods> = Methods[M][1] extends MessageType<infer T> ? T : never;

/** The timeout of all calls except image pulls. */
const callMillisMax = 120_000;
const connectMillisMax = 2_000;
/** Selects the namespace in which containerd keeps the images of CRI. */
const criNamespace = { 'containerd-namespace': 'k8s.io' };

const errorCodes: Readonly<Record<number, RuntimeErrorCode>> = {
  [grpcCode.notFound]: 'NotFound',
  [grpcCode.invalidArgument]: 'InvalidArgument',
  [grpcCode.unimplemented]: 'Unsupported',
};

/** A client of the runtime.v1 gRPC services on a Unix socket. */
export class CriClient {
  readonly #channel: GrpcChannel;
  readonly #socket: string;

  constructor(platform: Platform, socket: string) {
    this.#socket = socket;
    this.#channel = new GrpcChannel(
      platform,
      { host: socket, port: 0 },
      { connectTimeoutMillis: connectMillisMax },
    );
  }

  /**
   * Calls a unary method. Rejects with a RuntimeError whose code is 'NotFound', 'InvalidArgument',
   * 'Unsupported' (the runtime does not implement the method) or 'Unavailable'.
   */
  async call<M extends keyof Methods>(
    method: M,
    request: Request<M>,
    timeoutMillis: number = callMillisMax,
    signal?: AbortSignal,
  ): Promise<Response<M>> {
    const [requestType, responseType] = methods[method] as readonly [
      MessageType<object>,
      MessageType<object>,
    ];
    const isSnapshotCall = method in snapshotService;
    const criService = method in runtimeService ? 'runtime.v1.RuntimeService' : 'runtime.v1.ImageService';
    const path = `/${isSnapshotCall ? 'containerd.services.snapshots.v1.Snapshots' : criService}/${method}`;
    const options = {
      timeoutMillis,
      ...(signal && { signal }),
      ...(isSnapshotCall && { metadata: criNamespace }),
    };
    try {
      const bytes = await this.#channel.unary(path, requestType.encode(request), options);
      return responseType.decode(bytes) as Response<M>;
    } catch (error) {
      throw this.#runtimeError(error, method);
    }
  }

  /**
   * Calls `changed` for each container event until the stream ends. Resolves to false if the runtime does not
   * implement events.
   */
  watch(changed: () => void, signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      const call = this.#channel.stream(
        containerEvents.path,
        {
          message: changed,
          ended: ({ code }) => resolve(code !== grpcCode.unimplemented),
          drained: () => {},
        },
        { signal },
      );
      call.send(containerEvents.request.encode({}));
      call.halfClose();
    });
  }

  close(): void {
    this.#channel.close();
  }

  #runtimeError(error: unknown, method: string): unknown {
    if (!(error instanceof GrpcError)) return error;
    const isUnavailable = error.code === grpcCode.unavailable || error.code === grpcCode.deadlineExceeded;
    const message = isUnavailable
      ? `no response to ${method} from the container runtime at ${this.#socket}: ${error.message}`
      : `${method}: ${error.message}`;
    return new RuntimeError(errorCodes[error.code] ?? 'Unavailable', message, { cause: error });
  }
}
