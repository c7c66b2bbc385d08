import { MessageChannel, receiveMessageOnPort, Worker, type MessagePort } from 'node:worker_threads';

import { relayLines, type RelayData, type RelayRequest, type RelayResponse } from './line-relay.ts';

const lineLengthMax = 16 * 2 ** 20;
/** How long a child may take to exit after its input has closed, for example to save a model. */
const exitGraceMillis = 2000;
/** How long to wait for a killed child to disappear. */
const killMillisMax = 5000;

/** A child process that is called synchronously, line by line. Its standard error is that of this process. */
export class PolicyProcess {
  readonly #worker: Worker;
  readonly #port: MessagePort;
  readonly #responded = new Int32Array(new SharedArrayBuffer(4));
  #isStopped = false;

  constructor(words: readonly string[]) {
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    this.#worker = new Worker(`(${relayLines.toString()})(require)`, {
      eval: true,
      // The flags of a program that embeds drydock may be invalid here, such as --input-type.
      execArgv: [],
      workerData: { words, lineLengthMax, port: port2, responded: this.#responded } satisfies RelayData,
      transferList: [port2],
    });
    this.#worker.unref();
  }

  /** Writes `text`, and returns the child's next line. Returns undefined after `timeoutMillis`. */
  exchange(text: string, timeoutMillis: number): RelayResponse | undefined {
    return this.#isStopped ? { problem: 'its process was stopped' } : this.#request(text, timeoutMillis);
  }

  /** Closes the child's input, and waits until the child and its descendants are gone. */
  stop(how: 'gracefully' | 'at-once'): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    const graceMillis = how === 'gracefully' ? exitGraceMillis : 0;
    this.#request({ graceMillis }, graceMillis + killMillisMax);
    this.#port.close();
    void this.#worker.terminate();
  }

  #request(request: RelayRequest, timeoutMillis: number): RelayResponse | undefined {
    Atomics.store(this.#responded, 0, 0);
    this.#port.postMessage(request);
    // The notification for the previous response may arrive late, and end a wait before the flag is set.
    while (Atomics.load(this.#responded, 0) === 0) {
      if (Atomics.wait(this.#responded, 0, 0, timeoutMillis) === 'timed-out') return undefined;
    }
    return receiveMessageOnPort(this.#port)?.message as RelayResponse | undefined;
  }
}
