import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { ProcessError } from '../../../src/platform/errors.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type {
  ChildProcess,
  ExitStatus,
  DetachedProcess,
  LaunchSpec,
  OutputStream,
  Processes,
  ProcessSpec,
  ProcessUsage,
  Signal,
} from '../../../src/platform/processes.ts';
import { LaunchedProgram, SimulatedKeptProcess } from './launched-program.ts';
import { Incarnation } from './incarnation.ts';
import type { Program, ProgramNeed, ProgramProcess } from './programs.ts';

/** Latency of a fork and exec. */
const spawnMillis = 1.5;
const signalMillis = 0.1;

const signalNumbers: Readonly<Record<Signal, number>> = { SIGINT: 2, SIGKILL: 9, SIGTERM: 15 };

/** What a process table requires from its host. */
export interface ProcessHost {
  readonly name: string;
  readonly programs: ReadonlyMap<string, Program>;
  /** Creates an incarnation for a child process. */
  newIncarnation(name: string): Incarnation;
  platformOf(incarnation: Incarnation): Platform;
}

/** Runs some of a host's processes as containers. */
export interface ProcessSupervisor {
  /** Returns the program that runs in place of the command, if any. */
  programOf(spec: ProgramSpec): Program | undefined;
  started(pid: number, spec: ProgramSpec): void;
  ended(spec: ProgramSpec): void;
}

export type ProgramSpec = Pick<ProcessSpec, 'command' | 'environment' | 'workingDirectory'>;

/** Receives a program's output and exit status synchronously, in the event that produces them. */
interface ProgramListener {
  output(stream: OutputStream, bytes: Uint8Array): void;
  ended(status: ExitStatus): void;
}

/**
 * A host's running programs. They outlive the process that started them, and stop when the host loses power.
 */
export class ProcessTable {
  readonly host: ProcessHost;
  supervisor: ProcessSupervisor | undefined;
  /** Programs started with `launch`, by directory. */
  readonly launched = new Map<string, LaunchedProgram>();
  powerLosses = 0;
  readonly #processes = new Map<number, SimulatedProcess>();
  #lastPid = 100;

  constructor(host: ProcessHost) {
    this.host = host;
  }

  /** Running programs, by PID. */
  get running(): ReadonlyMap<number, SimulatedProcess> {
    return this.#processes;
  }

  get residentBytes(): number {
    return [...this.#processes.values()].reduce((sum, { usage }) => sum + usage.residentBytes, 0);
  }

  /** Starts a program. Throws a ProcessError if it does not exist. */
  start(
    spec: ProgramSpec,
    listen: (process: SimulatedProcess, platform: Platform) => ProgramListener,
  ): SimulatedProcess {
    const name = spec.command[0].slice(spec.command[0].lastIndexOf('/') + 1);
    const program = this.supervisor?.programOf(spec) ?? this.host.programs.get(name);
    if (program === undefined) throw new ProcessError('ENOENT', `no such program: ${spec.command[0]}`);
    const pid = ++this.#lastPid;
    const incarnation = this.host.newIncarnation(`${this.host.name} pid ${pid}`);
    const child = new SimulatedProcess(pid, incarnation, spec, () => this.#remove(pid));
    this.#processes.set(pid, child);
    this.supervisor?.started(pid, spec);
    const platform = this.host.platformOf(incarnation);
    child.run(program, platform, listen(child, platform));
    return child;
  }

  losePower(end: 'power' | 'silence'): void {
    for (const [pid, child] of this.#processes) {
      child.incarnation.end(end);
      this.#remove(pid);
    }
    this.launched.clear();
    this.powerLosses++;
  }

  #remove(pid: number): void {
    const child = this.#processes.get(pid);
    if (child === undefined) return;
    this.#processes.delete(pid);
    this.supervisor?.ended(child.spec);
  }
}

class SimulatedProcess {
  readonly pid: number;
  readonly startId: string;
  readonly incarnation: Incarnation;
  readonly spec: ProgramSpec;
  readonly #onExit: () => void;
  readonly #handlers = new Map<Signal, () => void>();
  #listener: ProgramListener | undefined;
  #need: ProgramNeed = { cores: 0, memoryBytes: 0 };
  #needSinceMillis: number;
  #usedNanos = 0;

  constructor(pid: number, incarnation: Incarnation, spec: ProgramSpec, onExit: () => void) {
    this.pid = pid;
    this.startId = String(incarnation.loop.nowMillis);
    this.#needSinceMillis = incarnation.loop.nowMillis;
    this.incarnation = incarnation;
    this.spec = spec;
    this.#onExit = onExit;
  }

