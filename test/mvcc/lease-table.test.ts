import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { LeaseTable } from '../../src/mvcc/lease-table.ts';
import type { LeaseId } from '../../src/mvcc/types.ts';
import { propertyRuns } from '../thorough.ts';

it('behaves as a Map, through growth, reuse of rows and emptying', async () => {
  const stride = fc.constantFrom(1n, -1n, 2n ** 32n, -(2n ** 54n), 0x9e37_79b9_7f4a_7c15n);
  const run = fc.tuple(
    fc.boolean(),
    stride,
    fc.integer({ min: 1, max: 300 }),
    fc.integer({ min: 1, max: 3 }),
  );
  await fc.assert(
    fc.property(fc.array(run, { maxLength: 10, size: 'max' }), (runs) => {
      const table = new LeaseTable(1);
      const model = new Map<LeaseId, number>();
      const toggle = (id: LeaseId, adds: boolean): void => {
        const row = table.find(id);
        if ((row === undefined ? undefined : table.get(row, 0)) !== model.get(id))
          throw new Error(`lost ${id}`);
        if (row !== undefined && !adds && model.delete(id)) table.remove(row);
        if (row !== undefined || !adds) return;
        const added = table.add(id);
        table.set(added, 0, table.get(added, 0) + model.size + 1);
        model.set(id, model.size + 1);
      };
      for (const [adds, step, count, every] of runs)
        for (let i = 1; i <= count; i += every) toggle(BigInt.asIntN(64, BigInt(i) * step) as LeaseId, adds);
      const sorted = (ids: Iterable<bigint>): string => [...ids].map(String).toSorted().join();
      expect(sorted(Array.from(table.rows(), (row) => table.idOf(row)))).toBe(sorted(model.keys()));
      for (const id of model.keys()) toggle(id, false);
      toggle(1n as LeaseId, true);
      expect([table.size, Array.from(table.rows(), (row) => table.idOf(row))]).toEqual([1, [1n]]);
    }),
    { numRuns: propertyRuns(40) },
  );
});
