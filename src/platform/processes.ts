import type { Address } from './network.ts';

/** Runs programs on this host. The embedded runtime uses it to run containers. */
export interface Processes {
  /** Changes whenever the host boots. It is absent if the system has no such ID. */
  readonly bootId?: string | undefined;
  /**
   * Starts a program in its own process group, so that signals also reach its children. Rejects with a
   * ProcessError: ENOENT if the program does not exist, or EACCES if it is not executable.
   */
  spawn(spec: ProcessSpec): Promise<ChildProcess>;
  /**
   * Reports whether a process group is still running, even one started before this process restarted.
   * `startId` comes from `ChildProcess.startId` and guards against PID reuse.
   */
  isAlive(pid: number, startId: string): Promise<boolean>;
  /** Signals the process group identified as in `isAlive`. Has no effect if it has exited. */
  signal(pid: number, startId: string, signal: Signal): Promise<void>;
  /**
   * Signals one process, if it exists. `signal` is a name without `SIG`, or a number. It starts no process, so it
   * works on a host without free PIDs. It is absent if containers have no processes of their own, as in a simulation.
   */
  readonly signalProcess?: (pid: number, signal: string) => void;
  /**
   * Returns the resource usage of process groups, keyed by leader PID. A group is omitted if it has no
   * running process or the system does not report usage.
   */
  usage(pids: readonly number[]): Promise<ReadonlyMap<number, ProcessUsage>>;
  /**
   * Starts a program that outlives this process. Its output and exit status are stored in `directory`, for
   * `find`. When its first process exits, the rest of its group is killed. Rejects like `spawn`.
   */
  launch(spec: LaunchSpec): Promise<DetachedProcess>;
  /**
   * Returns the program launched in the directory, possibly before this process restarted. Returns undefined
   * if none was started, and also cancels any launch that is still in progress.
   */
  find(directory: string): Promise<DetachedProcess | undefined>;
  /**
   * Reports whether the processes of `family` are the ones that accept TCP connections to a local address. It is absent
   * if programs cannot take each other's ports, as in a simulation.
   */
  readonly findListenerOwner?: (address: Address, family: ProcessFamily) => Promise<ListenerOwner>;
  /** Absent in the same cases as `findListenerOwner`. */
  readonly exposedSockets?: ExposedSockets;
}

/** The sockets on addresses other than the loopback. A UDP socket with an ephemeral port counts as a client's, and is omitted. */
export interface ExposedSockets {
  /** Reports whether this host supports `LaunchSpec.exposedPorts`. */
  canConfine(): Promise<boolean>;
  list(): Promise<readonly ExposedSocket[]>;
  /** Returns the processes of `families` that hold one of `sockets`. It inspects every process of the host. */
  findHolders<Family extends ProcessFamily>(
    sockets: readonly ExposedSocket[],
    families: readonly Family[],
  ): readonly SocketHolder<Family>[];
}

export interface ExposedPort {
  readonly protocol: string;
  readonly port: number;
}

export interface ExposedSocket extends ExposedPort {
  readonly id: string;
}

export interface SocketHolder<Family> {
  readonly family: Family;
  readonly pid: number;
  readonly socket: ExposedSocket;
}

export interface ProcessFamily {
  /** The PIDs of group leaders. Their groups and all descendants belong to the family. */
  readonly leaders: readonly number[];
  /** A `NAME=VALUE` in the environment of the other members, such as daemons. */
  readonly variable: string;
}

export type ListenerOwner = 'family' | 'other' | 'none';

export interface LaunchSpec extends Pick<ProcessSpec, 'command' | 'environment' | 'workingDirectory'> {
  /** The absolute path of an existing directory that is used only for this program. */
  readonly directory: string;
  /**
   * Whether the command first sets up a sandbox for the program. It must report the result in one line on
   * file descriptor 3: `ready`, or `failed` and the reason. `launch` waits for that line. The command sees
   * more variables than `environment`. `sh` with the path of a script starts fastest.
   */
  readonly prepares?: boolean;
  /** If set, other machines can reach the program and its descendants only on these ports. */
  readonly exposedPorts?: readonly ExposedPort[] | undefined;
  /** Allows writing to the program's stdin through `openInput`. By default stdin is empty. */
  readonly hasInput?: boolean;
}

