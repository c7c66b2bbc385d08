import { textOf } from '../../../src/api/formats/json.ts';
import type { UnscriptedCall } from '../../cluster/guests/unscripted-calls.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { namespaceOf } from '../../manifests/manifest.ts';
import type { TestCluster } from './executor.ts';
import { isEarlyDeletion, onlyDelaysEvents, type Fault } from './plan.ts';
import type { Checkpoint } from './state/checkpoint.ts';
import { compareCheckpoint } from './state/compare.ts';
import { expectedAt } from './state/reference.ts';
import { sortSymptoms, type Symptom } from './state/symptom.ts';
import { ControllerMonitor } from './controller-monitor.ts';
import { FaultInjector } from './fault-injector.ts';
import { conditionOf, ObjectTracker } from './object-tracker.ts';
import { periodicRules } from './periodic-work.ts';
import { appliedBy, performChange, type PreparedChange } from './prepare-test.ts';
import { isSeriousDenial, type ObjectEvent, type RunRecord, type RunRequest } from './run-record.ts';
import { ScheduleWatch } from './schedule-watch.ts';

const pollMillis = 100;
/** How much longer than in the fault-free run nothing must happen before a run with the right state proceeds. */
const marginMillis = 1000;
const startMillisMax = 60_000;
const staleMillisMax = 30_000;
/** The controller is taken to crash in a loop after this many exits at its start. */
const startExitsMax = 3;
/** The same during one change, not counting the exits while a fault lasts. */
const changeExitsMax = 5;
/** A hot loop is cut short, because it would take too long to simulate until the deadline. */
const hotLoop = { requests: 1000, millis: 50_000, eventsPerChange: 5000 };
/** A controller that sends no request for this long is waiting for a timer, so it is not in a hot loop. */
const idleMillis = 500;
/** The wait for built-in components in one change. It outlasts their expectations, which expire after 5 minutes. */
const clusterWait = { pollMillis: 2000, millisMax: 330_000 };

/** Makes the plan's changes under its faults, and records what happens. */
export function runPlan(
  changes: readonly PreparedChange[],
  request: RunRequest,
  cluster: TestCluster,
): Promise<RunRecord> {
  return new PlanRun(changes, request, cluster).run();
}

/** Returns everything that is wrong with a run, most important first. */
export function symptomsOf(
  record: RunRecord,
  { reference }: Pick<RunRequest, 'reference'>,
): readonly Symptom[] {
  const { checkpoints } = record;
  const differences = checkpoints
    .map((_, i) => (reference === undefined ? [] : compareCheckpoint(checkpoints.slice(0, i + 1), reference)))
    .find((symptoms) => symptoms.length > 0);
  return sortSymptoms([...record.symptoms, ...(differences ?? [])]);
}

class PlanRun {
  readonly #changes: readonly PreparedChange[];
  readonly #request: RunRequest;
  readonly #cluster: TestCluster;
  readonly #objects: ObjectTracker;
  readonly #controller: ControllerMonitor;
  readonly #faults: FaultInjector;
  readonly #checkpoints: Checkpoint[] = [];
  readonly #unschedulable = new Set<string>();
  readonly #notices = new Set<string>();
  /** By their notice. */
  readonly #unscripted = new Map<string, UnscriptedCall>();
  #brokenSchedules: readonly Symptom[] = [];
  /** The changes since the latest checkpoint. */
  #unchecked: number[] = [];
  /** When the controller last made a call that is not simulated. */
  #refusedAtMillis = -Infinity;
  #unsettled: string | undefined;
  readonly #reconcileErrors: RunRecord['reconcileErrors'][number][] = [];
  #failedChange: number | undefined;
  #clusterWaitMillis = 0;
  #violation: RunRecord['violation'];
  #periodic: readonly string[] | undefined;

  constructor(changes: readonly PreparedChange[], request: RunRequest, cluster: TestCluster) {
    this.#changes = changes;
    this.#request = request;
    this.#cluster = cluster;
    this.#objects = new ObjectTracker(cluster.clock, request.ignore, request.scheduled);
    this.#controller = new ControllerMonitor(cluster);
    this.#faults = new FaultInjector(request.plan.faults, cluster, this.#objects, this.#controller);
  }

