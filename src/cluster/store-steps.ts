import { prefixEnd, type EtcdClient, type Watch } from '../etcd/client/client.ts';
import { EtcdError } from '../etcd/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { Wakeup } from '../platform/wakeup.ts';
import { PollFailures } from './poll-failures.ts';

const retryMillis = 1000;

interface StoreSteps {
  /** The label under which failures are counted. */
  readonly name: string;
  readonly prefix: string;
  /** Returns the delay until it must run again, which may be Infinity. */
  readonly step: () => Promise<number>;
  /** The log message for a step that rejects with EtcdError, after which it is repeated. */
  readonly failure: string;
}

/** Runs a step at once, and again whenever a key with the prefix changes, until `signal` aborts. */
export async function runStoreSteps(
  platform: Platform,
  etcd: EtcdClient,
  { name, prefix, step, failure }: StoreSteps,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = platform;
  const failures = new PollFailures(platform, name, failure);
  const wakeup = new Wakeup(clock);
  const notify = (): void => wakeup.notify();
  let watch: Watch | undefined;
  try {
    while (!signal.aborted) {
      watch ??= etcd.watch(
        { key: prefix, rangeEnd: prefixEnd(prefix) },
        {
          created: notify,
          events: notify,
          progress: () => {},
          closed: () => {
            watch = undefined;
            clock.setTimer(retryMillis, notify);
          },
        },
      );
      let delayMillis = retryMillis;
      try {
        delayMillis = await step();
        failures.succeeded();
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        failures.failed(error.message);
      }
      await wakeup.wait(delayMillis, signal);
    }
  } finally {
    watch?.cancel();
  }
}
