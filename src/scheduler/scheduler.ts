/**
 * scheduler/ selects a node for each pod, as kube-scheduler does. Informers feed the core (core.ts), a state
 * machine made of the cache (state/), the queue (queue.ts) and the scheduling cycles (cycle/), which call a
 * profile's plugins (plugins/registry.ts). This file drives the core and applies its decisions through the
 * API. A queue policy (jobs/) runs in front of the core, and decides which jobs' pods it receives.
 *
 * The core is a pure function of its inputs, including the time. Only this file, driver/ and extenders/
 * perform I/O. `drydock bench` compares policies by replaying workloads through the same core.
 *
 * Invariants:
 *
 * - S1: Pods are decided one at a time, on a snapshot that includes all earlier decisions (assumed pods).
 * - S2: A decision takes effect only through the binding subresource, which rejects a bound pod. Two
 *   schedulers can therefore race without binding a pod twice.
 * - S3: An unplaced pod is never lost. It stays queued until it is bound or deleted. A deleted pod leaves the
 *   queue and the cache, even while its binding is in flight.
 * - S4: A scheduler that has lost its lease sends no more bindings. S2 covers those already in flight.
 * - S5: Every event that frees resources (a pod is deleted or terminates, a node is added or changes, a
 *   binding fails) wakes the pods that wait for them. A node heartbeat wakes none.
 * - S6: At most `requestsOutstandingMax` requests are in flight, plus those of one more decision. At the
 *   limit, decisions pause but time keeps advancing.
 * - S7: An exception in a scheduling or binding cycle returns its pods to the queue with backoff.
 */

import { isNodeSuspect } from '../api/nodes/node-state.ts';
import { must } from '../base/assert.ts';
import { defineLimit } from '../base/limits.ts';
import { equalJson } from '../api/formats/json.ts';
import type { FencingToken } from '../api/meta/fencing-token.ts';
import { ApiError } from '../api/meta/status.ts';
import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import type { ApiClient } from '../client/api-client.ts';
import { EventRecorder } from '../client/event-recorder.ts';
import { createFencedClient } from '../client/fenced-client.ts';
import type { Informer } from '../client/informer.ts';
import {
  LeaderElector,
  type EarlyTakeover,
  type LeaderElectorOptions,
  type LeaderElectionTiming,
} from '../client/leader-elector.ts';
import * as resources from '../client/resources.ts';
import { runTogether } from '../client/run-together.ts';
import { createInformer } from '../client/shared-informer.ts';
import { runContained } from '../platform/containment.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { internalErrorMessage, type Action, type CoreOptions, type UntimedInput } from './core.ts';
import { createCore, type ClusterCore, type SchedulerAction } from './create-core.ts';
import { deschedulersOf, type Descheduler } from './descheduling.ts';
import type { AdmissionOptions } from './jobs/admission/job-admission.ts';
import type { ExtenderConfiguration } from './config/configuration.ts';
import type { ExtenderResults } from './extenders/extender-results.ts';
import { Extenders, needsExtenders } from './extenders/extenders.ts';
import type { Effect, Plugin, PolicySource, Profile } from './framework.ts';
import { createObjectInformers } from './driver/object-informers.ts';
import type { PodView } from './state/pod-view.ts';
import { parseTraffic } from './state/traffic.ts';
import { PodWriter } from './driver/pod-writer.ts';
import { resizeJob } from './driver/resize-job.ts';
import { defaultPolicy } from './policies/registry.ts';
import { recordingVersion, type RecordedLine } from './driver/recording.ts';
import { SchedulerMetrics, type AttemptResult } from './driver/scheduler-metrics.ts';
import { UsagePoller } from './driver/usage-poller.ts';
import { sliceMillis } from '../platform/step-pacer.ts';

