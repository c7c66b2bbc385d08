import { environmentWithoutDebugger } from '../../platform/os/process/signals.ts';
import { BlockingWorker } from './blocking-worker.ts';
import type { RelayData, RelayRequest, RelayResponse } from './line-relay.ts';

const lineLengthMax = 16 * 2 ** 20;
/** How long a child may take to exit after its input has closed, for example to save a model. */
const exitGraceMillis = 2000;
/** How long to wait for a killed child to disappear. */
export const killMillisMax = 5000;

/** A child process that is called synchronously, line by line. Its standard error is that of this process. */
export class PolicyProcess {
  readonly #worker: BlockingWorker<RelayRequest, RelayResponse>;
  #isStopped = false;

  constructor(words: readonly string[]) {
    const data: RelayData = { words, env: environmentWithoutDebugger(), lineLengthMax };
    this.#worker = new BlockingWorker('line-relay', data);
  }

  /** Writes `text`, and returns the child's next line. Returns undefined after `timeoutMillis`. */
  exchange(text: string, timeoutMillis: number): RelayResponse | undefined {
    return this.#isStopped
      ? { problem: 'its process was stopped' }
      : this.#worker.request(text, timeoutMillis);
  }

  /** Closes the child's input, and waits until the child and its descendants are gone. */
  stop(how: 'gracefully' | 'at-once'): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    const graceMillis = how === 'gracefully' ? exitGraceMillis : 0;
    this.#worker.request({ graceMillis }, graceMillis + killMillisMax);
    this.#worker.stop();
  }
}
