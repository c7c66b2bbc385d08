import type { Engine } from '../engine/core/event-loop.ts';

/** Returns the simulator's engine for a Web Worker. It gives the same event order as Node. */
export function workerEngine(): Engine {
  const { port1, port2 } = new MessageChannel();
  const due: (() => void)[] = [];
  port1.onmessage = () => due.shift()?.();
  return {
    macrotask(callback) {
      due.push(callback);
      port2.postMessage(undefined);
    },
  };
}
