import type { HostFaultCommands, TargetHost } from '../engine/fault-target.ts';
import type { FaultHits } from '../engine/core/fault-hits.ts';
import { assert } from '../../src/base/assert.ts';
import type { JoinToken } from '../../src/cluster/join/join-token.ts';
import { flushAndAwaitRepair } from '../test-hosts/host-faults.ts';
import type { HostProcess } from '../test-hosts/host-process.ts';
import type { Launched } from '../test-hosts/hosted-cluster.ts';
import type { TestHost } from '../test-hosts/test-host.ts';

/** The time allowed for a graceful shutdown. */
const stopMillisMax = 20_000;
/** The time that an agent has to restore its rules and routes. */
const repairMillisMax = 10_000;

export interface ClusterHostOptions {
  readonly machine: TestHost;
  /** Starts the host's server or agent. */
  readonly launch: (token?: JoinToken) => Launched;
  /** Gives the host another address. */
  readonly changeAddress: () => Promise<void>;
  /** Makes the certificates of the stopped agent expire. Undefined for a server. */
  readonly expireCertificates?: () => Promise<void>;
  /** Rotates the host's certificates. Rejects on failure. */
  readonly renew: () => Promise<void>;
  readonly hits: FaultHits;
  /** Returns the time of the run. */
  readonly now: () => number;
  /** Called when an operation fails or the process exits unexpectedly. */
  readonly onFailed: (what: string) => void;
}

/** A test host that runs a server or an agent. Operations on it are queued and run one at a time. */
export class ClusterHost implements TargetHost {
  readonly name: string;
  readonly machine: TestHost;
  readonly commands: HostFaultCommands;
  readonly #options: ClusterHostOptions;
  /** The processes whose exit is expected. */
  readonly #expectedExits = new WeakSet<HostProcess>();
  #process: HostProcess | undefined;
  #isUp = false;
  #isCrashing = false;
  #pausedUntilMillis = 0;
  #isFull = false;
  #isClosed = false;
  isDiskFull = false;
  /** Whether a step has cut its power at any time. */
  hasCrashed = false;
  #work: Promise<void> = Promise.resolve();

