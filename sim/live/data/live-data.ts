/**
 * Runs the workloads `set` and `register` as a part of a real run, and turns their histories into its verdict.
 *
 * Invariant: the final reads begin only when all faults are cleared, and the application has been settled for the entry's
 * `recovery`. If it does not settle in time, the entry does not pass.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { DisjointSets } from '../../../src/base/disjoint-sets.ts';
import { pods } from '../../../src/client/resources.ts';
import { firstValue, type DataOperation } from '../../checks/data/data-history.ts';
import { dataReportOf, registerViolations, setViolations } from '../../checks/data/data-report.ts';
import { countTimeline, dataVerdictOf, type DataCounts } from '../../checks/data/data-verdict.ts';
import { checkRegister } from '../../checks/data/register-checker.ts';
import { endFaults } from '../../scenario/actions/fault.ts';
import { itemEffect } from '../../scenario/effects.ts';
import { dataEntriesOf, type DataEntry } from '../../scenario/workloads/data-workloads.ts';
import type { CreateParts, LiveAccess, LivePart, PartResult } from '../live-access.ts';
import { faultsOf } from '../faults/injected-faults.ts';
import { healAllHosts } from '../real-liveness.ts';
import { CommandShell } from './command-shell.ts';
import { commandAccessOf } from './container-exec.ts';
import { DataWorkload } from './data-workload.ts';
import { Recovery } from './recovery.ts';

const historyFile = 'data-history.jsonl';
const pollMillis = 100;

export const dataParts: CreateParts = (access) => {
  const entries = dataEntriesOf(access.scenario.workload);
  return entries.length === 0 ? [] : [new LiveData(access, entries)];
};

/** The workloads use `performance.now()`, because the run's clock stands still while they prepare. */
const now = (): number => performance.now();

