import type { Platform } from '../../../platform/platform.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import { RuntimeError } from '../runtime.ts';
import type { ContainerTable } from './container-table.ts';
import type { CriClient } from './cri-client.ts';
import type { LogRotation } from './log-rotation.ts';

/** How often all containers are looked at where the runtime tells of no events, and where it does. */
const listMillis = 1_000;
const listWithEventsMillis = 5_000;

/** Keeps a table of containers fresh: by the runtime's events where it has them (containerd 1.7 and later), else by asking each second. */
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

  /** Something was changed from here: do not wait for the runtime to tell. */
  notify(): void {
    this.#wakeup.notify();
  }

  async run(signal: AbortSignal): Promise<void> {
    void this.#followEvents(signal);
    const { logger, containment } = this.#platform;
    let isSilent = false;
    while (!signal.aborted) {
      try {
        await this.#table.refresh();
        await this.#logs.run();
        if (isSilent) logger.info('the container runtime answers again');
        isSilent = false;
      } catch (error) {
        if (error instanceof RuntimeError) {
          if (signal.aborted) return;
          if (!isSilent) logger.warn('containers cannot be watched', { problem: error.message });
          isSilent = true;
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
