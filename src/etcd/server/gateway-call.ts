import { assert } from '../../base/assert.ts';
import { Fifo } from '../../base/fifo.ts';
import type { Message } from '../../grpc/message.ts';
import type { Metadata } from '../../grpc/metadata.ts';
import type { CallEvents, ServerCall } from '../../grpc/service.ts';
import { grpcCode, type GrpcStatus, okStatus, unexpectedStatus } from '../../grpc/status.ts';
import type { UnreadResponses } from '../../grpc/unread-responses.ts';
import { type Timer, timerMillisMax } from '../../platform/clock.ts';
import type { Containment } from '../../platform/containment.ts';
import type { Identity } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { HeldMessages } from './held-messages.ts';

export const deadlineExceeded: GrpcStatus = {
  code: grpcCode.deadlineExceeded,
  message: 'context deadline exceeded',
};

/**
 * Presents a JSON gateway request to a method as an ordinary gRPC call. The gateway reads the response
 * messages with `next`.
 */
export class GatewayCall implements ServerCall {
  readonly path: string;
  readonly metadata: Metadata;
  /**
   * Always undefined. In etcd the gateway is a separate gRPC client, so methods never see the caller's
   * certificate.
   */
  readonly identity: Identity | undefined = undefined;
  readonly remoteHost: string;
  readonly deadlineMillis: number | undefined;
  onCancelled: ((reason: string) => void) | undefined;
  /** The events of a streaming method, once it is open. */
  events: CallEvents | undefined;
  readonly held: HeldMessages;
  readonly #queue = new Fifo<Message>();
  readonly #containment: Containment;
  #queuedBytes = 0;
  #full = false;
  #cancelled = false;
  #status: GrpcStatus | undefined;
  #waiting: PromiseWithResolvers<void> | undefined;
  #timer: Timer | undefined;

  /** @param timeoutMillis the time until the deadline, or undefined for none */
  constructor(
    path: string,
    metadata: Metadata,
    remoteHost: string,
    { clock, containment }: Pick<Platform, 'clock' | 'containment'>,
    timeoutMillis: number | undefined,
    unread?: UnreadResponses,
  ) {
    this.held = new HeldMessages(unread);
    this.path = path;
    this.#containment = containment;
    this.metadata = metadata;
    this.remoteHost = remoteHost;
    if (timeoutMillis === undefined) return;
    this.deadlineMillis = clock.monotonicMillis() + timeoutMillis;
    this.#timer = clock.setTimer(Math.min(timeoutMillis, timerMillisMax), () =>
      this.#cancel(deadlineExceeded.message, deadlineExceeded),
    );
  }

  get cancelled(): boolean {
    return this.#cancelled;
  }

  /** All gateway calls count as one connection, because a client can open one for each call. */
  get isCongested(): boolean {
    return !this.ended && this.held.isFull;
  }

  /** Whether the method or the client has ended the call. */
  get ended(): boolean {
    return this.#status !== undefined;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  reply(message: Message): void {
    this.send(message);
    this.end();
  }

  fail(status: GrpcStatus): void {
    this.end(status);
  }

  send(message: Message): boolean {
    if (this.ended) return true;
    this.#queue.push(this.held.add(message));
    this.#queuedBytes += message.length;
    if (this.#queuedBytes > this.held.queueBytesMax) this.#full = true;
    this.#wake();
    return !this.#full;
  }

  end(status: GrpcStatus = okStatus): void {
    if ('exception' in status) this.#containment.contain('request', status.exception, { method: this.path });
    if (this.ended) return;
    this.#end({ code: status.code, message: status.message });
  }

  /** Resolves with the next message, or with the final status after the last one. Calls must not overlap. */
  async next(): Promise<Message | GrpcStatus> {
    assert(this.#waiting === undefined, 'next() must not be called concurrently');
    for (;;) {
      const message = this.#queue.shift();
      if (message !== undefined) {
        this.#queuedBytes -= message.length;
        return message;
      }
      if (this.#full) {
        this.#full = false;
        if (!this.ended) this.events?.drained();
        continue;
      }
      if (this.#status !== undefined) return this.#status;
      this.#waiting = Promise.withResolvers();
      await this.#waiting.promise;
      this.#waiting = undefined;
    }
  }

  /** Ends the call with an error that the method did not report, and lets the method release its resources. */
  abort(status: GrpcStatus): void {
    const wasOpen = !this.ended;
    this.end(status);
    if (wasOpen) this.#notifyCancelled(status.message);
  }

  /** Cancels the call because the client has disconnected. */
  cancel(reason: string): void {
    this.#queue.clear();
    this.held.close();
    this.#cancel(reason, okStatus);
  }

  #cancel(reason: string, status: GrpcStatus): void {
    if (this.ended) return;
    this.#cancelled = true;
    this.#queue.clear();
    this.#queuedBytes = 0;
    this.#end(status);
    this.#notifyCancelled(reason);
  }

  #notifyCancelled(reason: string): void {
    try {
      this.events?.cancelled(reason);
      this.onCancelled?.(reason);
    } catch (error) {
      this.end(unexpectedStatus(error));
    }
  }

  #end(status: GrpcStatus): void {
    this.#status = status;
    this.#timer?.cancel();
    this.#wake();
  }

  #wake(): void {
    this.#waiting?.resolve();
  }
}
