import type { Platform } from '../../../platform/platform.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import { RuntimeError } from '../runtime.ts';
import type { ContainerTable } from './container-table.ts';
import type { CriClient } from './cri-client.ts';
import type { LogRotation } from './log-rotation.ts';

/** The polling intervals without and with an event stream from the runtime. */
const listMillis = 1_000;
const listWithEventsMillis = 5_000;

/**
 * Keeps the container table up to date. It uses the runtime's events if available (containerd 1.7 and later),
 * and otherwise polls every second.
 */
export class ContainerWatch {
  readonly #platform: Platform;
  readonly #client: CriClient;
  readonly #table: ContainerTable;
  readonly #logs: LogRotation;
  readonly #wakeup: Wakeup;
  #streaming = false;

  constructor(platform: Platform, client: CriClient, table: ContainerTable, logs: LogRotation) {
    this.#platform = platform;
    this.#client = client;
    this.#table = table;
    this.#logs = logs;
    this.#wakeup = new Wakeup(platform.clock);
  }

  /** Triggers a refresh after a local change, without waiting for the runtime's event. */
  notify(): void {
    this.#wakeup.notify();
  }

  async run(signal: AbortSignal): Promise<void> {
    void this.#followEvents(signal);
    const { logger, containment } = this.#platform;
    let isUnavailable = false;
    while (!signal.aborted) {
      try {
        await this.#table.refresh();
        await this.#logs.run();
        if (isUnavailable) logger.info('container runtime is available again');
        isUnavailable = false;
      } catch (error) {
        if (error instanceof RuntimeError) {
          if (signal.aborted) return;
          if (!isUnavailable) logger.warn('failed to list containers', { problem: error.message });
          isUnavailable = true;
        } else containment.contain('background-task', error, { task: 'list containers' });
      }
      await this.#wakeup.wait(this.#streaming ? listWithEventsMillis : listMillis, signal);
    }
  }

  async #followEvents(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      let hasEvents = true;
      try {
        hasEvents = await this.#client.watch(() => {
          this.#streaming = true;
          this.#wakeup.notify();
        }, signal);
      } catch (error) {
        this.#platform.containment.contain('background-task', error, { task: 'follow container events' });
      }
      this.#streaming = false;
      if (!hasEvents || !(await this.#platform.clock.sleep(listMillis, signal))) return;
    }
  }
}
