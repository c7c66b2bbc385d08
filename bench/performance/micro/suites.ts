import * as api from './api.bench.ts';
import * as grpc from './grpc.bench.ts';
import * as mvcc from './mvcc.bench.ts';
import * as raft from './raft.bench.ts';
import * as scheduler from './scheduler.bench.ts';
import * as wal from './wal.bench.ts';

/** One operation to time. `run` performs it once. */
export interface BenchCase {
  readonly name: string;
  readonly run: () => void | Promise<void>;
}

/** The micro-benchmarks of one component. `cases` sets up their data. */
export interface BenchSuite {
  readonly name: string;
  readonly cases: () => readonly BenchCase[];
}

/** All suites. To add one, create its file and list it here. */
export const suites: readonly BenchSuite[] = [raft, wal, grpc, mvcc, api, scheduler];
