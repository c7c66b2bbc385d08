import { Command } from 'commander';
import { expect, it, vi } from 'vitest';

import { addTraceCommand } from '../../../src/cli/commands/bench/trace.ts';
import { writeFile } from './files.ts';

function benchTrace(...args: string[]): string {
  const bench = new Command().exitOverride();
  addTraceCommand(bench);
  const write = vi.spyOn(process.stdout, 'write').mockImplementation(() => true);
  try {
    bench.parse(['trace', ...args], { from: 'user' });
    return write.mock.calls.map(([text]) => text).join('');
  } finally {
    write.mockRestore();
  }
}

it('prints the description of a trace as text or JSON', () => {
  const path = writeFile('submit,run,cpu\n0,600,2\n300,0,1\n600,600,2\n');
  const args = [`${path},zero-runs=drop`, '--cluster', '1x4c16g'];
  const text = benchTrace(...args);
  expect(text).toMatch(/^Offered load +cpu 1, memory 0.125; the bottleneck is cpu$/m);
  expect(text).toMatch(/^run time +2 +10 min/m);
  expect(text).toContain('dropped 1 row: the run time is zero, and zero-runs is drop (line 3)');
  expect(JSON.parse(benchTrace('--trace', ...args, '--load', '50%', '--json'))).toMatchObject({
    spanSeconds: 1200,
    accounting: { rows: 3, selected: 2, arrivalScale: 2 },
  });
  expect(() => benchTrace()).toThrow('specify one trace');
});

it('describes a trace whose nodes are unknown, with its warnings', () => {
  const path = writeFile('submit,run\n0,600\n9,60\n');
  expect(benchTrace(path)).toMatch(/^Cluster +unknown.*\nJobs +2; 2 without an estimate\n/m);
  expect(JSON.parse(benchTrace(`${path},first=3`, '--json')).warnings).toEqual([
    expect.stringContaining('first=3'),
  ]);
  expect(() => benchTrace(path, '--load', '1')).toThrow('add --cluster');
});