class LiveData implements LivePart {
  readonly #access: LiveAccess;
  readonly #workloads: readonly DataWorkload[];
  /** The workload that sent each value. */
  readonly #senders = new Map<string, DataWorkload>();
  #running: readonly Promise<void>[] = [];
  /** The value of `now` at which the timeline started. */
  #originMillis: number | undefined;
  readonly #recovery: Recovery;
  /** Why the commands of a workload did not work before the timeline. */
  readonly #unprepared = new Map<DataWorkload, string>();
  readonly #observed = new Map<DataWorkload, DataCounts>();
  /** Resolves when the final reads so far have ended. */
  #reads: Promise<unknown> = Promise.resolve();
  #watcher: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(access: LiveAccess, entries: readonly DataEntry[]) {
    this.#access = access;
    this.#recovery = new Recovery(access.bus.state, access.scenario.settleMillis);
    const commands = commandAccessOf(access);
    this.#workloads = entries.map((entry) => {
      const workload: DataWorkload = new DataWorkload({
        entry,
        now,
        sleep,
        redact: commands.redact,
        listPods: () => access.bus.state.list(pods),
        openShell: (pod, container, script) => new CommandShell(commands.exec, pod, container, script),
        wasSent: (value) => this.#senders.has(value),
        alone: (read) => (this.#reads = this.#reads.then(read)) as ReturnType<typeof read>,
        nextValue: () => {
          const value = String(firstValue + this.#senders.size);
          this.#senders.set(value, workload);
          return value;
        },
      });
      return workload;
    });
  }

  async prepare(): Promise<boolean> {
    const { withinMillis } = this.#access.scenario.expect;
    await Promise.all(
      this.#workloads.map(async (workload) => {
        const problem = await workload.prepare(withinMillis);
        if (problem !== undefined) this.#unprepared.set(workload, problem);
      }),
    );
    return this.#unprepared.size === 0;
  }

  async run(): Promise<void> {
    this.#originMillis = now() - this.#access.cluster.now;
    this.#watch();
    this.#watcher = setInterval(() => this.#watch(), pollMillis);
    this.#running = this.#workloads.map((one) => one.run());
    await Promise.all(this.#running);
  }

  async conclude(): Promise<void> {
    const { cluster, scenario } = this.#access;
    this.#watch();
    endFaults(this.#access.faults(), 'all');
    healAllHosts(cluster);
    await faultsOf(this.#access).apply();
    await Promise.all([...cluster.members, ...cluster.agents].map(({ settled }) => settled));
    const stepEnds = this.#access.steps().map(({ endMillis = cluster.now }) => endMillis);
    this.#recovery.faultsCleared(cluster.now, Math.max(...stepEnds));
    await Promise.all(
      this.#workloads.map(async (workload, i) => {
        let outcome;
        while (!(outcome = this.#recovery.outcome(workload.entry.recoveryMillis))) {
          if (this.#isClosed) return;
          await sleep(pollMillis);
        }
        workload.stop();
        await this.#running[i];
        const history = workload.historySince(this.#originMillis!);
        const endMillis = Math.max(outcome.recoveryMillis ?? cluster.now, scenario.durationMillis);
        const final = await workload.conclude(scenario.expect.withinMillis);
        if (final !== undefined)
          this.#observed.set(workload, { ...countTimeline(history, endMillis), ...outcome, ...final });
      }),
    );
  }

  close(): PartResult {
    this.#isClosed = true;
    clearInterval(this.#watcher);
    for (const workload of this.#workloads) workload.close();
    const originMillis = this.#originMillis ?? now();
    const histories = new Map(this.#workloads.map((one) => [one, one.historySince(originMillis)]));
    const all = [...histories.values()].flat().toSorted((a, b) => a.invokedMillis - b.invokedMillis);
    const file = join(this.#access.directory, historyFile);
    writeFileSync(file, all.map((one) => `${JSON.stringify(one)}\n`).join(''));
    const results = this.#workloads.map((one) => this.#check(one, histories, originMillis));
    return {
      violations: results.flatMap(({ violations }) => violations),
      effects: results.map(({ effect }) => effect),
      clients: [...histories].flatMap(([{ entry, pods: clients }, history]) =>
        [...clients].map(([podUid, name]) => ({
          workload: entry.name,
          name,
          podUid,
          commands: history.filter(({ pod }) => pod === name),
        })),
      ),
      calls: all
        .filter(({ invokedMillis }) => invokedMillis >= 0)
        .map(({ workload, pod, type, value = '', error, invokedMillis, completedMillis }) => ({
          client: pod.slice(pod.indexOf('/') + 1),
          called: invokedMillis,
          returned: error === undefined ? completedMillis : -1,
          operation: `${type} ${value}`.trim(),
          key: workload,
          outcome: error ?? 'done',
          revision: 0,
        })),
      report: { data: results.map(({ report }) => report) },
    };
  }

  #watch(): void {
    const isFaulty = this.#access.faults().some((fault) => fault.isActive());
    this.#recovery.observe(this.#access.cluster.now, isFaulty);
  }

  #check(
    workload: DataWorkload,
    histories: ReadonlyMap<DataWorkload, readonly DataOperation[]>,
    originMillis: number,
  ) {
    const { kind, index, name } = workload.entry;
    const steps = this.#access.steps().map(({ step, atMillis }) => ({
      action: step.action.name,
      line: step.line,
      atMillis: Math.round(atMillis),
    }));
    const set = workload.comparisonSince(originMillis);
    const register =
      kind === 'register' && this.#originMillis !== undefined
        ? checkRegister(this.#sharing(workload).flatMap((one) => histories.get(one)!))
        : undefined;
    const observed = this.#observed.get(workload);
    const report = dataReportOf(name, histories.get(workload)!, steps, { set, register, observed });
    const problem = this.#unprepared.get(workload);
    const early =
      problem === undefined
        ? 'the run ended before its final read'
        : `its commands did not work before the timeline: ${problem}`;
    const verdict = observed === undefined ? { gap: early } : dataVerdictOf(kind, observed);
    const atMillis = this.#access.cluster.now;
    const violations = [
      ...(verdict.failure === undefined ? [] : [{ checker: name, atMillis, message: verdict.failure }]),
      ...(set === undefined ? [] : setViolations(report, set)),
      ...(register === undefined ? [] : registerViolations(name, register, steps)),
    ];
    const undecided =
      register?.type === 'undecided' && 'its history is too concurrent to check; use fewer pods';
    const line = this.#access.scenario.lineAt(['workload', kind, index]);
    const effect = violations.length > 0 || (verdict.gap ?? (undecided || true));
    return { report, violations, effect: itemEffect({ kind: 'expectation', name, line }, effect) };
  }

  /** Returns the workloads that use the same register, which shows in their reading each other's values. */
  #sharing(workload: DataWorkload): readonly DataWorkload[] {
    const groups = new DisjointSets<DataWorkload>();
    for (const reader of this.#workloads)
      for (const { value = '' } of reader.history) groups.join(reader, this.#senders.get(value) ?? reader);
    return this.#workloads.filter(
      (one) => one.entry.kind === 'register' && groups.find(one) === groups.find(workload),
    );
  }
}
