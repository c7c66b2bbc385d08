/**
 * Runs one entry of `set` or `register`: the proof that its commands work, the clients, and the final reads.
 *
 * Invariants:
 * - The clients start only after a read has returned a written value. So a wrong command is a gap, and not a loss.
 * - The other lines of that read are headers or older data, and all later reads ignore them.
 * - A client goes on for as long as its pod exists, even if the pod is unready or terminating.
 */

import type { Pod } from '../../../src/api/types/pod.ts';
import { isAcknowledged, linesOf, type DataOperation } from '../../checks/data/data-history.ts';
import { compareSet, FinalRounds, type SetComparison, type SetRead } from '../../checks/data/set-checker.ts';
import { selectsPod } from '../../cluster/admin/pod-selection.ts';
import { roleText } from '../../cluster/roles.ts';
import { writeKeys, type DataEntry } from '../../scenario/workloads/data-workloads.ts';
import { PodClient, type Attempt, type ClientOptions } from './pod-client.ts';

export interface DataWorkloadOptions extends ClientOptions {
  readonly sleep: (millis: number) => Promise<unknown>;
  readonly listPods: () => readonly Pod[];
  readonly wasSent: (value: string) => boolean;
}

const clientsMax = 32;
const operationsMax = 200_000;
const outputShownMax = 200;
const retryMillis = 250;
/** The least timeout of `setup` and of the first and final reads, which may be long. */
const slowCommandMillis = 10_000;
/** The shell's exit code for a program that does not exist, which no retry changes. */
const notFound = /^exited with 127\b/;

export class DataWorkload {
  /** In order of completion. */
  readonly history: DataOperation[] = [];
  /** Why the workload has no verdict, or only a partial one. */
  gap: string | undefined = 'the run ended before its final read';
  /** The final read of a set. */
  #comparison: SetComparison | undefined;
  readonly #options: DataWorkloadOptions;
  /** By the pod's UID. */
  readonly #clients = new Map<string, PodClient>();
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

