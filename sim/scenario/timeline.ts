import type { ApiClient } from '../../src/client/api-client.ts';
import { services } from '../../src/client/resources.ts';
import { whyUnsettled } from '../checks/operations/settled.ts';
import { periodsOf } from '../cluster/containers/behaviour.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { Performed, TargetContext } from './actions/action.ts';
import type { Fault } from './actions/fault.ts';
import { ConditionTimeout, denialOf, MissingDenial, ScenarioError } from '../cluster/input/scenario-error.ts';
import { roleText, type HostSelector, type Role, leaseRoles } from '../cluster/roles.ts';
import type { FaultTarget, TargetHost } from '../engine/fault-target.ts';
import { stepRandom } from '../cluster/input/ranges.ts';
import { everyMillisOf } from '../checks/availability/service-workload.ts';
import { durationMillis } from '../cluster/input/schema.ts';
import type { ClusterState } from '../cluster/cluster-state.ts';
import { podTemplateOf } from '../manifests/pod-templates.ts';
import { deployReleases } from '../cluster/admin/deploy-releases.ts';
import { OperationQueue } from '../cluster/admin/operation-queue.ts';
import { sampleOf } from '../cluster/admin/pod-selection.ts';
import { Task } from '../cluster/admin/task.ts';
import { areNodesReady, leaseHolder, selectHosts } from './host-selection.ts';
import type { Monitor } from '../checks/assertions/monitor.ts';
import type { Condition, Scenario, Step } from './scenario.ts';
import {
  itemEffect,
  notCompleteText,
  notStartedText,
  onlyOnRealHosts,
  type Effect,
  type ItemEffect,
} from './effects.ts';
import type { DumpPlacement } from './dump/dump-placement.ts';
import { findMisspelling } from '../checks/assertions/cel-spelling.ts';

/** Interval at which a waiting step polls its condition. */
const pollMillis = 20;
/** Time allowed for applying the scenario's objects. */
const installMillisMax = 600_000;
/** How long the objects wait for the nodes. */
const nodesMillisMax = 30_000;
/** How long a step waits for an application that does not settle. */
const applicationMillisMax = 180_000;

/** How long it waits for a response after the application has settled. */
const slowResponseMillisMax = 15_000;
const startPollMillis = 250;

/** The current roles of a cluster's hosts. */
export interface Roles<H> {
  readonly servers: readonly H[];
  readonly agents: readonly H[];
  readonly store: {
    readonly hosts: readonly H[];
    leader(): H | undefined;
    followers(): readonly H[];
  };
}

/** The time in which the endpoints of ready pods reach every proxy, also on a busy machine. */
const responseMillisMax = 5000;

export interface TimelineOptions<H extends TargetHost> {
  readonly scenario: Scenario;
  readonly world: FaultTarget<H>;
  readonly cluster: Roles<H>;
  /** The operator's client. Undefined if the cluster has no API servers. */
  readonly api: ApiClient | undefined;
  /** The objects that selectors are resolved from. */
  readonly state: ClusterState;
  readonly isReal?: boolean;
  /** Set if the cluster starts from a dump. */
  readonly placement?: DumpPlacement | undefined;
  /** Called with each step that is skipped or continues in the background. */
  readonly notice: (text: string) => void;
  /** Also receives each notice about a step, without its location. */
  readonly stepNotice?: (action: string, text: string) => void;
  /** Performs one step on the fault target. */
  readonly perform: (step: Step, context: TargetContext<H>) => Performed<H> | Promise<Performed<H>>;
  /** Called before roles are resolved, for targets that must query which member is the leader. */
  readonly refreshRoles?: () => Promise<void>;
  /** The monitors that track the steps' `when` conditions during the run. */
  readonly conditions: ReadonlyMap<Condition, Monitor>;
  /** Reports whether each workload has had its first response. */
  readonly haveResponded: () => boolean;
  /** Set in simulation. Reports whether each `service` client has begun its measurement. */
  readonly haveStarted?: () => boolean;
  /** Called after each completed step. `index` is its position in the timeline, or -1 if an extension added it. */
  readonly done: (action: string, hosts: readonly H[], index: number, faults: readonly Fault[]) => void;
  /** Called when the scenario's objects have been applied. */
  readonly installed?: () => void;
  /** Called after `installed`. The first step waits for it, and for the first response of each workload. */
  readonly start?: () => Promise<void>;
  /** Returns the hosts of the scenario's controller with this name, if it has one. */
  readonly guestHosts?: (name: string) => readonly H[] | undefined;
  /** Called after the last step. */
  readonly stepsEnded?: () => void;
}

