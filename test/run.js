/**
 * Runs the tests for `npm test`. Without arguments, it starts the two vitest processes that vitest.split.config.ts
 * describes. Arguments, such as the name of a file, go to a single one.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** Resolves with whether the tests passed, and with the output if it was held back. */
async function vitest(args, { holdsOutput = false } = {}) {
  const child = spawn('vitest', ['run', ...args], {
    stdio: holdsOutput ? ['ignore', 'pipe', 'pipe'] : 'inherit',
  });
  const output = [];
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk) => output.push(chunk));
  const [code] = await once(child, 'close');
  return { passed: code === 0, output: Buffer.concat(output) };
}

const split = ['--config', 'vitest.split.config.ts'];
const args = process.argv.slice(2);
const runs = await Promise.all(
  args.length > 0
    ? [vitest(args)]
    : [vitest(split), vitest([...split, '--mode', 'compute'], { holdsOutput: true })],
);
for (const { output } of runs) process.stdout.write(output);
if (!runs.every(({ passed }) => passed)) {
  if (runs.length > 1) process.stderr.write('tests failed: see both summaries above\n');
  process.exitCode = 1;
}
