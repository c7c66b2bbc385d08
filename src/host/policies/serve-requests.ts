import { workerData, type MessagePort } from 'node:worker_threads';

export type Respond<Request, Response> = (request: Request) => Promise<Response>;

/** Responds to the requests of the BlockingWorker that has started this thread. */
export function serveRequests<Request>(respond: Respond<Request, unknown>): void {
  const { port, responded } = workerData as { readonly port: MessagePort; readonly responded: Int32Array };
  let latest = 0;
  port.on('message', (request: Request) => {
    const id = ++latest;
    void respond(request).then((response) => {
      // The other thread no longer waits for a request that has timed out.
      if (id !== latest) return;
      port.postMessage(response);
      Atomics.store(responded, 0, 1);
      Atomics.notify(responded, 0);
    });
  });
}