/** A step that injected a fault or changed an object, with the time at which it was complete. */
export interface Disruption {
  readonly step: Step;
  readonly atMillis: number;
}

/** Applies a scenario's objects and runs its steps in order from a dedicated host, in simulation or on real processes. */
export class Timeline<H extends TargetHost> {
  readonly disruptions: Disruption[] = [];
  /** When the latest step was complete, or else when the objects were applied. */
  lastStepMillis = 0;
  readonly #options: TimelineOptions<H>;
  readonly #platform: Platform;
  readonly #named = new Map<string, readonly H[]>();
  readonly #effects = new Map<Step, Effect>();
  /** The faults of each step. A fault stays listed after its end. */
  readonly #faults: { readonly step: Step | undefined; readonly fault: Fault }[] = [];
  readonly #denials = new Map<Step, string>();
  readonly #operations: OperationQueue;
  /** Rejects when an operation fails, which may be while a later step is running. */
  readonly #failure = Promise.withResolvers<never>();
  #hasFailed = false;
  /** How much later than written the steps run, because the dump or the application had not started by the time of the first. */
  #delayMillis = 0;
  #hasAwaitedClients = false;

  constructor(platform: Platform, options: TimelineOptions<H>) {
    this.#options = options;
    this.#platform = platform;
    this.#operations = new OperationQueue(platform.clock);
  }

  get faults(): readonly Fault[] {
    return this.#faults.map(({ fault }) => fault);
  }

  /** The effect of each step so far. */
  get effects(): readonly ItemEffect[] {
    const { scenario, state, isReal = false } = this.#options;
    return scenario.timeline.flatMap((step) => {
      const { action, line, trigger } = step;
      const effect = this.#effects.get(step) ?? notStartedText;
      if (
        typeof effect === 'string' &&
        effect.endsWith(onlyOnRealHosts) &&
        !isReal &&
        scenario.modes.includes('real')
      )
        return [];
      const misspelling =
        trigger.type === 'when' && trigger.condition.type === 'cel'
          ? findMisspelling(trigger.condition.expression, state)
          : undefined;
      const denial = this.#denials.get(step);
      return itemEffect(
        {
          kind: 'step',
          name: action.name,
          line,
          ...(step.expect === 'any' && { isOptional: true }),
          ...(denial !== undefined && { denial }),
        },
        misspelling ?? effect,
      );
    });
  }

