import type { MemberObserver } from '../../src/etcd/member/observer.ts';
import { decode } from '../../src/etcd/storage/codec.ts';
import { backendDirectory } from '../../src/etcd/storage/durable-log.ts';
import { decodeEntry, recordTypes } from '../../src/etcd/storage/log-records.ts';
import type { Entry, HardState, Index, MemberId, SnapshotMetadata, Term } from '../../src/raft/types.ts';
import type { WalRecord } from '../../src/wal/frame.ts';
import { metadataType } from '../../src/wal/segment.ts';
import { decodeStep } from '../engine/backend/step.ts';
import type { Host } from '../engine/host.ts';
import { DurableRecords } from '../engine/disk/durable-records.ts';
import type { FileSystem } from '../engine/disk/file-system.ts';
import type { FactSink } from './observations.ts';

/** The record of a snapshot, and the backend that holds its state. */
type Mark = SnapshotMetadata & { readonly backendIndex: number };

export interface DiskObserverOptions {
  readonly host: Host;
  /** The member's data directory. */
  readonly directory: string;
  readonly facts: FactSink;
  /** Reports whether no fault has destroyed durable data of the member. */
  readonly isIntact: (member: MemberId) => boolean;
}

/**
 * Wraps the observer of one incarnation of a member, so that what is durable is read from the host's simulated
 * disk after each sync. The member's own reports of its writes are discarded.
 */
export function withDiskObservations(observer: MemberObserver, options: DiskObserverOptions): MemberObserver {
  const { host } = options;
  const { epoch } = host;
  return {
    ...observer,
    saved: () => {},
    opened(member, startup) {
      const reader = new DiskReader(member, options);
      reader.readAtStartup();
      observer.opened(member, startup);
      host.disk.onSync = () => {
        if (host.epoch === epoch) reader.readNewRecords();
      };
    },
  };
}

class DiskReader {
  readonly #member: MemberId;
  readonly #options: DiskObserverOptions;
  readonly #fileSystem: FileSystem;
  /** Never replaced, because a new reader would stop at a record that has been corrupted since. */
  readonly #log: DurableRecords;
  /** The latest reader of the whole log, which notices the next removal of segments. */
  #wholeLog: DurableRecords;
  #backend: { readonly index: number; readonly journal: DurableRecords; applied: number } | undefined;

  constructor(member: MemberId, options: DiskObserverOptions) {
    this.#member = member;
    this.#options = options;
    this.#fileSystem = options.host.disk.fileSystem;
    this.#log = this.#openLog();
    this.#wholeLog = this.#log;
  }

  readAtStartup(): void {
    const { facts, isIntact } = this.#options;
    const records = this.#log.read();
    if (!isIntact(this.#member)) return this.#log.skipCorruptFrames();
    let last = { index: 0 as Index, term: 0 as Term };
    for (const record of records) {
      if (isEntry(record)) last = decodeEntry(record);
      else if (isMark(record)) {
        const mark = decode<Mark>(record.payload);
        if (record.type === recordTypes.installedSnapshot || mark.index > last.index) last = mark;
      }
    }
    facts.emit({
      type: 'disk-read',
      member: this.#member,
      hardState: newestHardState(records),
      lastIndex: last.index,
      lastTerm: last.term,
    });
  }

  readNewRecords(): void {
    const member = this.#member;
    const { facts } = this.#options;
    let entries: Entry[] = [];
    const emitEntries = (): void => {
      if (entries.length === 0) return;
      facts.emit({ type: 'entries-saved', member, entries });
      entries = [];
    };
    for (const record of this.#log.read()) {
      if (isEntry(record)) {
        if (record.index - 1 !== entries.at(-1)?.index) emitEntries();
        entries.push(decodeEntry(record));
        continue;
      }
      emitEntries();
      if (isMark(record)) this.#readMark(record);
      else if (record.type === recordTypes.hardState)
        facts.emit({ type: 'hard-state-saved', member, hardState: decode<HardState>(record.payload) });
    }
    emitEntries();
    if (this.#wholeLog.isFirstSegmentRemoved) this.#readRemaining();
  }

  #openLog(): DurableRecords {
    return new DurableRecords(this.#fileSystem, `${this.#options.directory}/wal`);
  }

  #readRemaining(): void {
    const { facts, isIntact } = this.#options;
    this.#wholeLog = this.#openLog();
    const records = this.#wholeLog.read();
    if (!isIntact(this.#member)) return;
    // The index up to which the newest snapshot and the entries after it leave no gap.
    let completeIndex = records
      .filter(isMark)
      .reduce((newest, { payload }) => Math.max(newest, decode<Mark>(payload).index), 0);
    for (const record of records) if (isEntry(record) && record.index === completeIndex + 1) completeIndex++;
    facts.emit({
      type: 'segments-removed',
      member: this.#member,
      hardState: newestHardState(records),
      completeIndex: completeIndex as Index,
    });
  }

  #readMark({ type, payload }: WalRecord): void {
    const member = this.#member;
    const { facts, isIntact } = this.#options;
    const { backendIndex, ...metadata } = decode<Mark>(payload);
    if (type === recordTypes.installedSnapshot) facts.emit({ type: 'snapshot-saved', member, metadata });
    if (!isIntact(member)) return;
    const durableApplied = this.#durableApplied(backendIndex);
    facts.emit({ type: 'log-compacted', member, index: metadata.index, durableApplied });
  }

  /** Returns the applied index in the durable part of a backend's journal, or 0 if it has none. */
  #durableApplied(index: number): number {
    if (this.#backend?.index !== index) {
      const journal = new DurableRecords(this.#fileSystem, backendDirectory(this.#options.directory, index));
      this.#backend = { index, journal, applied: 0 };
    }
    const backend = this.#backend;
    for (const { type, payload } of backend.journal.read().toReversed()) {
      if (type === metadataType) continue;
      const set = decodeStep(payload).findLast((one) => one.type === 'value' && one.name === 'applied');
      if (set?.type !== 'value' || set.value === undefined) continue;
      backend.applied = decode<SnapshotMetadata>(set.value).index;
      break;
    }
    return backend.applied;
  }
}

function newestHardState(records: readonly WalRecord[]): HardState | undefined {
  const newest = records.findLast(({ type }) => type === recordTypes.hardState);
  return newest && decode<HardState>(newest.payload);
}

function isEntry({ type }: WalRecord): boolean {
  return type === recordTypes.entry || type === recordTypes.confChange;
}

function isMark({ type }: WalRecord): boolean {
  return type === recordTypes.snapshot || type === recordTypes.installedSnapshot;
}
