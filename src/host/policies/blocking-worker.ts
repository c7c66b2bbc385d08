import { MessageChannel, receiveMessageOnPort, Worker, type MessagePort } from 'node:worker_threads';

import { scriptPath, type ScriptName } from '../program.ts';

/** A worker thread that is called synchronously, because a scheduling pass cannot await. Its script calls `serveRequests`. */
export class BlockingWorker<Request, Response> {
  readonly #worker: Worker;
  readonly #port: MessagePort;
  readonly #responded = new Int32Array(new SharedArrayBuffer(4));

  constructor(script: ScriptName, data: object) {
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    this.#worker = new Worker(scriptPath(script), {
      // The flags of a program that embeds drydock may be invalid here, such as --input-type.
      execArgv: [],
      workerData: { ...data, port: port2, responded: this.#responded },
      transferList: [port2],
    });
    this.#worker.unref();
  }

  /** Returns undefined after `timeoutMillis`. */
  request(request: Request, timeoutMillis: number): Response | undefined {
    Atomics.store(this.#responded, 0, 0);
    this.#port.postMessage(request);
    // The notification for the previous response may arrive late, and end a wait before the flag is set.
    while (Atomics.load(this.#responded, 0) === 0) {
      if (Atomics.wait(this.#responded, 0, 0, timeoutMillis) === 'timed-out') return undefined;
    }
    return receiveMessageOnPort(this.#port)?.message as Response | undefined;
  }

  stop(): void {
    this.#port.close();
    void this.#worker.terminate();
  }
}
