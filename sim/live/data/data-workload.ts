/**
 * Runs one entry of `set` or `register`: the proof that its commands work, the clients, and the final writes and reads.
 *
 * Invariants:
 * - The clients start only after a read has returned a written value. So a wrong command is a gap, and not a loss.
 * - By then, the shells of all selected pods run, so that no client misses an early fault.
 * - The other lines of that read are headers or older data, and all later reads ignore them.
 * - A client goes on for as long as its pod exists, even if the pod is unready or terminating.
 * - A final read of a set must have the writes that followed the recovery, so it cannot show only an older state.
 */

import { isPodTerminal } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { keyOf } from '../../../src/client/informer.ts';
import { isAcknowledged, isWrite, linesOf, type DataOperation } from '../../checks/data/data-history.ts';
import type { FinalCounts } from '../../checks/data/data-verdict.ts';
import { compareSet, FinalRounds, type SetComparison, type SetRead } from '../../checks/data/set-checker.ts';
import { selectsPod } from '../../cluster/admin/pod-selection.ts';
import { roleText } from '../../cluster/roles.ts';
import { writeKeys, type DataEntry } from '../../scenario/workloads/data-workloads.ts';
import { noPipefailText } from './command-shell.ts';
import { PodClient, type Attempt, type ClientOptions } from './pod-client.ts';

export interface DataWorkloadOptions extends ClientOptions {
  readonly sleep: (millis: number) => Promise<unknown>;
  readonly listPods: () => readonly Pod[];
  readonly wasSent: (value: string) => boolean;
  /** Runs a final read when no other one of the run does, because a read may hide values from another, as in a queue. */
  readonly alone: <T>(read: () => Promise<T>) => Promise<T>;
}

const clientsMax = 32;
const operationsMax = 200_000;
const outputShownMax = 200;
const retryMillis = 250;
const awaitReadMillis = 20;
/** The least timeout of `setup` and of the first read, which may be long. */
const slowCommandMillis = 10_000;
/** The least timeout of a final read. One that is killed may go on in the application, and disturb the next. */
const finalReadMillis = 30_000;
/** The shell's exit code for a program that does not exist, which no retry changes. */
const notFound = /^exited with 127\b/;

export class DataWorkload {
  /** In order of completion. */
  readonly history: DataOperation[] = [];
  /** The name of each pod that has been a client, by its UID. */
  readonly pods = new Map<string, string>();
  /** The final read of a set. */
  #comparison: SetComparison | undefined;
  readonly #options: DataWorkloadOptions;
  /** By the pod's UID. */
  readonly #clients = new Map<string, PodClient>();
  /** The latest successful read of each client. */
  readonly #lastReads = new WeakMap<PodClient, DataOperation>();
  #ignored: ReadonlySet<string> = new Set();
  #lastProblem = '';
  #isHopeless = false;
  #isStopped = false;
  #isClosed = false;

  constructor(options: DataWorkloadOptions) {
    this.#options = options;
  }

  get entry(): DataEntry {
    return this.#options.entry;
  }

  /** Returns the history with times that count from `originMillis`. */
  historySince(originMillis: number): readonly DataOperation[] {
    return this.history.map((one) => shifted(one, originMillis));
  }