export interface SchedulerOptions
  extends
    Partial<Pick<CoreOptions, 'profiles' | 'backoff' | 'onDecision'>>,
    Pick<AdmissionOptions, 'timeScale' | 'preemption' | 'speedModel' | 'pools'> {
  readonly client: ApiClient;
  /** The name under which `policy` serves. Defaults to `default-scheduler`. */
  readonly schedulerName?: string | undefined;
  /** Replaces `profiles`. Each leadership term creates it with fresh state. */
  readonly policy?: PolicySource | undefined;
  /** Identifies this candidate in leader election. */
  readonly identity: string;
  readonly leaderElection?: LeaderElectionTiming;
  readonly takeover?: EarlyTakeover | undefined;
  readonly mayLead?: LeaderElectorOptions['mayLead'];
  /**
   * Defaults to kube-system/kube-scheduler. `none` disables leader election, so this must be the only
   * instance.
   */
  readonly lease?: { readonly namespace: string; readonly name: string } | 'none';
  readonly extenders?: readonly ExtenderConfiguration[];
  /** Omits the writes that only inform users: events, and why a pod is unschedulable. Defaults to false. */
  readonly isQuiet?: boolean;
  /** Creates the core of each leadership term, in place of the usual one. */
  readonly createCore?: (options: AdmissionOptions) => ClusterCore;
  /** Runs during each leadership term in place of this scheduler, which then only takes part in the election. */
  readonly schedule?: ((term: AbortSignal) => Promise<void>) | undefined;
  /** Receives every input and decision of the core in order, for replay with driver/recording.ts. */
  readonly record?: (line: RecordedLine) => void;
}

/** Maximum number of API requests in flight. Further decisions wait. */
const requestsOutstandingMax = defineLimit('scheduler.outstanding-requests', 64, [1, 4]);
/** A PreBind effect that takes longer waits for something, such as a volume, and must not hold up other pods. */
const preBindRequestMillis = 1000;

const defaultProfiles: CoreOptions['profiles'] = new Map([['default-scheduler', defaultPolicy]]);

export class Scheduler {
  readonly #platform: Platform;
  readonly #options: SchedulerOptions;
  readonly #identity: string;

  constructor(platform: Platform, options: SchedulerOptions) {
    this.#platform = platform;
    this.#options = options;
    // A candidate that does not lead exports the metrics too.
    platform.metrics?.group(SchedulerMetrics);
    const incarnation = platform.random.bytes(4).toHex();
    this.#identity = `${options.identity}_${incarnation}`;
  }