  /** Resolves when all steps have started and the scenario's duration has passed. */
  async run(): Promise<void> {
    await Promise.race([this.#failure.promise, this.#runSteps()]);
  }

  /** Waits for the operations that still run in the background. */
  async finish(): Promise<void> {
    await Promise.race([this.#failure.promise, this.#operations.drained()]);
  }

  /** Performs a step that an extension has added. It bypasses the queue, in which the extension's own step may be. */
  async performAdded(step: Step): Promise<Performed<H>> {
    return { hosts: await this.#perform(step), effect: this.#effects.get(step)!, faults: [] };
  }

  async #runSteps(): Promise<void> {
    const { world, scenario, api } = this.#options;
    if (api !== undefined) {
      const operator = () => ({ ...this.#contextOf(new Task(this.#platform.clock, installMillisMax)), api });
      if (scenario.manifests.some(podTemplateOf)) await this.#awaitNodes();
      const { placement } = this.#options;
      const dumped = scenario.dump?.manifestCount ?? 0;
      if (placement !== undefined) {
        await placement.start(scenario.manifests.slice(0, dumped), operator);
        this.#postponeSteps();
      }
      await deployReleases(scenario.manifests.slice(dumped), operator(), { isInstall: true });
      this.#options.installed?.();
      this.lastStepMillis = world.now;
    }
    if (this.#options.start !== undefined) {
      await this.#options.start();
      if (api !== undefined) await this.#awaitResponses();
    }
    for (const step of scenario.timeline) {
      try {
        await this.#awaitTrigger(step);
        if (this.#mustAwaitClients(step)) await this.#awaitClients();
        await this.#options.refreshRoles?.();
        // On real processes, a step after the end of the run could restart a host.
        if (this.#hasFailed) return;
        this.#effects.set(step, notCompleteText);
        await (step.action.isOperation === true ? this.#startOperation(step) : this.#perform(step));
      } catch (error) {
        this.#skipOrThrow(step, error);
      }
    }
    this.#options.stepsEnded?.();
    await this.#sleepUntil(scenario.durationMillis);
  }

  /** Keeps the intervals between the steps. Otherwise all that are overdue would run at once. */
  #postponeSteps(): void {
    const { world, scenario, notice } = this.#options;
    const times = scenario.timeline.flatMap(({ trigger }) => (trigger.type === 'at' ? trigger.millis : []));
    const seconds = Math.ceil((world.now - (times[0] ?? scenario.durationMillis)) / 1000);
    if (seconds <= 0) return;
    this.#delayMillis = 1000 * seconds;
    notice(
      `the steps and the end of the run are ${seconds} s later than written, because the dump was still starting`,
    );
  }

  /** A step that comes before the clients run would test nothing. An operation at time 0 prepares the later ones. */
  #mustAwaitClients(step: Step): boolean {
    const { scenario, state, haveStarted } = this.#options;
    if (this.#hasAwaitedClients || !scenario.expect.checksEffects || haveStarted?.() !== false) return false;
    const { trigger, action } = step;
    const isSetup =
      action.isOperation === true &&
      'millis' in trigger &&
      trigger.millis === 0 &&
      step !== scenario.timeline.at(-1);
    const areDeployed = scenario.workload.service!.every(
      ({ name, namespace = 'default' }) => state.get(services, namespace, name) !== undefined,
    );
    return trigger.type !== 'when' && !isSetup && areDeployed && !hasFixedTimes(scenario);
  }

  /** Postpones this step and the later ones until the clients run. */
  async #awaitClients(): Promise<void> {
    const { world, state, haveStarted, notice } = this.#options;
    const startMillis = world.now;
    this.#hasAwaitedClients = true;
    let deadline = startMillis + applicationMillisMax;
    while (!haveStarted!() && world.now < deadline) {
      if (whyUnsettled(state) === undefined) deadline = Math.min(deadline, world.now + slowResponseMillisMax);
      await this.#sleep(startPollMillis);
    }
    // The clients get a second for their first requests.
    await this.#sleep(1000);
    this.#delayMillis += world.now - startMillis;
    notice(
      `the steps and the end of the run are ${secondsText(world.now - startMillis, 1)} later than written, because the application was still starting`,
    );
  }

  async #sleepUntil(writtenMillis: number): Promise<void> {
    const { world } = this.#options;
    const millis = writtenMillis + this.#delayMillis;
    while (world.now < millis) await this.#sleep(Math.max(1, millis - world.now));
  }

  /** Waits until every agent can take pods. Otherwise all replicas would land on the first node to register. */
  async #awaitNodes(): Promise<void> {
    const { world, scenario, state } = this.#options;
    const deadline = world.now + nodesMillisMax;
    while (!areNodesReady(scenario.cluster, state) && world.now < deadline) await this.#sleep(pollMillis);
  }

  async #perform(step: Step): Promise<readonly H[]> {
    const context = this.#contextOf(new Task(this.#platform.clock, step.timeoutMillis), step);
    const notice = (text: string): void => this.#notice(step, text);
    const hosts = this.#complete(step, await this.#options.perform(step, { ...context, notice }));
    if (step.as !== undefined) this.#named.set(step.as, hosts);
    return hosts;
  }

  async #startOperation(step: Step): Promise<void> {
    const { action, value, as, wait, timeoutMillis } = step;
    // Roles are resolved at the step's time, although the operation may start later.
    const resolved = new Map(action.roles(value).map((role) => [role, this.#hosts(role)]));
    if (as !== undefined) this.#named.set(as, [...new Set([...resolved.values()].flat())]);
    const hosts = (role: Role): readonly H[] => resolved.get(role) ?? this.#hosts(role);
    const ended = this.#operations.start(
      timeoutMillis,
      async (task) => {
        this.#complete(step, await this.#options.perform(step, { ...this.#contextOf(task, step), hosts }));
        if (step.expect === 'denied') throw new MissingDenial('it was allowed, but has `expect: denied`');
      },
      (error) => {
        try {
          this.#skipOrThrow(step, error);
        } catch (failure) {
          this.#hasFailed = true;
          this.#failure.reject(failure);
        }
      },
    );
    if (wait === true) await ended;
    else if (
      wait === undefined &&
      !(await this.#operations.awaitUnlessStalled(ended, () => this.hasFaults()))
    ) {
      this.#notice(
        step,
        'has not finished within a second while faults are in effect, so the next steps do not wait for it',
      );
    }
  }

  /** Reports whether a host is down, or cut off from a server. */
  hasFaults(): boolean {
    const { world, cluster } = this.#options;
    const isCut = (a: H, b: H): boolean => a !== b && (world.path(a, b).isCut || world.path(b, a).isCut);
    return [...cluster.servers, ...cluster.agents].some(
      (host) => !host.isUp || cluster.servers.some((server) => isCut(host, server)),
    );
  }

  #complete(step: Step, performed: Performed<H>): readonly H[] {
    const { action } = step;
    const { hosts, effect, isHarmless = false } = performed;
    for (const fault of performed.faults ?? []) this.#faults.push({ step, fault });
    const faults = this.#faults.filter((one) => one.step === step).map(({ fault }) => fault);
    this.lastStepMillis = this.#options.world.now;
    if (!isHarmless) this.disruptions.push({ step, atMillis: this.lastStepMillis });
    // A step that injects nothing may serve only to name its hosts.
    this.#effects.set(step, (isHarmless && step.as !== undefined) || effect);
    const names = hosts.map(({ name }) => name);
    if (!isHarmless && action.isOperation !== true)
      this.#options.state.injected.add(names, this.lastStepMillis);
    this.#platform.logger.info('step', { action: action.name, hosts: names.join(' ') });
    this.#options.done(action.name, hosts, this.#options.scenario.timeline.indexOf(step), faults);
    return hosts;
  }

  #skipOrThrow(step: Step, error: unknown): void {
    if (!(error instanceof ScenarioError)) throw error;
    const denial = step.expect && denialOf(error);
    if (denial !== undefined) {
      this.lastStepMillis = this.#options.world.now;
      this.#denials.set(step, denial.message);
      this.#effects.set(step, step.expect === 'denied' || 'it was denied');
      return;
    }
    // Such a step reacts to a consequence of earlier ones, which a remedy may prevent.
    const isNeedless =
      step.expect === 'any' &&
      step.trigger.type === 'when' &&
      step.trigger.condition.type === 'cel' &&
      !this.#effects.has(step) &&
      this.#effects.size > 0;
    if (error instanceof MissingDenial || !(step.optional || isNeedless)) {
      const message =
        error instanceof ConditionTimeout ? error.message : `${step.action.name}: ${error.message}`;
      throw new ScenarioError(`${this.#options.scenario.file}:${step.line}: ${message}`, { cause: error });
    }
    // The remedy follows the first semicolon.
    const text = `was skipped: ${error.message.split('; ')[0]}`;
    this.#effects.set(step, `it ${text}`);
    this.#notice(step, text);
  }

  #notice({ line, action }: Step, text: string): void {
    this.#options.notice(`${this.#options.scenario.file}:${line}: ${action.name} ${text}`);
    this.#options.stepNotice?.(action.name, text);
  }

  #contextOf(task: Task, step?: Step): TargetContext<H> {
    const { world, notice } = this.#options;
    return {
      world,
      task,
      notice,
      faults: () => this.faults,
      addFault: (fault) => this.#faults.push({ step, fault }),
      hosts: (role) => this.#hosts(role),
      sleep: (millis) => this.#sleep(millis),
    };
  }

  async #sleep(millis: number): Promise<void> {
    await this.#platform.clock.sleep(millis);
  }

