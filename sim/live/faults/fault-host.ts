/**
 * sim/live/faults injects the faults of a real run that act inside its hosts: delays, bandwidth limits, resets, killed
 * containers and full volumes. All of them work in a user namespace.
 */

import { spawn } from 'node:child_process';

import { failureOf, outputOf, toolEnvironment } from '../../../src/host/namespaces/commands.ts';

/** What the faults need of a host. Its link to the other hosts is `eth0`. */
export interface FaultHost {
  readonly name: string;
  readonly isUp: boolean;
  /** The PID of its init process on this machine, which changes with each boot. */
  readonly initPid: number;
  /** The words that make a command run as root on the host. */
  readonly prefix: readonly string[];
  /** The words that make a command of the machine use only the host's network. */
  readonly networkPrefix: readonly string[];
}

export interface ScriptOptions {
  /** The script's `$1` and so on. */
  readonly args?: readonly string[];
  /** A file descriptor that the script gets as number 3. */
  readonly descriptor?: number | undefined;
}

/**
 * Runs a shell script on a host, and returns its output. Returns undefined if the host is down or goes down, because
 * the script's effect is then gone anyway.
 *
 * @throws Error that names `operation`, if the script fails
 */
export async function runOn(
  host: FaultHost,
  operation: string,
  script: string,
  { args = [], descriptor }: ScriptOptions = {},
): Promise<string | undefined> {
  if (!host.isUp) return undefined;
  const { initPid, prefix } = host;
  const child = spawn(prefix[0]!, [...prefix.slice(1), 'sh', '-es', '--', ...args], {
    cwd: '/',
    env: toolEnvironment(),
    stdio: ['pipe', 'pipe', 'pipe', descriptor ?? 'ignore'],
  });
  const output = await outputOf(child, script);
  const failure = failureOf(output);
  if (failure === undefined) return output.stdout;
  if (!isSameBoot(host, initPid)) return undefined;
  throw new Error(`failed to ${operation} on ${host.name}: ${failure}`);
}

export function isSameBoot(host: FaultHost, initPid: number): boolean {
  return host.isUp && host.initPid === initPid;
}