  /** Repeatedly campaigns for leadership and schedules while leading, until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const {
      client,
      leaderElection,
      lease = { namespace: 'kube-system', name: 'kube-scheduler' },
    } = this.#options;
    if (lease === 'none') return this.#lead(signal, undefined);
    const { takeover, schedule, extenders = [] } = this.#options;
    // Another program's bindings carry no fencing token.
    const isFenced = schedule === undefined && extenders.every(({ bindVerb = '' }) => bindVerb === '');
    while (!signal.aborted) {
      const elector = new LeaderElector(this.#platform, client, {
        ...lease,
        identity: this.#identity,
        takeover: isFenced ? takeover : undefined,
        mayLead: this.#options.mayLead,
        ...(leaderElection === undefined ? {} : { timing: leaderElection }),
      });
      await elector.run(
        { onStartedLeading: (leading, fencingToken) => this.#lead(leading, fencingToken) },
        signal,
      );
    }
  }

  /**
   * Schedules until `signal` aborts. An exception not tied to one pod may corrupt the core, so it restarts
   * with new caches.
   */
  #lead(signal: AbortSignal, fencingToken: FencingToken | undefined): Promise<void> {
    const schedule = async (): Promise<void> => {
      const term = new AbortController();
      const stop = (): void => term.abort();
      if (signal.aborted) stop();
      signal.addEventListener('abort', stop);
      let profile: Profile | undefined;
      try {
        profile = this.#options.policy?.create();
        const options = {
          ...this.#options,
          ...(profile !== undefined && {
            profiles: new Map([[this.#options.schedulerName ?? 'default-scheduler', profile]]),
          }),
        };
        await new SchedulingTerm(this.#platform, options, term.signal, fencingToken).run();
      } finally {
        signal.removeEventListener('abort', stop);
        stop();
        profile?.dispose?.();
      }
    };
    return runContained(this.#platform, 'scheduler', this.#options.schedule ?? schedule, signal);
  }
}

/** One leadership term. Each term builds new caches, because state from before the term may be stale. */
class SchedulingTerm {
  readonly #platform: Platform;
  readonly #options: SchedulerOptions;
  readonly #profiles: ReadonlyMap<string, Profile>;
  readonly #signal: AbortSignal;
  /** Each running PreBind effect has its own signal, because Node warns about one with more than ten listeners. */
  readonly #preBindAborts = new Set<AbortController>();
  readonly #core: ClusterCore;
  readonly #recorder: EventRecorder;
  /** A fenced client, which sends nothing after the term ends. */
  readonly #client: ApiClient;
  readonly #pods: Informer<Pod>;
  readonly #nodes: Informer<Node>;
  readonly #extenders: Extenders;
  readonly #writer: PodWriter;
  readonly #metrics: SchedulerMetrics | undefined;
  /** The PreBind effects that no longer count as requests. Each has assumed a pod, so the nodes bound their number. */
  readonly #waitingPreBinds = new Set<AbortController>();
  #requestsOutstanding = 0;
  #decidedAtMillis = 0;
  #wake = (): void => {};

  constructor(
    platform: Platform,
    options: SchedulerOptions,
    signal: AbortSignal,
    fencingToken: FencingToken | undefined,
  ) {
    this.#platform = platform;
    this.#options = options;
    this.#signal = signal;
    this.#profiles = options.profiles ?? defaultProfiles;
    this.#extenders = new Extenders(platform, options.extenders ?? []);
    const { record, onDecision, extenders, timeScale, preemption } = options;
    const seed = platform.random.integer(2 ** 32);
    const wallOffsetMillis = platform.clock.wallMillis() - platform.clock.monotonicMillis();
    record?.({
      type: 'begun',
      version: recordingVersion,
      seed,
      admission: { timeScale, preemption, wallOffsetMillis },
    });
    const handleDecision: CoreOptions['onDecision'] = (decision) => {
      try {
        onDecision?.(decision);
      } catch (error) {
        // A failure to write the decision log must not prevent the pod from being scheduled.
        platform.containment.contain('scheduling-cycle', error, { pod: decision.pod });
      }
      record?.({ type: 'chosen', pod: decision.pod, node: decision.node });
    };
    this.#core = (options.createCore ?? createCore)({
      ...options,
      wallOffsetMillis,
      warn: (problem) => platform.logger.warn('queue policy has a warning', { problem }),
      ...((record ?? onDecision) !== undefined && { onDecision: handleDecision }),
      ...(extenders !== undefined && {
        needsExtenders: ({ shape }) => needsExtenders(extenders, shape),
      }),
      profiles: this.#profiles,
      seed,
      contain: (error, pod) => platform.containment.contain('scheduling-cycle', error, { pod }),
    });
    this.#metrics = platform.metrics?.group(SchedulerMetrics);
    this.#metrics?.beginTerm(() => this.#core.pendingCounts(), signal);
    this.#client = createFencedClient(options.client, signal, fencingToken);
    this.#pods = createInformer(this.#client, platform, resources.pods);
    this.#nodes = createInformer(this.#client, platform, resources.nodes);
    this.#recorder = new EventRecorder(platform, this.#client, { component: 'default-scheduler' });
    this.#writer = new PodWriter({
      client: this.#client,
      clock: platform.clock,
      logger: platform.logger,
      recorder: this.#recorder,
      isQuiet: options.isQuiet,
      podLister: this.#pods.lister,
    });
  }

