import type { Clock } from '../../src/platform/clock.ts';
import type { Disk } from '../../src/platform/disk.ts';
import type { Files } from '../../src/platform/files.ts';
import type { TlsMaterial } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { Processes } from '../../src/platform/processes.ts';
import type { Random } from '../../src/platform/random.ts';

/**
 * The environment of a compliance suite, which lets the same tests run against real and simulated hosts. A
 * test does all its I/O inside `run`, and waits only on the world's clock.
 */
export interface World {
  /**
   * Runs `work` to completion. The real world simply calls it. The simulated one runs its event loop until
   * the promise settles, and rejects if it runs out of events first.
   */
  run<T>(work: () => Promise<T>): Promise<T>;
  /** Releases the world's directories, listeners and child processes. */
  close(): Promise<void>;
}

export interface ClockWorld extends World {
  readonly clock: Clock;
  readonly random: Random;
}

export interface DiskWorld extends World {
  readonly disk: Disk;
  readonly files: Files;
  /** An existing, empty and durable directory for the test. */
  readonly directory: string;
  /**
   * Simulates a power loss, if the world supports it, and returns the disk of the restarted host. Unsynced
   * data may be lost.
   */
  readonly powerLoss?: () => Promise<Disk>;
}

/**
 * Two connected hosts with certificates from one cluster CA. Their CNs are `a` and `b`, and their O is
 * `drydock:hosts`.
 */
export interface NetworkWorld extends World {
  readonly a: Platform;
  readonly b: Platform;
  /** The names or addresses on which the hosts listen. */
  readonly hostA: string;
  readonly hostB: string;
  /** Host B's TLS material. It is arbitrary text in a world without encryption. */
  readonly tlsB: TlsMaterial;
  /** A host whose certificate comes from another CA, and that CA. */
  readonly stranger: Platform;
  readonly strangersCa: string;
}

/** The behaviour of a test program, which each world translates to a command. */
export type Program =
  /** Writes the output and exits with the code. */
  | { readonly does: 'exit'; readonly code: number; readonly stdout?: string; readonly stderr?: string }
  /** Writes `started\n`, then runs until a signal kills it. */
  | { readonly does: 'run' }
  /** Like `run`, but ignores SIGTERM. */
  | { readonly does: 'ignore-sigterm' }
  /** Writes the value of an environment variable and a newline, then exits with 0. */
  | { readonly does: 'print-environment'; readonly variable: string };

export interface ProcessesWorld extends World {
  readonly processes: Processes;
  readonly clock: Clock;
  /** An existing directory to run programs in. */
  readonly directory: string;
  /** The environment that is needed to find the programs. */
  readonly environment: Readonly<Record<string, string>>;
  command(program: Program): readonly [string, ...string[]];
}
