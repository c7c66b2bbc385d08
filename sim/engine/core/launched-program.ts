import { concatBytes, emptyBytes } from '../../../src/base/bytes.ts';
import type {
  DetachedExit,
  DetachedProcess,
  OutputChunk,
  OutputPosition,
  OutputStream,
} from '../../../src/platform/processes.ts';
import type { Incarnation } from './incarnation.ts';

/** Latency of reading output and of output notifications. */
const outputMillis = 0.1;
const segmentBytes = 16 * 1024;

/** The retained part of an output stream, starting at byte `from`. */
interface RetainedOutput {
  from: number;
  bytes: Uint8Array;
}

/**
 * The output and exit status of a program that outlives the process that launched it. Both are lost on power
 * loss.
 */
export class LaunchedProgram {
  readonly pid: number;
  readonly startId: string;
  readonly output: Readonly<Record<OutputStream, RetainedOutput>> = {
    stdout: { from: 0, bytes: emptyBytes },
    stderr: { from: 0, bytes: emptyBytes },
  };
  exit: DetachedExit | undefined;
  /** The handle of the incarnation that is currently attached to the program. */
  view: SimulatedKeptProcess | undefined;

  constructor(pid: number, startId: string) {
    this.pid = pid;
    this.startId = startId;
  }

  write(stream: OutputStream, bytes: Uint8Array): void {
    const output = this.output[stream];
    output.bytes = concatBytes([output.bytes, bytes]);
    this.view?.outputChanged();
  }

  end(exit: DetachedExit): void {
    this.exit = exit;
    this.view?.ended(exit);
  }
}

/** One incarnation's handle to a launched program. */
export class SimulatedKeptProcess implements DetachedProcess {
  readonly pid: number;
  readonly startId: string;
  readonly exited: Promise<DetachedExit | undefined>;
  readonly #incarnation: Incarnation;
  readonly #program: LaunchedProgram;
  readonly #exit = Promise.withResolvers<DetachedExit | undefined>();
  #hasUnreportedOutput = false;
  #changed = (): void => void (this.#hasUnreportedOutput = true);
  #notifyPending = false;

  constructor(incarnation: Incarnation, program: LaunchedProgram) {
    this.pid = program.pid;
    this.startId = program.startId;
    this.exited = this.#exit.promise;
    this.#incarnation = incarnation;
    this.#program = program;
    program.view = this;
    if (program.exit !== undefined) this.ended(program.exit);
  }

  read(stream: OutputStream, { segment, offset }: OutputPosition): Promise<OutputChunk> {
    return this.#incarnation.later(outputMillis, 'output read', () => {
      const output = this.#program.output[stream];
      const segmentEnd = (segment + 1) * segmentBytes - output.from;
      const bytes = output.bytes.slice(segment * segmentBytes + offset - output.from, segmentEnd);
      const isWhole = output.bytes.length > segmentEnd;
      const next =
        isWhole && bytes.length === 0
          ? { segment: segment + 1, offset: 0 }
          : { segment, offset: offset + bytes.length };
      return { bytes, next, hasMore: isWhole };
    });
  }

  discard(stream: OutputStream, { segment }: OutputPosition): Promise<void> {
    return this.#incarnation.later(outputMillis, 'output discarded', () => {
      const output = this.#program.output[stream];
      const from = segment * segmentBytes;
      output.bytes = output.bytes.slice(from - output.from);
      output.from = from;
    });
  }

  /** Simulated output is never dropped. */
  hold(): void {}

  onOutput(changed: () => void): void {
    this.#changed = changed;
    if (this.#hasUnreportedOutput) changed();
  }

  /** Simulated programs have no standard input. */
  openInput(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  release(): void {
    if (this.#program.view === this) this.#program.view = undefined;
  }

  outputChanged(): void {
    if (this.#notifyPending) return;
    this.#notifyPending = true;
    this.#incarnation.after(outputMillis, 'output', () => {
      this.#notifyPending = false;
      this.#changed();
    });
  }

  ended(exit: DetachedExit): void {
    this.#incarnation.after(outputMillis, 'program ended', () => this.#exit.resolve(exit));
  }
}
