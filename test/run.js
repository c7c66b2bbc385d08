/**
 * Runs the tests for `npm test`. Without arguments, it starts the two vitest processes that vitest.split.config.ts
 * describes. Arguments, such as the name of a file, go to a single one.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';

const reportCharactersMax = 8000;

/** Resolves with whether the tests passed, and with the output, which is also printed if `isLive`. */
async function vitest(args, { isLive }) {
  const child = spawn('vitest', ['run', ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  const output = [];
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      output.push(chunk);
      if (isLive) process.stdout.write(chunk);
    });
  }
  const [code] = await once(child, 'close');
  return { passed: code === 0, output: Buffer.concat(output).toString() };
}

/** Returns the end of a run's output, from its first failure on. */
function failuresOf(output) {
  const plain = stripVTControlCharacters(output);
  const start = plain.search(/^.*(Failed (Suites|Tests) \d|Unhandled Errors|FAIL: strict mode)/m);
  return start < 0 ? plain.slice(-reportCharactersMax) : plain.slice(start, start + reportCharactersMax);
}

const args = process.argv.slice(2);
if (args.length > 0) {
  const [code] = await once(spawn('vitest', ['run', ...args], { stdio: 'inherit' }), 'close');
  process.exitCode = code ?? 1;
} else {
  const split = ['--config', 'vitest.split.config.ts'];
  const runs = await Promise.all([
    vitest(split, { isLive: true }),
    vitest([...split, '--mode', 'compute'], { isLive: false }),
  ]);
  process.stdout.write(runs[1].output);
  process.stdout.write(
    'Not run: the files in test/thorough-files.json. To run them: npm run test:thorough.\n',
  );
  // Failures are repeated at the end, because a CI log may show only its last lines.
  for (const { output } of runs.filter(({ passed }) => !passed)) {
    process.stdout.write(`\nTests failed:\n${failuresOf(output)}\n`);
    process.exitCode = 1;
  }
}