  async #awaitTrigger({ trigger }: Step): Promise<void> {
    const { world, conditions } = this.#options;
    switch (trigger.type) {
      case 'after': {
        const { millis, millisMax } = trigger;
        await this.#sleep(
          millisMax === undefined ? millis : stepRandom('at', trigger, { world }).between(millis, millisMax),
        );
        return;
      }
      case 'at':
        await this.#sleepUntil(trigger.millis);
        return;
      case 'when': {
        const [startMillis, monitor] = [world.now, conditions.get(trigger.condition)];
        while (!(await this.#holds(trigger.condition))) {
          if (world.now > Math.max(startMillis, monitor?.progressMillis ?? 0) + trigger.withinMillis) {
            const found = monitor?.explain().message;
            throw new ConditionTimeout(
              `the step's condition was not met within ${trigger.withinMillis} ms${found === undefined ? '' : ` (${found})`}; increase \`within\`, or change the condition`,
            );
          }
          await this.#sleep(pollMillis);
        }
        if (trigger.condition.type === 'settled') await this.#awaitResponses();
      }
    }
  }

  /** A workload measures nothing before its first response. A Service that never answers is reported at the end. */
  async #awaitResponses(): Promise<void> {
    const { world, scenario, haveResponded } = this.#options;
    if (!scenario.expect.checksEffects) return;
    const rounds = (scenario.workload.service ?? []).map(
      (one) => everyMillisOf(one) + durationMillis(one.delay ?? '0s'),
    );
    const deadline = world.now + Math.max(0, ...rounds) + responseMillisMax;
    while (!haveResponded() && world.now < deadline) await this.#sleep(pollMillis);
  }

  async #holds(condition: Condition): Promise<boolean> {
    await this.#options.refreshRoles?.();
    switch (condition.type) {
      case 'leader':
        return this.#options.cluster.store.leader() !== undefined;
      case 'pods-running':
      case 'job-succeeded':
      case 'settled':
      case 'cel':
        return this.#options.conditions.get(condition)!.holds;
    }
  }

  #hosts(role: Role): readonly H[] {
    const hosts =
      typeof role === 'string'
        ? (this.#named.get(role) ?? this.#hostsOfRole(role) ?? this.#withNames([role]))
        : this.#select(role);
    if (hosts.length > 0) return hosts;
    const condition =
      typeof role === 'string' && !leaseRoles.has(role) ? '`when: {leader: present}`' : '`when`';
    throw new ScenarioError(
      `no host currently has the role ${roleText(role)}; wait for one with ${condition}, name a host, or skip the step with \`else: skip\``,
    );
  }

  #select(selector: HostSelector): readonly H[] {
    const { scenario, state } = this.#options;
    const hosts = this.#withNames(selectHosts(selector, scenario.cluster, state));
    return sampleOf(hosts, selector.count, stepRandom('hosts', selector, this.#options));
  }

  #withNames(names: readonly (string | undefined)[]): readonly H[] {
    const { servers, agents } = this.#options.cluster;
    return [...servers, ...agents].filter((host) => names.includes(host.name));
  }

  #hostsOfRole(role: string): readonly H[] | undefined {
    const { store, agents } = this.#options.cluster;
    const lease = leaseRoles.get(role);
    if (lease !== undefined) return this.#withNames([leaseHolder(lease, this.#options.state)]);
    switch (role) {
      case 'servers':
        return store.hosts;
      case 'agents':
        return agents;
      case 'followers':
        return store.followers();
      case 'leader': {
        const leader = store.leader();
        return leader === undefined ? [] : [leader];
      }
      default: {
        const match = /^follower\[(\d+)\]$/.exec(role);
        if (match === null) return this.#options.guestHosts?.(role);
        const follower = store.followers()[Number(match[1])];
        return follower === undefined ? [] : [follower];
      }
    }
  }
}

/** Behaviours and rates that change at a time of the run would lose their place among postponed steps. */
function hasFixedTimes({ cluster, rates = [] }: Scenario): boolean {
  return (
    cluster.behaviours.flatMap(periodsOf).some(({ at }) => at !== undefined) ||
    rates.some((rate) => rate !== undefined && !rate.isRelative && rate.demand.length > 1)
  );
}