  /** Runs `setup`, and then writes and reads until a read returns a written value. Reports whether one did in time. */
  async prepare(withinMillis: number): Promise<boolean> {
    const { entry, now, sleep } = this.#options;
    const deadline = now() + withinMillis;
    let needsSetup = entry.setup !== undefined;
    for (let turn = 0; !this.#isClosed && !this.#isHopeless && now() < deadline; turn++) {
      if (turn > 0) await sleep(retryMillis);
      const clients = this.#refreshClients();
      const client = clients[turn % clients.length];
      if (client === undefined) continue;
      if (needsSetup && !(await this.#perform(client, 'setup')).result.ok) continue;
      needsSetup = false;
      if ((await this.#perform(client, 'write')).result.ok && (await this.#readFirst(client))) return true;
    }
    this.gap = `its commands did not work before the timeline: ${this.#lastProblem}`;
    return false;
  }

  /** Runs the clients. Resolves after `stop`, when their last commands have ended. */
  async run(): Promise<void> {
    const { entry, sleep } = this.#options;
    const types = entry.kind === 'set' ? (['write'] as const) : (['write', 'read'] as const);
    const started = new WeakSet<PodClient>();
    const failure = Promise.withResolvers<never>();
    const loops: Promise<void>[] = [];
    while (!this.#isStopped) {
      for (const client of this.#refreshClients().filter((one) => !started.has(one))) {
        started.add(client);
        loops.push(...types.map((type) => this.#repeat(client, type).catch(failure.reject)));
      }
      await Promise.race([sleep(retryMillis), failure.promise]);
    }
    await Promise.race([Promise.all(loops), failure.promise]);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Reads in all pods until the result is conclusive. The clients must have stopped. */
  async readFinally(withinMillis: number, startMillis: number): Promise<void> {
    const { entry, now, sleep, wasSent } = this.#options;
    const isFull = this.history.length >= operationsMax;
    const hasWrites = this.history.some((one) => isAcknowledged(one) && one.invokedMillis >= startMillis);
    const writeProblem = this.#lastProblem || 'the clients had no time to run; increase `duration`';
    const stoppedMillis = now();
    const rounds = new FinalRounds();
    let hasFinalRead = false;
    for (let turn = 0; !this.#isClosed; turn++) {
      const clients = this.#refreshClients();
      const reads = (await Promise.all(clients.map((one) => this.#read(one, true)))).flatMap(
        (one) => one ?? [],
      );
      if (entry.kind === 'set') {
        rounds.add(
          reads.map((read) => compareSet(this.history, read, stoppedMillis, wasSent)),
          now(),
        );
      }
      hasFinalRead = reads.length > 0 || rounds.result !== undefined;
      if (entry.kind === 'set' ? rounds.isConclusive(now()) : hasFinalRead) break;
      if (!rounds.isClean && now() >= stoppedMillis + withinMillis) break;
      // A read that has this write and lacks earlier ones does not merely lag. And a read may fail only because the
      // application is empty.
      if (!rounds.isClean && clients.length > 0)
        await this.#perform(clients[turn % clients.length]!, 'write');
      await sleep(retryMillis);
    }
    if (this.#isClosed) return;
    this.#comparison = rounds.result;
    if (!hasFinalRead) this.gap = `it had no final read: ${this.#lastProblem}`;
    else if (!hasWrites) this.gap = `no write was acknowledged during the timeline: ${writeProblem}`;
    else if (isFull) this.gap = `its clients stopped after ${operationsMax} commands; increase \`every\``;
    else this.gap = undefined;
  }

  close(): void {
    this.#isClosed = this.#isStopped = true;
    for (const client of this.#clients.values()) client.close();
  }

  async #repeat(client: PodClient, type: 'write' | 'read'): Promise<void> {
    const { entry, now, sleep } = this.#options;
    const isActive = (): boolean => !this.#isStopped && !client.isClosed;
    while (isActive() && this.history.length < operationsMax) {
      const startMillis = now();
      const isSent =
        type === 'write'
          ? (await this.#perform(client, type)).operation !== undefined
          : (await this.#read(client, false)) !== undefined;
      const nextMillis = startMillis + Math.max(entry.everyMillis, isSent ? 0 : retryMillis);
      for (let left; isActive() && (left = nextMillis - now()) > 0;) await sleep(Math.min(retryMillis, left));
    }
  }

  async #readFirst(client: PodClient): Promise<boolean> {
    const { entry, wasSent } = this.#options;
    const { result } = await this.#attempt(client, 'read', true);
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
    const { operation, result } = await this.#attempt(client, 'read', isFinal);
    if (operation === undefined) return undefined;
    if (!result.ok) return void this.history.push(operation);
    const lines = this.#linesOf(result.value).filter((line) => !this.#ignored.has(line));
    const found =
      this.#options.entry.kind === 'set'
        ? { count: lines.length }
        : lines.length > 0 && { value: lines.join(' ') };
    this.history.push({ ...operation, ...found });
    return { pod: client.name, invokedMillis: operation.invokedMillis, lines };
  }

  #linesOf(output: string): readonly string[] {
    const { wasSent, redact } = this.#options;
    return linesOf(output).map((line) => (wasSent(line) ? line : redact(line)));
  }

  async #perform(client: PodClient, type: 'setup' | 'write'): Promise<Attempt> {
    const attempt = await this.#attempt(client, type, type === 'setup');
    if (attempt.operation !== undefined) this.history.push(attempt.operation);
    return attempt;
  }

  async #attempt(client: PodClient, type: DataOperation['type'], isSlow: boolean): Promise<Attempt> {
    const { kind, timeoutMillis } = this.#options.entry;
    const attempt = await client.perform(type, Math.max(timeoutMillis, isSlow ? slowCommandMillis : 0));
    const { result } = attempt;
    if (result.ok) return attempt;
    this.#lastProblem = `\`${type === 'write' ? writeKeys[kind] : type}\` in ${client.name} ${result.error}`;
    this.#isHopeless = notFound.test(result.error);
    return attempt;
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
      if (!this.#clients.has(pod.metadata.uid) && this.#clients.size < clientsMax)
        this.#clients.set(pod.metadata.uid, new PodClient(pod, this.#options));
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