  /** Returns the result of a set's final read, with times that count from `originMillis`. */
  comparisonSince(originMillis: number): SetComparison | undefined {
    if (this.#comparison === undefined) return undefined;
    const { read, lost } = this.#comparison;
    return {
      ...this.#comparison,
      read: { ...read, invokedMillis: read.invokedMillis - originMillis },
      lost: lost.map((one) => shifted(one, originMillis)),
    };
  }

  /** Runs `setup`, and then writes and reads until a read returns a written value. Then opens all clients. Returns what did not work in time. */
  async prepare(withinMillis: number): Promise<string | undefined> {
    const { entry, now, sleep } = this.#options;
    const deadline = now() + withinMillis;
    let needsSetup = entry.setup !== undefined;
    let isProven = false;
    for (let turn = 0; !this.#isClosed && !this.#isHopeless && now() < deadline; turn++) {
      if (turn > 0) await sleep(retryMillis);
      const clients = this.#refreshClients();
      const client = clients[turn % clients.length];
      if (client === undefined) continue;
      if (needsSetup && !(await this.#perform(client, 'setup')).result.ok) continue;
      needsSetup = false;
      isProven ||= (await this.#perform(client, 'write')).result.ok && (await this.#readFirst(client));
      if (isProven && (await this.#openAll())) return undefined;
    }
    return this.#lastProblem;
  }

  /** Runs the clients. Resolves after `stop`, when their last commands have ended. */
  async run(): Promise<void> {
    const { entry, sleep } = this.#options;
    const types = entry.kind === 'set' ? (['write'] as const) : (['write', 'read'] as const);
    const started = new WeakSet<PodClient>();
    const failure = Promise.withResolvers<never>();
    const loops: Promise<void>[] = [];
    for (let isLate = false; !this.#isStopped; isLate = true) {
      for (const client of this.#refreshClients().filter((one) => !started.has(one))) {
        started.add(client);
        loops.push(...types.map((type) => this.#repeat(client, type, isLate).catch(failure.reject)));
      }
      await Promise.race([sleep(retryMillis), failure.promise]);
    }
    await Promise.race([Promise.all(loops), failure.promise]);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Writes until a write is acknowledged, and then reads in every pod. The clients must have stopped. */
  async conclude(withinMillis: number): Promise<FinalCounts | undefined> {
    const isFull = this.history.length >= operationsMax;
    const writesAfterRecovery = await this.#writeFinally(withinMillis);
    const writeProblem = this.#lastProblem;
    const { read, unread } = await this.#readFinally(withinMillis);
    if (this.#isClosed) return undefined;
    const clientProblem = this.#findClientProblem();
    return {
      writesAfterRecovery,
      podsRead: read,
      podsUnread: unread,
      ...(clientProblem !== undefined && { clientProblem }),
      ...(isFull && { stoppedAfter: operationsMax }),
      ...(writesAfterRecovery === 0 && { writeProblem }),
      ...((unread.length > 0 || read === 0) && { readProblem: this.#lastProblem }),
    };
  }

  close(): void {
    this.#isClosed = this.#isStopped = true;
    for (const client of this.#clients.values()) client.close();
  }

  /** It ignores a pod that is gone, because that may have existed only during an outage. */
  #findClientProblem(): string | undefined {
    const writes = Map.groupBy(this.history.filter(isWrite), ({ pod }) => pod);
    const failed = this.#clients
      .values()
      .map(({ name }) => writes.get(name))
      .find((own) => own?.some(isAcknowledged) === false)
      ?.at(-1);
    return failed && `\`${writeKeys[this.entry.kind]}\` in ${failed.pod} ${failed.error}`;
  }

  async #openAll(): Promise<boolean> {
    const shells = this.#refreshClients().flatMap((client) =>
      (['write', 'read'] as const).map(async (type) => {
        const problem = await client.open(type);
        if (problem !== undefined) this.#noteProblem(client, type, problem);
        return problem === undefined;
      }),
    );
    return (await Promise.all(shells)).every(Boolean) && this.#absentPods().length === 0;
  }

  /** Returns the number of acknowledged writes. A client may reach only a replica, so one is enough. */
  async #writeFinally(withinMillis: number): Promise<number> {
    const { now, sleep } = this.#options;
    for (const deadline = now() + withinMillis; ; await sleep(retryMillis)) {
      const attempts = await Promise.all(this.#refreshClients().map((one) => this.#perform(one, 'write')));
      const acknowledged = attempts.filter(({ result }) => result.ok).length;
      if (acknowledged > 0 || this.#isClosed || now() >= deadline) return acknowledged;
    }
  }

  /** Reads in one pod after another until the result is conclusive. Returns the number of pods read, and the others. */
  async #readFinally(
    withinMillis: number,
  ): Promise<{ readonly read: number; readonly unread: readonly string[] }> {
    const { entry, now, sleep, wasSent, alone } = this.#options;
    const stoppedMillis = now();
    const rounds = new FinalRounds();
    const everRead = new Set<string>();
    for (let turn = 0; ; turn++) {
      const clients = this.#refreshClients();
      const reads: SetRead[] = [];
      for (const client of clients) {
        const read = await alone(() => this.#read(client, true));
        if (read === undefined) continue;
        reads.push(read);
        everRead.add(client.name);
      }
      const isSet = entry.kind === 'set';
      if (isSet)
        rounds.add(
          reads.map((read) => compareSet(this.history, read, stoppedMillis, wasSent)),
          now(),
        );
      const pods = [...clients.map(({ name }) => name), ...this.#absentPods()];
      const unread = pods.filter((pod) => !(isSet ? rounds.pods : everRead).has(pod));
      const isConclusive = isSet ? rounds.isConclusive(now(), pods) : pods.length > 0 && unread.length === 0;
      const isOver =
        now() >= stoppedMillis + withinMillis && rounds.suffices(now(), reads.length === pods.length);
      if (isConclusive || isOver || this.#isClosed) {
        if (!this.#isClosed) this.#comparison = rounds.result;
        return { read: pods.length - unread.length, unread };
      }
      // A read that has this write and lacks earlier ones does not merely lag. And a read may fail only because the
      // application is empty.
      if (!rounds.isClean && clients.length > 0)
        await this.#perform(clients[turn % clients.length]!, 'write');
      await sleep(retryMillis);
    }
  }

  /** `isLate` is set if the pod has appeared since time 0, and so perhaps after an outage. */
  async #repeat(client: PodClient, type: 'write' | 'read', isLate: boolean): Promise<void> {
    const { entry, now, sleep } = this.#options;
    const isActive = (): boolean => !this.#isStopped && !client.isClosed;
    for (let hasWritten = !isLate; isActive() && this.history.length < operationsMax;) {
      if (entry.kind === 'register' && type === 'write' && !hasWritten)
        await this.#awaitRead(client, isActive);
      const startMillis = now();
      const write = type === 'write' ? await this.#perform(client, type) : undefined;
      const isSent = (write ? write.operation : await this.#read(client, false)) !== undefined;
      hasWritten = write?.result.ok === true;
      const nextMillis = startMillis + Math.max(entry.everyMillis, isSent ? 0 : retryMillis);
      for (let left; isActive() && (left = nextMillis - now()) > 0;) await sleep(Math.min(retryMillis, left));
    }
  }

  /** Waits for a client's next successful read, so that its write does not hide a value that an outage has lost. */
  async #awaitRead(client: PodClient, isActive: () => boolean): Promise<void> {
    const { entry, now, sleep } = this.#options;
    const [before, deadline] = [this.#lastReads.get(client), now() + entry.timeoutMillis];
    while (this.#lastReads.get(client) === before && isActive() && now() < deadline)
      await sleep(awaitReadMillis);
  }

  async #readFirst(client: PodClient): Promise<boolean> {
    const { entry, wasSent } = this.#options;
    const { result } = await this.#attempt(client, 'read', slowCommandMillis);
    if (!result.ok) return false;
    const lines = this.#linesOf(result.value);
    const own = new Set(this.history.map(({ value }) => value));
    const values = lines.filter(wasSent);
    this.#ignored = new Set(lines.filter((line) => !wasSent(line)));
    // Another entry may have overwritten a register.
    const isValid = entry.kind === 'set' ? values.some((one) => own.has(one)) : values.length === 1;
    const printed = lines.length === 0 ? 'nothing' : `\`${lines.join(' | ').slice(0, outputShownMax)}\``;
    const expected = entry.kind === 'set' ? 'each value on a line of its own' : 'only the latest value';
    this.#lastProblem = isValid
      ? ''
      : `\`read\` in ${client.name} printed ${printed} after the write of ${this.history.at(-1)?.value}; it must print ${expected}, and \`${writeKeys[entry.kind]}\` must store "$VALUE" or fail`;
    return isValid;
  }

  async #read(client: PodClient, isFinal: boolean): Promise<SetRead | undefined> {
    const { operation, result } = await this.#attempt(client, 'read', isFinal ? finalReadMillis : 0);
    if (operation === undefined) return undefined;
    if (!result.ok) return void this.history.push(operation);
    const lines = this.#linesOf(result.value).filter((line) => !this.#ignored.has(line));
    const found =
      this.#options.entry.kind === 'set'
        ? { count: lines.length }
        : lines.length > 0 && { value: lines.join(' ') };
    this.history.push({ ...operation, ...found });
    this.#lastReads.set(client, operation);
    return { pod: client.name, invokedMillis: operation.invokedMillis, lines };
  }

  #linesOf(output: string): readonly string[] {
    const { wasSent, redact } = this.#options;
    return linesOf(output).map((line) => (wasSent(line) ? line : redact(line)));
  }

  async #perform(client: PodClient, type: 'setup' | 'write'): Promise<Attempt> {
    const attempt = await this.#attempt(client, type, type === 'setup' ? slowCommandMillis : 0);
    if (attempt.operation !== undefined) this.history.push(attempt.operation);
    return attempt;
  }

  async #attempt(client: PodClient, type: DataOperation['type'], millisMin: number): Promise<Attempt> {
    const { timeoutMillis } = this.#options.entry;
    const attempt = await client.perform(type, Math.max(timeoutMillis, millisMin));
    const { result } = attempt;
    if (result.ok) return attempt;
    this.#noteProblem(client, type, result.error);
    return attempt;
  }

  #noteProblem({ name }: PodClient, type: DataOperation['type'], error: string): void {
    const key = type === 'write' ? writeKeys[this.#options.entry.kind] : type;
    this.#lastProblem = `\`${key}\` in ${name} ${error}`;
    this.#isHopeless = notFound.test(error) || error.endsWith(noPipefailText);
  }

  /** Returns the names of the pods that are selected, but have no client. */
  #absentPods(): readonly string[] {
    const { container: _, ...selector } = this.#options.entry.place;
    const absent = this.#options
      .listPods()
      .filter(
        (pod) => selectsPod(selector, pod) && !isPodTerminal(pod) && !this.#clients.has(pod.metadata.uid),
      )
      .map(keyOf);
    if (absent.length > 0)
      this.#lastProblem =
        this.#clients.size < clientsMax
          ? `${absent[0]} is not running`
          : `it selects more than ${clientsMax} pods; select fewer`;
    return absent;
  }

  #refreshClients(): readonly PodClient[] {
    if (this.#isClosed) return [];
    const { container: _, ...selector } = this.#options.entry.place;
    const running = this.#options.listPods().filter(({ status }) => status?.phase === 'Running');
    for (const [uid, client] of this.#clients) {
      if (running.some(({ metadata }) => metadata.uid === uid)) continue;
      client.close();
      this.#clients.delete(uid);
    }
    for (const pod of running.filter((one) => selectsPod(selector, one))) {
      if (this.#clients.has(pod.metadata.uid) || this.#clients.size >= clientsMax) continue;
      this.#clients.set(pod.metadata.uid, new PodClient(pod, this.#options));
      this.pods.set(pod.metadata.uid, keyOf(pod));
    }
    if (this.#clients.size === 0) this.#lastProblem = `no running pod matches ${roleText(selector)}`;
    return [...this.#clients.values()];
  }
}

/** Rounds outward to microseconds, so that commands that overlapped still do. */
function shifted<T extends DataOperation>(operation: T, originMillis: number): T {
  return {
    ...operation,
    invokedMillis: Math.floor((operation.invokedMillis - originMillis) * 1000) / 1000,
    completedMillis: Math.ceil((operation.completedMillis - originMillis) * 1000) / 1000,
  };
}
