import { join } from 'node:path';

import type { TraceFormat } from '../format.ts';
import { readJobTable, tableOptions } from '../job-table.ts';
import { readCsv, RowError, validRows, type Rows } from '../rows.ts';

/**
 * A VM type's size is a fraction of a machine, and differs by machine type. The smallest fraction is used, of a
 * machine with this capacity.
 */
const machine = { milliCpu: 64_000, memoryMib: 524_288 };

/** Azure's 2020 packing trace (Protean, OSDI'20): the database tables `vm` and `vmType`, exported as CSV. */
export const azure: TraceFormat = {
  name: 'azure',
  about: 'Azure packing 2020: the directory with vm.csv and vmType.csv',
  options: tableOptions,
  marker: 'vmType.csv',
  files: (path) => [join(path, 'vmType.csv'), join(path, 'vm.csv')],
  read(reading) {
    const types = new Map<number, { core: number; memory: number }>();
    for (const { id, core, memory } of validRows(join(reading.path, 'vmType.csv'), readTypes, reading.warn)) {
      const known = types.get(id) ?? { core: Infinity, memory: Infinity };
      types.set(id, { core: Math.min(known.core, core), memory: Math.min(known.memory, memory) });
    }
    readJobTable(
      reading,
      { required: ['vmId', 'tenantId', 'vmTypeId', 'starttime', 'endtime'], notation: { timeUnit: 'd' } },
      (row) => {
        const type = types.get(row.wholeNumber('vmTypeId'));
        if (type === undefined) throw new RowError(`type ${row.text('vmTypeId')} is not in vmType.csv`);
        const startMillis = row.timeMillis('starttime');
        // A VM without an end time was still running when the trace ended.
        const leavesAtMillis = row.hasValue('endtime') ? row.timeMillis('endtime') : undefined;
        if (startMillis < 0)
          reading.intake.ledger.change('the VM ran before the trace began, so it arrives at 0');
        return {
          name: `vm-${row.text('vmId')}`,
          tenant: row.text('tenantId'),
          submitMillis: Math.max(0, startMillis),
          podCount: 1,
          size: {
            milliCpu: Math.max(1, Math.round(type.core * machine.milliCpu)),
            memoryMib: Math.max(1, Math.round(type.memory * machine.memoryMib)),
          },
          runMillis: Infinity,
          leavesAtMillis,
        };
      },
      join(reading.path, 'vm.csv'),
    );
  },
};

function readTypes(path: string): Rows<{ id: number; core: number; memory: number }> {
  return readCsv(path, ['vmTypeId', 'core', 'memory'], (row) => {
    return { id: row.wholeNumber('vmTypeId'), core: row.amount('core'), memory: row.amount('memory') };
  });
}
