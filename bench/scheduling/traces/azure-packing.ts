import { join } from 'node:path';

import type { Job } from '../replay/trace.ts';
import { tracePod } from './objects.ts';
import { readCsv, RowError, type Rows } from './rows.ts';

/**
 * Azure's 2020 packing trace (Protean, OSDI'20): the database tables `vm` and `vmType`, exported as CSV with
 * headers. A VM type's size is a fraction of a machine, and differs by machine type. The smallest fraction is
 * used, of a machine with this capacity.
 */
const machine = { milliCpu: 64_000, memoryMib: 524_288 };
const dayMillis = 86_400_000;

export function readAzurePacking(directory: string): Rows<Job> {
  const types = new Map<string, { core: number; memory: number }>();
  const typeTable = readCsv(join(directory, 'vmType.csv'), ['vmTypeId', 'core', 'memory'], (row) => {
    return { id: row.text('vmTypeId'), core: row.number('core'), memory: row.number('memory') };
  });
  for (const { id, core, memory } of typeTable.rows) {
    const known = types.get(id) ?? { core: Infinity, memory: Infinity };
    types.set(id, { core: Math.min(known.core, core), memory: Math.min(known.memory, memory) });
  }
  const read = readCsv(
    join(directory, 'vm.csv'),
    ['vmId', 'tenantId', 'vmTypeId', 'starttime', 'endtime'],
    (row): Job => {
      const type = types.get(row.text('vmTypeId'));
      if (type === undefined) throw new RowError(`type ${row.text('vmTypeId')} is not in vmType.csv`);
      const submitMillis = row.number('starttime') * dayMillis;
      // A VM without an end time was still running when the trace ended.
      const leaves = row.text('endtime') === '' ? {} : { leavesAtMillis: row.number('endtime') * dayMillis };
      return {
        name: `vm-${row.text('vmId')}`,
        tenant: row.text('tenantId'),
        submitMillis,
        podCount: 1,
        pod: tracePod('job', {
          milliCpu: Math.max(1, Math.round(type.core * machine.milliCpu)),
          memoryMib: Math.max(1, Math.round(type.memory * machine.memoryMib)),
        }),
        runMillis: Infinity,
        ...leaves,
      };
    },
  );
  return { ...read, rows: read.rows.toSorted((a, b) => a.submitMillis - b.submitMillis) };
}
