import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { Fifo } from '../../src/base/fifo.ts';
import { propertyRuns } from '../thorough.ts';

it('behaves as an array that is pushed and shifted', async () => {
  const step = fc.constantFrom('push', 'push', 'push', 'shift', 'shift', 'clear');
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
      const fifo = new Fifo<number>();
      const model: number[] = [];
      for (const [i, action] of steps.entries()) {
        if (action === 'push') for (const queue of [fifo, model]) queue.push(i);
        else if (action === 'shift') expect(fifo.shift()).toBe(model.shift());
        else {
          expect([...fifo]).toEqual(model.splice(0));
          fifo.clear();
        }
        expect([fifo.size, fifo.peek()]).toEqual([model.length, model[0]]);
      }
    }),
    { numRuns: propertyRuns(30) },
  );
});