  get usage(): ProcessUsage {
    const { cores, memoryBytes } = this.#need;
    const sinceMillis = this.incarnation.loop.nowMillis - this.#needSinceMillis;
    return {
      cpuNanos: this.#usedNanos + Math.round(sinceMillis * cores * 1e6),
      residentBytes: memoryBytes,
    };
  }

  run(program: Program, platform: Platform, listener: ProgramListener): void {
    const { command, environment, workingDirectory } = this.spec;
    this.#listener = listener;
    const view: ProgramProcess = {
      arguments: command,
      environment,
      workingDirectory,
      platform,
      write: (stream, text) => {
        if (this.incarnation.alive) listener.output(stream, encodeUtf8(text));
      },
      use: (need) => {
        this.#usedNanos = this.usage.cpuNanos;
        this.#needSinceMillis = this.incarnation.loop.nowMillis;
        this.#need = need;
      },
      onSignal: (signal, handle) => this.#handlers.set(signal, handle),
    };
    this.incarnation.after(0, 'program starts', () => {
      // An error thrown by a program fails the run instead of becoming an exit code.
      this.incarnation.guard(Promise.resolve(program(view)).then((exitCode) => this.#exit({ exitCode })));
    });
  }

  /** Delivers a signal. On a paused host, delivery is delayed until the pause ends. */
  signal(signal: Signal): void {
    this.incarnation.after(signalMillis, signal, () => {
      const handle = this.#handlers.get(signal);
      if (signal !== 'SIGKILL' && handle !== undefined) handle();
      else this.#exit({ exitCode: 128 + signalNumbers[signal], signal });
    });
  }

  /** Ends the process within the current event, as SIGKILL would. */
  kill(): void {
    this.#exit({ exitCode: 128 + signalNumbers.SIGKILL, signal: 'SIGKILL' });
  }

  #exit(status: ExitStatus): void {
    if (!this.incarnation.alive) return;
    this.incarnation.end('exit');
    this.#onExit();
    this.#listener?.ended(status);
  }
}

/** One incarnation's view of its host's processes. */
export class SimulatedProcesses implements Processes {
  readonly #incarnation: Incarnation;
  readonly #table: ProcessTable;

  constructor(incarnation: Incarnation, table: ProcessTable) {
    this.#incarnation = incarnation;
    this.#table = table;
  }

  spawn(spec: ProcessSpec): Promise<ChildProcess> {
    return this.#incarnation.later(spawnMillis, 'spawn', () => {
      const exited = Promise.withResolvers<ExitStatus>();
      const child = this.#table.start(spec, () => ({
        output: (stream, bytes) => {
          this.#incarnation.after(signalMillis, 'output', () => spec.output(stream, bytes));
        },
        ended: (status) => {
          this.#incarnation.after(signalMillis, 'program ended', () => exited.resolve(status));
        },
      }));
      const { pid, startId } = child;
      return { pid, startId, exited: exited.promise, signal: (signal) => child.signal(signal) };
    });
  }

  launch(spec: LaunchSpec): Promise<DetachedProcess> {
    return this.#incarnation.later(spawnMillis, 'launch', () => {
      let launched!: LaunchedProgram;
      this.#table.start(spec, ({ pid, startId }, { clock }) => {
        launched = new LaunchedProgram(pid, startId);
        return {
          output: (stream, bytes) => launched.write(stream, bytes),
          ended: ({ exitCode }) => launched.end({ exitCode, atMillis: clock.wallMillis() }),
        };
      });
      this.#table.launched.set(spec.directory, launched);
      return new SimulatedKeptProcess(this.#incarnation, launched);
    });
  }

  find(directory: string): Promise<DetachedProcess | undefined> {
    return this.#incarnation.later(signalMillis, 'process lookup', () => {
      const launched = this.#table.launched.get(directory);
      return launched && new SimulatedKeptProcess(this.#incarnation, launched);
    });
  }

  get bootId(): string {
    return String(this.#table.powerLosses);
  }

  isAlive(pid: number, startId: string): Promise<boolean> {
    return this.#incarnation.later(
      signalMillis,
      'process lookup',
      () => this.#find(pid, startId) !== undefined,
    );
  }

  signal(pid: number, startId: string, signal: Signal): Promise<void> {
    return this.#incarnation.later(signalMillis, 'process signal', () =>
      this.#find(pid, startId)?.signal(signal),
    );
  }

  usage(pids: readonly number[]): Promise<ReadonlyMap<number, ProcessUsage>> {
    return this.#incarnation.later(signalMillis, 'process usage', () => {
      const found = pids.flatMap((pid) => {
        const child = this.#table.running.get(pid);
        return child === undefined ? [] : [[pid, child.usage] as const];
      });
      return new Map(found);
    });
  }

  #find(pid: number, startId: string): SimulatedProcess | undefined {
    const child = this.#table.running.get(pid);
    return child?.startId === startId ? child : undefined;
  }
}
