import { MessageChannel, type MessagePort } from 'node:worker_threads';

import type { RevocationList } from '../../cluster/revocation/revocation-list.ts';
import { EtcdError, type GrpcCode } from '../../etcd/errors.ts';
import { LinkEtcdClient } from '../../etcd/client/link-client.ts';
import type { MemberOptions } from '../../etcd/member/options.ts';
import { processLogging, type Logging } from '../../platform/os/console-logger.ts';
import { linkOverPort } from '../../platform/os/net/port-links.ts';
import { UserError } from '../../base/user-error.ts';
import { takeStoreThread } from './spare-thread.ts';
import { pollStalls } from './stall-poller.ts';
import { administrationMethods, type StoreAdministration } from './store-administration.ts';
import type { ServerStore } from '../../cluster/server/store.ts';

/** The startup parameters of the store thread. */
export interface StoreThreadData {
  readonly hostname: string;
  /** Directory with the certificate for peer connections. Absent for a single member, which needs none. */
  readonly pkiDirectory?: string;
  /** The revocations that apply to peers from the start. */
  readonly revocations?: RevocationList;
  readonly member: Omit<MemberOptions, 'observer' | 'backends'>;
  /** A Unix socket on which to also serve etcd clients. */
  readonly clientSocket?: string;
  readonly logging: Logging;
  readonly port: MessagePort;
}

/** A request to call a StoreAdministration method. */
export interface StoreRequest {
  readonly type: 'request';
  readonly id: number;
  readonly method: keyof StoreAdministration;
  readonly args: readonly unknown[];
}

/** Messages from the parent to the store thread. */
export type StoreThreadCommand = { readonly type: 'stop' } | StoreRequest;

/** Messages from the store thread to its parent. */
export type StoreThreadReport =
  | { readonly type: 'loaded' }
  | { readonly type: 'started' }
  | { readonly type: 'start-failed'; readonly message: string; readonly code: string | undefined }
  | { readonly type: 'failed'; readonly message: string }
  | {
      readonly type: 'response';
      readonly id: number;
      readonly value?: unknown;
      readonly error?: { readonly code: GrpcCode; readonly message: string };
    };

export interface StoreWorker extends ServerStore {
  readonly client: LinkEtcdClient;
  readonly administration: StoreAdministration;
}

/**
 * Starts the store member on its own thread.
 *
 * @throws UserError with the member's message if it fails to start
 */
export async function startStoreWorker(
  data: Omit<StoreThreadData, 'port' | 'logging'>,
): Promise<StoreWorker> {
  const { port1, port2 } = new MessageChannel();
  const worker = takeStoreThread();
  worker.postMessage({ ...data, logging: processLogging(), port: port2 } satisfies StoreThreadData, [port2]);
  const exited = new Promise<number>((resolve) => {
    worker.once('exit', resolve);
  });
  let fail: (reason: string) => void = () => {};
  const failed = new Promise<string>((resolve) => {
    fail = resolve;
  });
  const pending = new Map<number, PromiseWithResolvers<unknown>>();
  await new Promise<void>((resolve, reject) => {
    worker.on('message', (report: StoreThreadReport) => {
      if (report.type === 'started') resolve();
      else if (report.type === 'start-failed')
        reject(
          new UserError(report.message, {
            cause: Object.assign(new Error(report.message), { code: report.code }),
          }),
        );
      else if (report.type === 'response') {
        const { id, value, error } = report;
        if (error === undefined) pending.get(id)?.resolve(value);
        else pending.get(id)?.reject(new EtcdError(error.code, error.message));
        pending.delete(id);
      } else if (report.type === 'failed') fail(report.message);
    });
    worker.once('error', (error: Error) => {
      reject(error);
      fail(`the store thread crashed: ${error.stack ?? error.message}`);
    });
  });
  let nextId = 0;
  const proxyMethod =
    (method: keyof StoreAdministration) =>
    (...args: readonly unknown[]): Promise<unknown> => {
      const response = Promise.withResolvers<unknown>();
      const id = nextId++;
      pending.set(id, response);
      worker.postMessage({ type: 'request', id, method, args } satisfies StoreThreadCommand);
      return response.promise;
    };
  const administration = Object.fromEntries(
    administrationMethods.map((method) => [method, proxyMethod(method)]),
  ) as unknown as StoreAdministration;
  return {
    administration,
    collectMetrics: () => administration.collectMetrics(),
    client: new LinkEtcdClient((events) => linkOverPort(port1, events)),
    failed,
    onStall: (listener) => pollStalls(administration, exited, listener),
    async abandon() {
      await worker.terminate();
    },
    async stop() {
      worker.postMessage({ type: 'stop' } satisfies StoreThreadCommand);
      await exited;
    },
  };
}