  async run(): Promise<void> {
    const pods = this.#pods;
    const nodes = this.#nodes;
    pods.addHandler({
      added: (pod) => {
        const { problem } = parseTraffic(pod.metadata);
        const { namespace, name } = pod.metadata;
        if (problem) this.#platform.logger.warn('ignoring traffic annotation', { namespace, name, problem });
        this.#handleInput({ type: 'pod', pod });
      },
      updated: (_, pod) => this.#handleInput({ type: 'pod', pod }),
      deleted: (pod) => {
        this.#metrics?.forget(pod.metadata.uid);
        this.#handleInput({ type: 'pod-gone', pod });
      },
    });
    nodes.addHandler({
      added: (node) => this.#handleInput({ type: 'node', node }),
      updated: (before, node) => {
        if (affectsScheduling(before, node)) this.#handleInput({ type: 'node', node });
      },
      deleted: ({ metadata: { name } }) => this.#handleInput({ type: 'node-gone', name }),
    });
    const uses = [...this.#profiles.values()].flatMap(({ plugins }) =>
      plugins.flatMap(({ plugin }) => plugin.uses ?? []),
    );
    const objects = createObjectInformers(this.#client, this.#platform, new Set(uses), (input) =>
      this.#handleInput(input),
    );
    const informers = [nodes, ...objects, pods];
    const schedule = async (signal: AbortSignal): Promise<void> => {
      for (const informer of informers) if (!(await informer.waitForSync(signal))) return;
      if ([...this.#profiles.values()].some(({ readsUsage }) => readsUsage))
        await this.#scheduleWithUsage(signal);
      else await this.#scheduleAll();
    };
    const deschedulers = [...this.#profiles].flatMap(([schedulerName, profile]) =>
      deschedulersOf(profile).map((descheduler) => async (signal: AbortSignal): Promise<void> => {
        for (const informer of informers) if (!(await informer.waitForSync(signal))) return;
        while (await this.#platform.clock.sleep(descheduler.intervalMillis, signal)) {
          await this.#deschedule(descheduler, schedulerName).catch((error: unknown) => {
            if (!signal.aborted) this.#platform.containment.contain('scheduling-cycle', error);
          });
        }
      }),
    );
    const onAbort = (): void => {
      for (const abort of this.#preBindAborts) abort.abort(this.#signal.reason);
      this.#wake();
    };
    this.#signal.addEventListener('abort', onAbort, { once: true });
    await runTogether(
      [
        ...informers.map((informer) => (signal: AbortSignal) => informer.run(signal)),
        (signal) => this.#recorder.run(signal),
        schedule,
        ...deschedulers,
      ],
      this.#signal,
    );
  }

  async #deschedule(descheduler: Descheduler, schedulerName: string): Promise<void> {
    const snapshot = must(this.#core.snapshotAt?.(this.#platform.clock.monotonicMillis()));
    const mayEvict = ({ key, shape }: PodView): boolean => {
      if (shape.schedulerName !== schedulerName) return false;
      if (shape.owner === undefined)
        this.#platform.logger.warn('not evicting a pod that no controller would replace', {
          pod: key,
          policy: descheduler.name,
        });
      return shape.owner !== undefined;
    };
    for (const pod of descheduler.selectPods(snapshot, mayEvict))
      await this.#writer.deschedule(pod, descheduler.name);
  }

  async #scheduleWithUsage(signal: AbortSignal): Promise<void> {
    const listPods = (): readonly Pod[] => this.#pods.lister.list();
    const poller = new UsagePoller(this.#platform, this.#client, listPods, (input) =>
      this.#handleInput(input),
    );
    const ready = Promise.withResolvers<void>();
    await runTogether(
      [(each) => poller.run(each, ready.resolve), () => ready.promise.then(() => this.#scheduleAll())],
      signal,
    );
  }

  async #scheduleAll(): Promise<void> {
    const { clock } = this.#platform;
    let busyMillis = 0;
    while (!this.#signal.aborted) {
      if (this.#requestsOutstanding - this.#waitingPreBinds.size >= requestsOutstandingMax.value) {
        await this.#wait(undefined);
        continue;
      }
      this.#decidedAtMillis = this.#platform.clock.monotonicMillis();
      const actions = this.#step({ type: 'decide' });
      busyMillis += clock.monotonicMillis() - this.#decidedAtMillis;
      if (actions.length === 0) await this.#wait(this.#core.nextWakeMillis());
      else this.#metrics?.observeDecision(this.#platform.clock.monotonicMillis() - this.#decidedAtMillis);
      for (const action of actions) this.#perform(action);
      if (busyMillis < sliceMillis) continue;
      // The API server and lease renewals may share this event loop.
      busyMillis = 0;
      await clock.sleep(0);
    }
  }

  /** Waits for the next input or until `untilMillis`. */
  async #wait(untilMillis: number | undefined): Promise<void> {
    const { clock } = this.#platform;
    await new Promise<void>((resolve) => {
      const timer =
        untilMillis === undefined
          ? undefined
          : clock.setTimer(Math.max(0, untilMillis - clock.monotonicMillis()), () => this.#wake());
      this.#wake = () => {
        timer?.cancel();
        this.#wake = () => {};
        resolve();
      };
      if (this.#signal.aborted) this.#wake();
    });
  }

  #step(event: UntimedInput): readonly SchedulerAction[] {
    const input = { ...event, atMillis: this.#platform.clock.monotonicMillis() };
    this.#options.record?.(input);
    return this.#core.step(input);
  }

  #handleInput(event: UntimedInput): void {
    try {
      for (const action of this.#step(event)) this.#perform(action);
    } finally {
      this.#wake();
    }
  }

  #perform(action: SchedulerAction): void {
    switch (action.type) {
      case 'bind':
        return this.#track(this.#bind(action.pod, action.node));
      case 'reject':
        this.#observeAttempt(action.pod, 'unschedulable', this.#decidedAtMillis);
        return this.#track(this.#writer.reportUnschedulable(action));
      case 'evict':
        this.#metrics?.observePreemption(action.victims.length);
        return this.#track(this.#evict(action));
      case 'preempt':
        return this.#track(this.#writer.preempt(action));
      case 'resize':
        return this.#track(resizeJob(this.#client, this.#platform.logger, action));
      case 'hold':
        return;
      case 'ask':
        return this.#track(this.#callExtenders(action));
    }
  }

  /** Tracks a request as outstanding until it settles. */
  #track(request: Promise<void>): void {
    this.#requestsOutstanding++;
    const onSettled = (): void => {
      this.#requestsOutstanding--;
      this.#wake();
    };
    void request.then(onSettled, (error: unknown) => {
      onSettled();
      this.#platform.containment.contain('scheduling-cycle', error);
    });
  }

  /** Always gives the core a response, because the core decides nothing until it has one. */
  async #callExtenders({ pod, nodes }: Extract<Action, { type: 'ask' }>): Promise<void> {
    const object = this.#pods.lister.get(pod.key);
    const nodeObjects = nodes
      .map((name) => this.#nodes.lister.get(name))
      .filter((node) => node !== undefined);
    let results: ExtenderResults = { nodes: [], extenders: [], error: 'the pod was deleted' };
    try {
      if (object !== undefined) results = await this.#extenders.evaluate(object, pod.shape, nodeObjects);
    } catch (error) {
      this.#platform.containment.contain('scheduling-cycle', error, { pod: pod.key });
      results = { ...results, error: internalErrorMessage };
    }
    if (!this.#signal.aborted) this.#handleInput({ type: 'extended', answer: results });
  }

  async #evict({ victims, preemptor, node }: Extract<Action, { type: 'evict' }>): Promise<void> {
    const objects = victims.map(({ key }) => this.#pods.lister.get(key)).filter((pod) => pod !== undefined);
    const object = this.#pods.lister.get(preemptor.key);
    if (object === undefined) return;
    const accepted = await this.#extenders.processPreemption(object, preemptor.shape, {
      node,
      victims: objects,
    });
    const evicted = victims.filter(({ uid }) => accepted?.has(uid) === true);
    const results = await Promise.all(evicted.map((victim) => this.#writer.evict(victim, preemptor, node)));
    if ((accepted === undefined || results.includes(false)) && !this.#signal.aborted)
      this.#handleInput({ type: 'eviction-failed', uid: preemptor.uid });
  }

  /**
   * Runs the binding cycle. If a failed binding succeeded after all, the pod's watch event eventually
   * confirms it.
   */
  async #bind(pod: PodView, node: string): Promise<void> {
    const { uid, key } = pod;
    const startedAtMillis = this.#decidedAtMillis;
    const plugins = this.#profiles.get(pod.shape.schedulerName)!.plugins.map(({ plugin }) => plugin);
    try {
      for (const effect of effectsOf(plugins, 'preBind', pod, node)) await this.#runPreBind(effect);
      if (!(await this.#extenders.bind(pod, node))) {
        const [bind] = effectsOf(plugins, 'bind', pod, node);
        await this.#run(must(bind, 'every profile needs a Bind plugin'));
      }
    } catch (error) {
      if (error instanceof ApiError || error instanceof NetworkError) {
        this.#platform.logger.info('binding failed', { pod: key, node, error: error.message });
        this.#writer.reportBindingFailure(pod, node, error);
      } else this.#platform.containment.contain('scheduling-cycle', error, { pod: key, node });
      this.#observeAttempt(pod, 'error', startedAtMillis);
      return this.#handleInput({ type: 'binding-failed', uid });
    }
    this.#observeAttempt(pod, 'scheduled', startedAtMillis);
    this.#handleInput({ type: 'bound', uid });
    this.#writer.reportScheduled(pod, node);
    for (const effect of effectsOf(plugins, 'postBind', pod, node)) {
      await this.#run(effect).catch((error: unknown) => {
        if (!(error instanceof ApiError) && !(error instanceof NetworkError)) throw error;
        this.#platform.logger.info('PostBind plugin failed', { pod: key, error: error.message });
      });
    }
  }

  #observeAttempt(pod: PodView, result: AttemptResult, startedAtMillis: number): void {
    this.#metrics?.observeAttempt(pod, result, startedAtMillis, this.#platform.clock.monotonicMillis());
    if (this.#pods.lister.get(pod.key)?.metadata.uid !== pod.uid) this.#metrics?.forget(pod.uid);
  }

  async #runPreBind(effect: Effect): Promise<void> {
    if (this.#signal.aborted) return this.#run(effect);
    const abort = new AbortController();
    this.#preBindAborts.add(abort);
    const timer = this.#platform.clock.setTimer(preBindRequestMillis, () => {
      this.#waitingPreBinds.add(abort);
      this.#wake();
    });
    try {
      await effect(this.#client, abort.signal);
    } finally {
      timer.cancel();
      this.#waitingPreBinds.delete(abort);
      this.#preBindAborts.delete(abort);
    }
  }

  #run(effect: Effect): Promise<void> {
    return effect(this.#client, this.#signal);
  }
}

function effectsOf(
  plugins: readonly Plugin[],
  point: 'preBind' | 'bind' | 'postBind',
  pod: PodView,
  node: string,
): readonly Effect[] {
  return plugins.map((plugin) => plugin[point]?.(pod, node)).filter((effect) => effect !== undefined);
}

/** Reports whether a node update can affect scheduling. A heartbeat does not. */
function affectsScheduling(before: Node, after: Node): boolean {
  return !(
    equalJson(before.metadata.labels, after.metadata.labels) &&
    equalJson(before.spec.taints, after.spec.taints) &&
    before.spec.unschedulable === after.spec.unschedulable &&
    isNodeSuspect(before) === isNodeSuspect(after) &&
    equalJson(before.status?.allocatable, after.status?.allocatable) &&
    equalJson(before.status?.images, after.status?.images)
  );
}
