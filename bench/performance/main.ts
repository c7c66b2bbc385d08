/** `npm run bench -- NAME [args]` runs a benchmark in its own process, because some need flags of Node.js. */

import { spawn } from 'node:child_process';
import { constants } from 'node:os';

const compiled = (name: string): string => `dist/bench/performance/${name}/main.js`;

/** What each benchmark measures, and Node's arguments unless it is the compiled main.ts of its directory. */
const benchmarks = new Map<string, readonly [summary: string, nodeArguments?: string]>([
  ['apiserver', ["the API server's CPU time, memory and startup time"]],
  ['commands', ['the CPU time and peak memory of each command and library function']],
  ['controllers', ['the search for planted bugs', 'bench/performance/controllers/main.ts']],
  ['etcd', ['the store, compared with etcd']],
  ['hosts', ['servers and agents on test hosts']],
  ['measured', ['simulations from measured behaviours, compared with real images']],
  ['services', ['policies in a replay, compared with a local cluster']],
  [
    'upstream',
    [
      "the controllers and the scheduler, compared with Kubernetes' own",
      `--max-semi-space-size=64 ${compiled('upstream')}`,
    ],
  ],
]);

/** Returns Node's arguments. Exits after the help or an unknown name. */
async function selectBenchmark(words: readonly string[]): Promise<readonly string[]> {
  const [name = '', ...rest] = words;
  const benchmark = benchmarks.get(name);
  if (benchmark !== undefined) return [...(benchmark[1] ?? compiled(name)).split(' '), ...rest];
  const suites = (await import('./micro/suites.ts')).suites.map((suite) => suite.name);
  const unknown = words.find((word) => !suites.includes(word));
  if (unknown === undefined) return [compiled('micro'), ...words];
  const help = [
    'Usage: npm run bench -- NAME [args]   run a benchmark; NAME --help lists its arguments',
    '       npm run bench -- [SUITE...]    run micro-benchmarks (default: all)',
    '\nNames:',
    ...Array.from(benchmarks, ([each, [summary]]) => `  ${each.padEnd(13)}${summary}`),
    `\nSuites: ${suites.join(', ')}`,
  ].join('\n');
  const wantsHelp = unknown === '--help' || unknown === '-h';
  if (wantsHelp) console.log(help);
  else console.error(`invalid benchmark "${unknown}": expected one name, or only suites\n\n${help}`);
  return process.exit(wantsHelp ? 0 : 2);
}

const child = spawn(process.execPath, await selectBenchmark(process.argv.slice(2)), { stdio: 'inherit' });
// The terminal sends Ctrl-C to the benchmark too, and a second SIGINT would interrupt its cleanup.
process.on('SIGINT', () => {}).on('SIGTERM', () => child.kill());
child.on('exit', (code, signal) => process.exit(code ?? 128 + constants.signals[signal!]));
