import type { Backend } from '../../mvcc/backend.ts';
import type { ConfState, Index, SnapshotMetadata } from '../../raft/types.ts';
import type { DurableLog } from '../storage/durable-log.ts';
import type { StateMachine } from '../storage/state-machine.ts';
import { AlarmLog } from './alarm-log.ts';
import type { MemberContext } from './context.ts';
import { HistoryTasks } from './history-tasks.ts';
import { OpenViews, type RevocableView } from './open-views.ts';
import { SlicedReads } from './sliced-reads.ts';
import { MemberWatches } from './watches.ts';

/**
 * A member's log and applied state. Installing a leader's snapshot replaces the state machine, so other
 * parts must read `machine` on each use instead of retaining it.
 */
export class LocalState {
  readonly log: DurableLog;
  readonly watches: MemberWatches;
  readonly history: HistoryTasks;
  readonly reads: SlicedReads;
  readonly views: OpenViews;
  /** The Raft configuration as of the last applied entry. */
  confState: ConfState;
  /** The index at which the log was last truncated. */
  snapshotIndex: Index;
  readonly #context: MemberContext;
  readonly #alarmLog: AlarmLog;
  #machine: StateMachine;

  constructor(context: MemberContext, log: DurableLog, machine: StateMachine) {
    this.#context = context;
    this.log = log;
    this.views = new OpenViews(context);
    this.#machine = machine;
    this.#monitor(machine.backend);
    this.#alarmLog = new AlarmLog(context.platform.logger);
    this.#logAlarms();
    this.snapshotIndex = (log.storage.firstIndex() - 1) as Index;
    this.confState = this.#machine.applied.confState;
    this.watches = new MemberWatches(context.platform, this.#machine.store);
    this.history = new HistoryTasks(context.platform.clock, () => this.#machine);
    this.reads = new SlicedReads(context.platform, () => this.#machine.store);
  }

  get machine(): StateMachine {
    return this.#machine;
  }

  get appliedIndex(): Index {
    return this.#machine.applied.index;
  }

  /** Returns a consistent view of the applied state. The caller closes it. It is revoked if it is held too long. */
  view(): RevocableView {
    return this.views.open(this.#machine.backend);
  }

  /** Opens an empty backend to receive the leader's snapshot at `index`. */
  async openSnapshotBackend(index: number): Promise<Backend> {
    const backend = await this.log.openReceiving(this.#context.options.backends, index);
    this.#monitor(backend);
    return backend;
  }

  /** Closes the backend before `replace`. Sliced reads, unsynced watches and scrubbing wait until then. */
  closeForReplacement(): Promise<void> {
    this.reads.suspend();
    this.watches.suspend();
    this.history.suspend();
    return this.#machine.backend.close();
  }

  /** Switches to the state of an installed snapshot. Watches resume from their current revisions. */
  replace(machine: StateMachine, metadata: SnapshotMetadata): void {
    const { auth } = this.#machine;
    this.#machine = machine;
    this.confState = metadata.confState;
    this.snapshotIndex = metadata.index;
    machine.auth.adoptListeners(auth);
    this.watches.move(this.#machine.store);
    this.reads.resume();
    this.history.resume();
    this.#logAlarms();
  }

  #logAlarms(): void {
    const { alarms } = this.#machine;
    alarms.onChange = (active) => this.#alarmLog.update(active);
    this.#alarmLog.update(alarms.list());
  }

  #monitor(backend: Backend): void {
    const { lifecycle, metrics } = this.#context;
    void backend.failed.then((error) => lifecycle.fail(error));
    backend.onDurable = (millis) => metrics.backendCommitSeconds.observe(millis / 1000);
  }
}
