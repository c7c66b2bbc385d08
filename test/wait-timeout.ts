import { inject, vi } from 'vitest';

const isWrapped = Symbol.for('drydock.wait-timeout');

// vitest has a setting for the limit of `expect.poll` only. A worker runs this file again for each test file.
for (const name of ['waitFor', 'waitUntil']) {
  const wait = vi[name];
  if (isWrapped in wait) continue;
  vi[name] = (callback, options) =>
    wait(
      callback,
      typeof options === 'number' ? options : { timeout: inject('waitTimeoutMillis'), ...options },
    );
  vi[name][isWrapped] = true;
}
