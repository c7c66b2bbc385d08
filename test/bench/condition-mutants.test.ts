import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { runInNewContext } from 'node:vm';

import { expect, test } from 'vitest';

import { plantConditions } from '../../bench/mutants/conditions/plant.ts';
import { packageDirectory } from '../../src/host/program.ts';
import { scratch } from '../host/backup/fixtures.ts';

test('a mutated condition calls its guard only when it would change the decision', async () => {
  const file = join(scratch(), 'range.ts');
  writeFileSync(file, "// Für\n(n) => {\n  if (n > 0 && n < 9) return 'in';\n  return 'out';\n};\n");
  const { edits, names } = await plantConditions([relative(packageDirectory, file)]);
  const run = (n, enabled) => {
    const reached = [];
    const plantedBug = (name) => {
      reached.push(name.split(': ')[1]);
      return reached.at(-1) === enabled;
    };
    return [runInNewContext(edits[0].replace, { plantedBug })(n), ...reached];
  };
  expect(names).toHaveLength(4);
  expect(run(5)).toEqual(['in', 'n > 0 && n < 9 is always false']);
  expect(run(0)).toEqual(['out', 'n > 0 is always true', 'n > 0 && n < 9 is always true']);
  expect(run(0, 'n > 0 is always true')[0]).toBe('in');
  expect(run(9, 'n > 0 is always true')[0]).toBe('out');
});
