import type { LastingError } from '../../platform/lasting-errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { StoreAdministration } from './store-administration.ts';

const pollMillis = 2000;
const blocked = {
  component: 'store',
  object: "the member's thread",
  cause: 'it does not respond, as when its disk hangs',
  remedy: 'check the disk with `dmesg`, and restart the server if the disk works',
};

/** Copies the lasting errors of the store's thread to the main thread, which can serve them while the store hangs. */
export function relayStoreErrors(
  { lastingErrors }: Platform,
  store: Pick<StoreAdministration, 'listErrors'>,
): void {
  let previous: readonly LastingError[] = [];
  let isWaiting = false;
  const relay = async (): Promise<void> => {
    isWaiting = true;
    const errors = await store.listErrors();
    isWaiting = false;
    for (const { component, object } of [blocked, ...previous]) {
      if (!errors.some((error) => error.component === component && error.object === object))
        lastingErrors?.clear(component, object);
    }
    for (const error of errors) lastingErrors?.publish({ ...error, isImmediate: true });
    previous = errors;
  };
  setInterval(() => {
    if (isWaiting) lastingErrors?.publish(blocked);
    else void relay();
  }, pollMillis).unref();
}