/**
 * A program that outlives this process. Its latest output stays on disk until it is discarded. When that space is
 * used up, the oldest output is dropped, so that the program does not depend on a reader.
 */
export interface DetachedProcess {
  readonly pid: number;
  readonly startId: string;
  /**
   * Resolves once the program has exited and its output is complete. The value is undefined if the exit was
   * not recorded, for example after a power loss.
   */
  readonly exited: Promise<DetachedExit | undefined>;
  /** Reads the output after `position`. */
  read(stream: OutputStream, position: OutputPosition): Promise<OutputChunk>;
  /** Deletes the segments before `position`. */
  discard(stream: OutputStream, position: OutputPosition): Promise<void>;
  /** Makes the program wait up to a few seconds for `discard` before its output is dropped. Each call renews that. */
  hold(): void;
  /** Sets the single listener for new output. One call may cover several writes. */
  onOutput(changed: () => void): void;
  /**
   * Opens the program's stdin. `drained` is called when the written data has been consumed. Returns undefined
   * if the program has exited or was launched without `hasInput`.
   */
  openInput(drained: () => void): Promise<DetachedInput | undefined>;
  /** Stops observing the program. */
  release(): void;
}

export interface DetachedInput extends Pick<ProcessPipes, 'write'> {
  /** Detaches this writer and leaves stdin open for others. */
  leave(): void;
  /** Closes stdin for all writers. */
  end(): void;
}

export type OutputStream = 'stdout' | 'stderr';

/** A position in a segmented output stream. */
export interface OutputPosition {
  readonly segment: number;
  readonly offset: number;
}

export interface OutputChunk {
  readonly bytes: Uint8Array;
  readonly next: OutputPosition;
  /** Whether more output is available now. If not, `onOutput` signals when there is. */
  readonly hasMore: boolean;
  /** Whether output before `next` was dropped. Such a chunk has no bytes, and `next` is in a later segment. */
  readonly followsGap?: boolean;
}

export interface DetachedExit extends Pick<ExitStatus, 'exitCode'> {
  /** The exit time, by the wall clock. */
  readonly atMillis: number;
}

export interface ProcessUsage {
  /** The total CPU time of the group's processes, including children that have exited and been reaped. */
  readonly cpuNanos: number;
  readonly residentBytes: number;
}

export type Signal = 'SIGTERM' | 'SIGKILL' | 'SIGINT';

export interface ProcessSpec {
  /** The program and its arguments. The program is looked up in `environment.PATH`. */
  readonly command: readonly [string, ...string[]];
  /** The complete environment. Nothing is inherited. */
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  /** Receives output as it arrives, in order per stream. Both streams end before `exited` resolves. */
  readonly output: (stream: 'stdout' | 'stderr', bytes: Uint8Array) => void;
  /**
   * Makes the program interactive through `ChildProcess.pipes`. Otherwise stdin is empty and output has no
   * backpressure.
   */
  readonly interactive?: {
    /** Called when the program has consumed the written input. */
    drained(): void;
  };
}

export interface ChildProcess {
  readonly pid: number;
  /** Distinguishes this process from a later one with the same PID. */
  readonly startId: string;
  /** Resolves when the program has exited. */
  readonly exited: Promise<ExitStatus>;
  /** Set only for an interactive program. */
  readonly pipes?: ProcessPipes;
  /** Signals the whole process group. Has no effect after the program has exited. */
  signal(signal: Signal): void;
}

export interface ProcessPipes {
  /**
   * Writes to the program's stdin. If it returns false, wait for `drained`. Data is dropped once the program
   * has closed its input.
   */
  write(bytes: Uint8Array): boolean;
  /** Closes the program's stdin. */
  end(): void;
  /** Pauses `output` until `resume`, so that a slow reader slows the program. */
  pause(): void;
  resume(): void;
}

export interface ExitStatus {
  /**
   * The exit code (0–255). As in a shell, it is 128 plus the signal number if a signal killed the program.
   */
  readonly exitCode: number;
  readonly signal?: string;
}
