/** The limits of time, memory and network under which a repository is rendered. SECURITY.md states them. */

import { spawnSync } from 'node:child_process';
import { createContext, Script } from 'node:vm';

/** It limits the address space, because Go can exceed a limit of data. Go reserves over 1 GiB of it at startup. */
export const toolMemoryMiBMax = 3072;
/** These keep garbage, thread stacks and malloc's arenas from using up that space. */
const toolVariables = 'GOMEMLIMIT=1GiB GOMAXPROCS=4 MALLOC_ARENA_MAX=1';
export const toolSecondsMax = 120;
export const renderingSecondsMax = 1800;
export const patternSecondsMax = 5;

const call = new Script('work()');
const context = createContext();
const withoutNetwork = ['unshare', '--map-root-user', '--net'] as const;
const runsWithoutNetwork = new Map<string, boolean>();

/** Unlike a timer, this also interrupts synchronous code, such as a regular expression that backtracks. */
export function withTimeLimit<T>(operation: string, seconds: number, work: () => T): T {
  try {
    return call.runInContext(Object.assign(context, { work }), {
      timeout: seconds * 1000,
      displayErrors: false,
    }) as T;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    throw new Error(`${operation} took more than ${seconds} s`, { cause: error });
  }
}

/** Returns a command that starts `program` with the limits that this system can enforce. */
export function limitedCommand(program: string, needsNetwork: boolean): readonly [string, ...string[]] {
  if (process.platform !== 'linux') return [program];
  // Setting a limit fails only if a lower one applies already.
  const script = `ulimit -c 0; ulimit -v ${toolMemoryMiBMax * 1024} 2>/dev/null; export ${toolVariables}; exec "$@"`;
  return [
    '/bin/sh',
    '-c',
    script,
    'sh',
    ...(!needsNetwork && canIsolate(program) ? withoutNetwork : []),
    program,
  ];
}

/** Some systems deny user namespaces, and a snap does not start in one. */
function canIsolate(program: string): boolean {
  const key = `${program} ${process.env['PATH']}`;
  if (!runsWithoutNetwork.has(key)) {
    const [unshare, ...flags] = withoutNetwork;
    const { status } = spawnSync(unshare, [...flags, program, '--help'], { timeout: toolSecondsMax * 1000 });
    runsWithoutNetwork.set(key, status === 0);
  }
  return runsWithoutNetwork.get(key)!;
}
