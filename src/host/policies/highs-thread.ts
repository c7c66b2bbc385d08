/** The thread behind highs.ts. It responds with a solution, or with the reason why there is none. */

import { createRequire } from 'node:module';

import type loadHighs from 'highs';

import { serveRequests } from './serve-requests.ts';

/** Bounds the search for an integer solution, with the same outcome on every machine. */
const branchesMax = 2000;

let highs: Awaited<ReturnType<typeof loadHighs.default>> | undefined;

serveRequests(async (program: string) => {
  try {
    highs ??= await (createRequire(import.meta.url)('highs') as typeof loadHighs.default)();
    const solution = highs.solve(program, {
      output_flag: false,
      presolve: 'off',
      mip_max_nodes: branchesMax,
    });
    if (solution.Status !== 'Optimal') return `its status is ${solution.Status}`;
    const values = Object.entries(solution.Columns).map(([name, { Primal }]) => [name, Primal]);
    const duals = solution.Rows.map((row) => ('Dual' in row ? row.Dual : undefined));
    return { values: Object.fromEntries(values), duals };
  } catch (error) {
    return (error as Error).message;
  }
});