  constructor(options: ClusterHostOptions) {
    this.#options = options;
    this.machine = options.machine;
    this.name = options.machine.name;
    const { machine, changeAddress, expireCertificates } = options;
    this.commands =
      expireCertificates === undefined
        ? {
            changeAddress: () => {
              if (this.#isUp) this.#restartAround('change its address', changeAddress);
              else this.#enqueue('change its address', changeAddress);
            },
          }
        : {
            changeAddress: () => this.#enqueue('change its address', changeAddress),
            expireCertificates: (token) => this.#restartAround('rejoin', expireCertificates, token),
            flushNetwork: (what) => {
              if (this.#isUp)
                this.#enqueue(`restore its ${what}`, () =>
                  flushAndAwaitRepair(machine, what, repairMillisMax),
                );
            },
          };
  }

  get isUp(): boolean {
    return this.#isUp;
  }

  /** False from the time of a crash, although the machine loses power a little later. */
  get hasPower(): boolean {
    return !this.#isCrashing && this.machine.isUp;
  }

  /** 0 unless the host is paused. */
  get pausedUntilMillis(): number {
    return this.#pausedUntilMillis > this.#options.now() ? this.#pausedUntilMillis : 0;
  }

  /** Resolves when all operations queued so far are done. */
  get settled(): Promise<void> {
    return this.#work;
  }

  crash({ silently = false } = {}): void {
    this.#isUp = false;
    this.#isCrashing = true;
    this.hasCrashed = true;
    this.#options.hits.hit(silently ? 'crash-silent' : 'crash');
    this.#enqueue('power off', async () => {
      this.#expectExit();
      if (this.machine.isUp) await this.machine.crash({ silently });
      this.#isCrashing = false;
    });
  }

  crashAfterEvents(): void {
    assert(false, 'the scenario should have been rejected: a real host has no events to count');
  }

  kill(): void {
    if (!this.#isUp) return;
    this.#isUp = false;
    this.#options.hits.hit('kill');
    this.#enqueue('kill its process', async () => {
      await this.#expectExit()?.stop('SIGKILL');
    });
  }

  stop(): void {
    if (!this.#isUp) return;
    this.#isUp = false;
    this.#enqueue('terminate its process', async () => {
      const leaving = this.#expectExit();
      if (leaving !== undefined) await this.#stop(leaving);
    });
  }

  restart(): void {
    if (this.#isUp) this.crash();
    this.#isUp = true;
    this.#enqueue('start', async () => {
      if (!this.machine.isUp) await this.machine.boot();
      await this.#start();
    });
  }

  /**
   * Simulates an upgrade with a graceful restart. There is only one build, and to the other hosts this looks
   * the same.
   */
  install(): void {
    this.#restartAround('upgrade', async () => {});
  }

  pause(forMillis: number): void {
    this.#options.hits.hit('pause');
    this.#pausedUntilMillis = Math.max(this.#pausedUntilMillis, this.#options.now()) + forMillis;
    this.#enqueue('pause', async () => {
      if (!this.machine.isUp) return;
      this.machine.signalAll('SIGSTOP');
      await new Promise((resume) => setTimeout(resume, forMillis));
      if (this.machine.isUp) this.machine.signalAll('SIGCONT');
    });
  }

  setDiskFull(full: boolean): void {
    // A process that exits while its disk is full is not a failure, until it is started again.
    if (full) this.#isFull = true;
    this.isDiskFull = full;
    if (full) this.#options.hits.hit('disk-full');
    this.#enqueue(full ? 'fill its disk' : 'free its disk', () => this.machine.setDiskFull(full));
  }

  renewCertificates(): void {
    this.#enqueue('renew its certificates', this.#options.renew);
  }

  /** Marks the run as over, so that later exits and errors are ignored. */
  close(): void {
    this.#isClosed = true;
  }

  /** Stops the process gracefully, calls `between`, and starts it again. */
  #restartAround(what: string, between: () => Promise<void>, token?: JoinToken): void {
    this.#isUp = true;
    this.#enqueue(what, async () => {
      const leaving = this.#expectExit();
      if (leaving !== undefined) await this.#stop(leaving);
      if (!this.machine.isUp) await this.machine.boot();
      await between();
      await this.#start(token);
    });
  }

  async #start(token?: JoinToken): Promise<void> {
    this.#isFull = false;
    const { process, ready } = this.#options.launch(token);
    this.#process = process;
    void process.exited.then((code) => {
      if (this.#expectedExits.has(process) || this.#isClosed) return;
      this.#process = undefined;
      this.#isUp = false;
      if (!this.#isFull)
        this.#options.onFailed(`exited unexpectedly with code ${code}: ${lastOutputOf(process)}`);
    });
    try {
      await ready;
    } catch (error) {
      // An exit is already reported above.
      if (!process.hasEnded) throw error;
    }
  }

  async #stop(process: HostProcess): Promise<void> {
    const late = setTimeout(() => {
      this.#options.onFailed(`did not stop within ${stopMillisMax} ms: ${lastOutputOf(process)}`);
      void process.stop('SIGKILL');
    }, stopMillisMax);
    const code = await process.stop();
    clearTimeout(late);
    if (code !== 0 && code !== null)
      this.#options.onFailed(`exited with code ${code} during a graceful stop: ${lastOutputOf(process)}`);
  }

  /** Marks the exit of the current process as expected, and returns the process. */
  #expectExit(): HostProcess | undefined {
    const leaving = this.#process;
    this.#process = undefined;
    if (leaving !== undefined) this.#expectedExits.add(leaving);
    return leaving;
  }

  #enqueue(what: string, act: () => Promise<void>): void {
    this.#work = this.#work.then(async () => {
      if (this.#isClosed) return;
      try {
        await act();
      } catch (error) {
        if (!this.#isClosed) this.#options.onFailed(`failed to ${what}: ${(error as Error).message}`);
      }
    });
  }
}

const lastLinesMax = 5;

function lastOutputOf({ output }: HostProcess): string {
  return output.trimEnd().split('\n').slice(-lastLinesMax).join(' | ');
}
