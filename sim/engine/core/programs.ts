import { encodeUtf8 } from '../../../src/base/bytes.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { Signal } from '../../../src/platform/processes.ts';

/** The implementation of a simulated command. It returns its exit code. */
export type Program = (self: ProgramProcess) => number | Promise<number>;

/** A running program's interface to its host. */
export interface ProgramProcess {
  /** The program's name followed by its arguments. */
  readonly arguments: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  /**
   * The host's platform, in the program's own incarnation. Its listeners and connections close when it exits.
   */
  readonly platform: Platform;
  write(stream: 'stdout' | 'stderr', text: string): void;
  /** Sets the program's resource usage, which is initially zero. */
  use(need: ProgramNeed): void;
  /** Installs a handler that runs instead of terminating the program. SIGKILL cannot be caught. */
  onSignal(signal: Exclude<Signal, 'SIGKILL'>, handle: () => void): void;
}

export interface ProgramNeed {
  /** CPU seconds per second. */
  readonly cores: number;
  readonly memoryBytes: number;
}

/** Returns the programs that every simulation has, by name. Spawning an unknown one fails with ENOENT. */
export function defaultPrograms(): Map<string, Program> {
  return new Map<string, Program>([
    ['true', () => 0],
    ['false', () => 1],
    ['sleep', sleep],
    ['pause', () => new Promise(() => {})],
    ['echo', echo],
    ['rm', remove],
  ]);
}

async function sleep(self: ProgramProcess): Promise<number> {
  const seconds = Number(self.arguments[1]);
  if (!(seconds >= 0)) {
    self.write('stderr', `sleep: invalid time interval '${self.arguments[1] ?? ''}'\n`);
    return 1;
  }
  await self.platform.clock.sleep(seconds * 1000);
  return 0;
}

/** Behaves like `rm -rf`: a missing path is not an error. */
async function remove({ arguments: given, platform }: ProgramProcess): Promise<number> {
  for (const path of given.slice(1).filter((word) => !word.startsWith('-')))
    await platform.disk.removeTree(path);
  return 0;
}

function echo(self: ProgramProcess): number {
  self.write('stdout', `${self.arguments.slice(1).join(' ')}\n`);
  return 0;
}

/**
 * Returns an HTTP server program that responds to every request with its host name. It listens on $PORT, by default
 * 8080. Most scenario pods run it.
 */
export function helloServer(): Program {
  return async (self) => {
    const port = Number(self.environment['PORT'] ?? '8080');
    const hostname = self.environment['HOSTNAME'] ?? self.platform.hostname;
    await self.platform.network.http.serve(
      { host: self.environment['POD_IP'] ?? '0.0.0.0', port },
      () =>
        Promise.resolve({
          status: 200,
          headers: { 'content-type': 'text/plain' },
          body: encodeUtf8(`hello from ${hostname}\n`),
        }),
      { tls: 'none' },
    );
    self.write('stdout', `listening on ${port}\n`);
    return new Promise((resolve) => self.onSignal('SIGTERM', () => resolve(0)));
  };
}
