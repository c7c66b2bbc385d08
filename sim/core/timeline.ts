import type { Platform } from '../../src/platform/platform.ts';
import { ScenarioError, type TargetContext } from '../actions/action.ts';
import type { FaultTarget, TargetHost } from '../actions/fault-target.ts';
import type { Monitor } from '../assertions/monitor.ts';
import type { Condition, Scenario, Step } from '../scenario/scenario.ts';

/** Interval at which a waiting step polls its condition. */
const pollMillis = 20;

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

export interface TimelineOptions<H extends TargetHost> {
  readonly scenario: Scenario;
  readonly world: FaultTarget<H>;
  readonly cluster: Roles<H>;
  /** Performs one step on the fault target. */
  readonly perform: (step: Step, context: TargetContext<H>) => readonly H[] | Promise<readonly H[]>;
  /** Called before roles are resolved, for targets that must query which member is the leader. */
  readonly refreshRoles?: () => Promise<void>;
  /** The monitors that track the steps' `when` conditions during the run. */
  readonly conditions: ReadonlyMap<Condition, Monitor>;
  /** Called after each completed step. */
  readonly done: (action: string, hosts: readonly H[]) => void;
  /** Called after the last step. */
  readonly stepsEnded?: () => void;
}

/** Runs a scenario's steps in order from a dedicated host, in simulation or on real processes. */
export class Timeline<H extends TargetHost> {
  readonly #options: TimelineOptions<H>;
  readonly #platform: Platform;
  readonly #context: TargetContext<H>;
  readonly #named = new Map<string, readonly H[]>();

  constructor(platform: Platform, options: TimelineOptions<H>) {
    this.#options = options;
    this.#platform = platform;
    this.#context = {
      world: options.world,
      hosts: (role) => this.#hosts(role),
      sleep: async (millis) => {
        await platform.clock.sleep(millis);
      },
    };
  }

  async run(): Promise<void> {
    const { world, scenario, done } = this.#options;
    for (const step of scenario.timeline) {
      await this.#awaitTrigger(step);
      const hosts = await this.#perform(step);
      if (hosts === undefined) continue;
      const names = hosts.map(({ name }) => name).join(' ');
      this.#platform.logger.info('step', { action: step.action.name, hosts: names });
      done(step.action.name, hosts);
      if (step.as !== undefined) this.#named.set(step.as, hosts);
    }
    this.#options.stepsEnded?.();
    while (world.now < scenario.durationMillis)
      await this.#context.sleep(Math.max(1, scenario.durationMillis - world.now));
  }

  /** Performs a step. Returns undefined if the step is optional and was skipped. */
  async #perform(step: Step): Promise<readonly H[] | undefined> {
    const { action, line, optional } = step;
    const { refreshRoles, perform } = this.#options;
    try {
      await refreshRoles?.();
      return await perform(step, this.#context);
    } catch (error) {
      if (!(error instanceof ScenarioError)) throw error;
      if (optional) return undefined;
      throw this.#errorAt(line, `${action.name}: ${error.message}`, error);
    }
  }

  async #awaitTrigger({ trigger, line }: Step): Promise<void> {
    const { world, conditions } = this.#options;
    switch (trigger.type) {
      case 'after':
        await this.#context.sleep(trigger.millis);
        return;
      case 'at':
        while (world.now < trigger.millis) await this.#context.sleep(Math.max(1, trigger.millis - world.now));
        return;
      case 'when': {
        const deadline = world.now + trigger.withinMillis;
        while (!(await this.#holds(trigger.condition))) {
          if (world.now > deadline) {
            const found = conditions.get(trigger.condition)?.explain().message;
            throw this.#errorAt(
              line,
              `the step's condition was not met within ${trigger.withinMillis} ms${found === undefined ? '' : ` (${found})`}; increase \`within\`, or change the condition`,
            );
          }
          await this.#context.sleep(pollMillis);
        }
      }
    }
  }

  #errorAt(line: number, message: string, cause?: Error): ScenarioError {
    return new ScenarioError(`${this.#options.scenario.file}:${line}: ${message}`, { cause });
  }

  async #holds(condition: Condition): Promise<boolean> {
    await this.#options.refreshRoles?.();
    switch (condition.type) {
      case 'leader':
        return this.#options.cluster.store.leader() !== undefined;
      case 'pods-running':
      case 'cel':
        return this.#options.conditions.get(condition)!.holds;
    }
  }

  #hosts(role: string): readonly H[] {
    const { servers, agents } = this.#options.cluster;
    const hosts =
      this.#named.get(role) ??
      this.#hostsOfRole(role) ??
      [...servers, ...agents].filter((host) => host.name === role);
    if (hosts.length === 0) {
      throw new ScenarioError(
        `no host currently has the role ${role}; wait for one with \`when: {leader: present}\`, name a host, or skip the step with \`else: skip\``,
      );
    }
    return hosts;
  }

  #hostsOfRole(role: string): readonly H[] | undefined {
    const { store, agents } = this.#options.cluster;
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
        if (match === null) return undefined;
        const follower = store.followers()[Number(match[1])];
        return follower === undefined ? [] : [follower];
      }
    }
  }
}
