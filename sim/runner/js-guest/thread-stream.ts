import { Writable } from 'node:stream';

import type { Lifecycle } from './lifecycle.ts';

/** Returns the package `thread-stream`, with which pino runs its transports. Their input goes to the log instead. */
export function createThreadStream(life: Lifecycle): object {
  return class ThreadStream extends Writable {
    constructor() {
      super();
      life.later(() => this.emit('ready'));
    }

    override _write(chunk: Buffer, _encoding: string, done: () => void): void {
      life.write('stdout', chunk.toString());
      done();
    }

    flush(done?: () => void): void {
      if (done !== undefined) life.later(done);
    }

    flushSync(): void {}
    ref(): void {}
    unref(): void {}
  };
}