  async run(): Promise<RunRecord> {
    const [objects, controller, faults] = [this.#objects, this.#controller, this.#faults];
    this.#cluster.attach({
      objectChanged: (object, isRemoval, revision) => {
        const tracked = objects.add(object, isRemoval, revision);
        if (tracked?.event.verb === 'create' && this.#isApplied(tracked.event))
          tracked.event.isApplied = true;
        if (tracked !== undefined) faults.objectChanged(tracked);
      },
      intercept: (request, send) => faults.intercept(request, send),
      logged: (line) => controller.logged(line),
      panicked: (message) => controller.panicked(message),
      failedCall: (text) => this.#notices.add(text),
      noticed: (text, call) => {
        if (call !== undefined) this.#unscripted.set(text, call);
        this.#notices.add(text);
        this.#refusedAtMillis = this.#now;
      },
      exited: (code) => controller.exited(code),
    });
    let error: string | undefined;
    try {
      await this.#start();
      await this.#makeChanges();
    } catch (failure) {
      if (!(failure instanceof ScenarioError)) throw failure;
      error = failure.message;
    }
    const unsettled: readonly Symptom[] =
      this.#unsettled === undefined
        ? []
        : [{ type: 'never-settles', message: `the controller never settles: ${this.#unsettled}` }];
    return {
      events: [...objects.events],
      checkpoints: this.#checkpoints,
      symptoms: [...controller.panics, ...unsettled, ...this.#brokenSchedules],
      change: objects.change,
      ...(error !== undefined && { error }),
      ineffective: this.#request.plan.faults.flatMap((fault, i) => (faults.effective.has(fault) ? [] : i)),
      harmless: this.#request.plan.faults.flatMap((fault, i) =>
        faults.injected.has(fault) && !faults.effective.has(fault) ? i : [],
      ),
      unscripted: [...this.#unscripted.values()],
      watched: [...faults.informers.watched].flatMap((resource) => objects.kindOf(resource) ?? []),
      denials: [...controller.denials],
      exits: [...controller.exits],
      failedChange: this.#failedChange,
      unschedulable: [...this.#unschedulable],
      violation: this.#violation,
      reconcileErrors: this.#reconcileErrors,
      periodic: this.#periodic,
      missedFile: this.#cluster.missedFile?.(),
      notices: [...this.#notices],
      log: [...controller.log],
    };
  }

  get #now(): number {
    return this.#cluster.clock.monotonicMillis();
  }

  /** Whether the controller was blocked at the latest checkpoint, in this run or in the reference. */
  get #wasBlocked(): boolean {
    const last = this.#checkpoints.at(-1);
    return (
      last !== undefined &&
      (last.isBlocked ?? expectedAt(this.#request.reference, last.change)?.isBlocked ?? false)
    );
  }

  async #start(): Promise<void> {
    const { clock } = this.#cluster;
    const { nodes, plan } = this.#request;
    const deadline = this.#now + startMillisMax;
    const hasNodes = (): boolean =>
      this.#objects.list('Node').filter((node) => conditionOf(node, 'Ready')['status'] === 'True').length >=
      nodes;
    while (!this.#controller.isWorking || !hasNodes()) {
      if (this.#controller.exits.length >= startExitsMax)
        throw new ScenarioError(
          `the controller exits with code ${this.#controller.exits.at(-1)} at its start`,
        );
      if (this.#now > deadline) {
        const pods = this.#objects
          .list('Pod')
          .filter((pod) => conditionOf(pod, 'Ready')['status'] !== 'True');
        const waiting = pods.map(({ metadata }) => `; Pod ${metadata.name} is not ready`).join('');
        throw new ScenarioError(`the controller read no objects within ${startMillisMax / 1000} s${waiting}`);
      }
      await clock.sleep(pollMillis);
    }
    // Seeds start in different seconds, so that whatever is computed from the time differs between them.
    await clock.sleep(1000 + 1100 * (plan.seed % 2));
    const notice = await this.#cluster.connectWebhooks();
    if (notice !== undefined) this.#notices.add(notice);
    this.#controller.endStart();
    this.#objects.markCheckpoint();
  }

  async #makeChanges(): Promise<void> {
    const { changes, faults } = this.#request.plan;
    for (const [i, number] of changes.entries()) {
      this.#objects.change = number;
      this.#unchecked.push(number);
      const watch = new ScheduleWatch(this.#request, this.#objects, this.#now);
      const made = this.#faults.beginChange();
      await performChange(this.#changes[number - 1]!, number, this.#cluster).catch((error: unknown) => {
        throw error instanceof ScenarioError
          ? new ScenarioError(`change ${number} failed: ${error.message.replace(`change ${number}: `, '')}`)
          : error;
      });
      await this.#cluster.sync();
      made();
      const next = this.#changes[(changes[i + 1] ?? 0) - 1];
      if (!(await this.#settle(next, watch))) return;
      for (const fault of faults) {
        if (fault.fault !== 'stale' || fault.restart !== number) continue;
        await this.#restartStale(fault);
        watch.disturbances.push(this.#now);
        if (!(await this.#settle(next, watch))) return;
      }
    }
  }

  /** Waits until the cluster has settled or a fault needs the `next` change. Returns whether the run goes on. */
  async #settle(next: PreparedChange | undefined, watch: ScheduleWatch): Promise<boolean> {
    const [objects, controller, faults] = [this.#objects, this.#controller, this.#faults];
    const { settleMillis, differenceMillis = settleMillis, waitMillis, plan, reference } = this.#request;
    const enoughMillis = this.#quietMillisOf(this.#unchecked.length > 0 ? this.#unchecked : [objects.change]);
    const eventsBefore = objects.events.length;
    let startedAt = this.#now;
    let [quietSince, requestsBefore, pauseMillis] = [startedAt, controller.requests, 0];
    let [isOvertaking, comparedAt, exitsBefore] = [false, -1, controller.exits.length];
    for (;;) {
      if (faults.wantsNextChange) {
        isOvertaking = next !== undefined;
        if (isOvertaking && this.#canMake(next!)) return true;
        faults.stopWaiting();
      }
      if (isOvertaking && this.#canMake(next!)) return true;
      await this.#cluster.clock.sleep(pollMillis);
      const now = this.#now;
      if (faults.isHiding && now - objects.changedAtMillis >= Math.min(enoughMillis, settleMillis))
        faults.endHiding();
      const isDisturbed = faults.isActive || faults.isHiding || !controller.isWorking;
      if (isDisturbed) watch.disturbances.push(now);
      startedAt = Math.max(startedAt, ...faults.injected.values());
      if (isDisturbed || objects.activeAtMillis > quietSince) {
        pauseMillis = Math.max(pauseMillis, objects.activeAtMillis - quietSince);
        [quietSince, requestsBefore] = [isDisturbed ? now : objects.activeAtMillis, controller.requests];
      }
      const quietMillis = now - quietSince;
      if (now - controller.answeredAtMillis >= idleMillis) requestsBefore = controller.requests;
      const requests = controller.requests - requestsBefore;
      if (faults.isActive) exitsBefore = controller.exits.length;
      if (controller.exits.length - exitsBefore >= changeExitsMax)
        this.#unsettled = `it keeps exiting with code ${controller.exits.at(-1)}`;
      else if (requests >= hotLoop.requests && quietMillis < hotLoop.millis)
        this.#unsettled = `it sent over ${hotLoop.requests} requests in ${Math.ceil(quietMillis / 1000)} s without changing anything that matters`;
      else if (
        quietSince - startedAt > waitMillis ||
        objects.events.length - eventsBefore > hotLoop.eventsPerChange
      ) {
        this.#unsettled = this.#describeActivity(now - startedAt);
        // The first third is left out, because it has the reaction to the change.
        const since = startedAt + (now - startedAt) / 3;
        this.#periodic = periodicRules(objects.activity.filter(({ atMillis }) => atMillis >= since));
      }
      if (this.#unsettled !== undefined) return false;
      const isFinal = quietMillis >= (plan.faults.length === 0 ? settleMillis : differenceMillis);
      if (!isFinal && (quietMillis < enoughMillis || comparedAt === objects.changedAtMillis)) continue;
      const isUnhurried =
        reference === undefined || plan.faults.some((one) => one.unhurried && !faults.injected.has(one));
      if (isUnhurried && quietMillis < settleMillis) continue;
      const schedules = isUnhurried ? watch.learn(now) : [];
      const broken = watch.compare(faults.injected, now);
      if (schedules === undefined || broken === undefined) continue;
      comparedAt = objects.changedAtMillis;
      const errors = isFinal ? controller.errors.persistent(quietSince, now) : [];
      // The backoff from an earlier change can leave too few errors to count as persistent.
      const isBlocked =
        errors.length > 0
          ? this.#refusedAtMillis >= quietSince
          : this.#refusedAtMillis >= startedAt && this.#wasBlocked;
      const isDeletedEarly = [...faults.effective].some(isEarlyDeletion);
      const checkpoint = {
        ...objects.describe(this.#unchecked, pauseMillis),
        ...(isBlocked && { isBlocked }),
        ...(isDeletedEarly && { isDeletedEarly }),
        ...(plan.faults.every(onlyDelaysEvents) && { turnover: objects.describeTurnover() }),
        ...(schedules.length > 0 && { schedules }),
      };
      const differences = reference && compareCheckpoint([...this.#checkpoints, checkpoint], reference);
      const isExpected = differences?.length === 0;
      if (!isExpected && !isFinal) continue;
      if (!isExpected && (await this.#awaitCluster(differences ?? []))) {
        if (this.#violation !== undefined) return false;
        startedAt += this.#now - now;
        continue;
      }
      for (const message of errors) this.#reconcileErrors.push({ change: objects.change, message });
      this.#record(checkpoint);
      // A refused call can keep work from being done, but cannot duplicate it.
      const isNewlyBlocked = isBlocked && expectedAt(reference, objects.change)?.isBlocked !== true;
      this.#brokenSchedules = broken.filter(({ type }) => !isNewlyBlocked || type === 'leaked');
      return (isExpected && this.#brokenSchedules.length === 0) || plan.faults.length === 0;
    }
  }

  /**
   * Waits for the work that the cluster's own components have left undone, so that the controller is not blamed for
   * it. Returns whether there was any. If it remains, that is a violation.
   */
  async #awaitCluster(differences: readonly Symptom[]): Promise<boolean> {
    for (let hasWaited = false; ; hasWaited = true) {
      const message = this.#objects.findOrphan() ?? this.#cluster.findStalledWork?.(differences);
      if (message === undefined) return hasWaited;
      if (this.#clusterWaitMillis >= clusterWait.millisMax) {
        this.#violation = { checker: 'cluster-converges', message };
        return true;
      }
      this.#clusterWaitMillis += clusterWait.pollMillis;
      await this.#cluster.clock.sleep(clusterWait.pollMillis);
    }
  }

  /** Returns how long nothing must happen before the state may be compared with the reference. */
  #quietMillisOf(changes: readonly number[]): number {
    const pauses = changes.map(
      (change) => expectedAt(this.#request.reference, change)?.pauseMillis ?? Infinity,
    );
    return Math.max(...pauses) + marginMillis;
  }

  #isApplied({ change, kind, name }: ObjectEvent): boolean {
    return appliedBy(this.#changes[change - 1] ?? []).some(
      ({ object }) => object.kind === kind && object.metadata.name === name,
    );
  }

  /** A user cannot create an object again while it is terminating. */
  #canMake(change: PreparedChange): boolean {
    return appliedBy(change).every((manifest) => {
      const { object } = manifest;
      const current = this.#objects.find(object, namespaceOf(manifest), object.metadata.name ?? '');
      return current?.metadata.deletionTimestamp === undefined;
    });
  }

  #record(checkpoint: Checkpoint): void {
    this.#checkpoints.push(checkpoint);
    const { exits, denials } = this.#controller;
    if (exits.length > 0 || [...denials].some(isSeriousDenial)) this.#failedChange ??= checkpoint.change;
    this.#unchecked = [];
    this.#clusterWaitMillis = 0;
    this.#controller.errors.clear();
    this.#objects.markCheckpoint();
    for (const pod of this.#objects.list('Pod')) {
      const { reason, message } = conditionOf(pod, 'PodScheduled');
      if (reason === 'Unschedulable') this.#unschedulable.add(`Pod ${pod.metadata.name}: ${textOf(message)}`);
    }
  }

  #describeActivity(millis: number): string {
    const seconds = Math.round(millis / 1000);
    if (!this.#controller.isWorking) return `it has not resumed its work after ${seconds} s`;
    const recent = this.#objects.events.slice(-20);
    const writes = recent.filter(({ isByController }) => isByController);
    const last = writes.findLast(({ field }) => field !== undefined) ?? writes.at(-1) ?? recent.at(-1);
    const text = `${last?.kind} ${last?.name} still changes after ${seconds} s`;
    if (last?.field === undefined) return text;
    return `${last.field} of ${text}; if that is intended, add --ignore '${last.kind}:${last.field}'`;
  }

  async #restartStale(fault: Fault & { readonly fault: 'stale' }): Promise<void> {
    const objects = this.#objects;
    const point = fault.before ?? fault.event;
    const event = objects.events.find(
      (one) => one.change === fault.change && one.point === (point ?? one.point),
    );
    if (event === undefined) return;
    this.#faults.markInjected(fault, false);
    const thaw = this.#faults.informers.freeze(
      event.revision - (fault.before === undefined ? 0 : 1),
      (resource) => fault.only === undefined || objects.kindOf(resource) === fault.only,
    );
    this.#faults.killController();
    await this.#controller.releaseLease();
    const quietMillis = this.#quietMillisOf([fault.change, fault.restart]);
    const deadline = this.#now + staleMillisMax;
    for (let since = this.#now; this.#now - since < quietMillis && this.#now < deadline;) {
      await this.#cluster.clock.sleep(pollMillis);
      since = this.#controller.isWorking ? Math.max(since, objects.activeAtMillis) : this.#now;
    }
    if (thaw()) this.#faults.effective.add(fault);
  }
}
