import type { ApiObject } from '../../../src/api/types/meta.ts';
import { assert } from '../../../src/base/assert.ts';
import type { ResourceRef } from '../../../src/client/api-client.ts';
import type { Rule } from '../../checks/rules/rule.ts';
import { durationMillis } from '../../cluster/input/schema.ts';
import { ObservationBus, type Violation } from '../../cluster/observations.ts';
import { worldStartMillis } from '../../engine/core/clock.ts';
import type { Host } from '../../engine/host.ts';
import { World } from '../../engine/world.ts';
import { trackProfiles, type ScenarioPolicy } from '../../scenario/scenario-policy.ts';
import type { SimulationOptions } from '../../scenario/simulation-options.ts';
import { ApiModel } from './api/api-model.ts';
import type { Change } from './api/object-history.ts';
import { CallFaults } from './call-faults.ts';
import { Calls } from './calls.ts';
import type { ComponentScenario } from './component-scenario.ts';
import { generalRules } from './general-rules.ts';
import type { Call, Instance } from './instance.ts';
import { Requests } from './requests.ts';
import { RunRules } from './run-rules.ts';
import type { Sighting } from './seen.ts';

export interface RunOptions extends SimulationOptions {
  /** The scenario's `policy`, which the caller loads because that reads files. */
  readonly policy?: ScenarioPolicy | undefined;
}

/** The surroundings of a component during one run, as its contract and its stand-ins use them. */
export class Run {
  readonly scenario: ComponentScenario;
  readonly policy: (ScenarioPolicy & { dispose(): void }) | undefined;
  readonly world: World;
  readonly api: ApiModel;
  readonly faults: CallFaults;
  readonly calls: Calls;
  readonly bus: ObservationBus = new ObservationBus(() => this.world.now, []);
  readonly exemptions = this.bus.state.exemptions;
  readonly requests: Requests;
  readonly rules: RunRules;
  /** The hosts that run the component. */
  readonly hosts: readonly Host[];
  /** Every instance that has started, oldest first. */
  readonly instances: Instance[] = [];
  /** Called just before an instance receives an object. */
  readonly onSeen = new Set<(instance: Instance, sighting: Sighting) => void>();
  readonly violations: Violation[] = [];
  /** The rules that were checked at least once. */
  readonly exercised = new Set<string>();
  /** In the last two phases, first the settled instances and then fresh ones must change nothing. */
  phase: 'faults' | 'settling' | 'settled' | 'fresh' = 'faults';
  changedAtMillis = 0;
  readonly #logs: boolean;

  constructor(scenario: ComponentScenario, { seed, engine, onLog, keepEvents = false, policy }: RunOptions) {
    assert(
      scenario.policy === undefined || policy !== undefined,
      'the policy of the scenario was not loaded',
    );
    this.policy = policy && { ...policy, ...trackProfiles(policy) };
    this.scenario = scenario;
    this.#logs = onLog !== undefined;
    const world = new World({
      seed,
      engine,
      trace: { keepEvents },
      loop: { limits: scenario.limits },
      ...(onLog === undefined ? { logLevel: 'error' } : { logLevel: 'debug', onLog }),
    });
    this.world = world;
    this.hosts = Array.from({ length: scenario.instances ?? 1 }, (_, i) => world.addHost(`instance-${i}`));
    this.api = new ApiModel(() => worldStartMillis + Math.floor(world.now), world.random.stream('names'));
    this.faults = new CallFaults(world, durationMillis(scenario.duration));
    this.calls = new Calls(world, this.faults);
    this.requests = new Requests(this);
    this.rules = new RunRules(this);
    this.bus.state.history.isComplete = true;
    world.logs.inspect = (line) => this.bus.emit({ type: 'logged', line });
  }

  /** Fails the run unless the rule holds. */
  check({ name, requires: requirement }: Rule, holds: boolean, message: () => string): void {
    this.exercised.add(name);
    if (!holds && this.violations.length === 0)
      this.violations.push({ checker: name, atMillis: this.world.now, message: message(), requirement });
  }

  /** Calls `listener` during each write to a resource. `call` is set if the component wrote. Do not write in it. */
  onChange<T extends ApiObject>(
    ref: ResourceRef<T>,
    listener: (change: Change<T>, call: Call | undefined) => void,
  ): void {
    this.api.historyOf(ref).listeners.add((change) => listener(change as Change<T>, this.calls.current));
  }

  /** Records that the component has changed its surroundings. The harness calls it for changes in the API. */
  changed(what: () => string): void {
    this.changedAtMillis = this.world.now;
    if (this.phase === 'settled')
      this.check(generalRules.settles, false, () => `still changing after the bound: ${what()}`);
    if (this.phase === 'fresh')
      this.check(generalRules['fresh-instance'], false, () => `a fresh instance found work: ${what()}`);
  }

  /** Runs `act` later, as part of the surroundings. */
  after(delayMillis: number, act: () => void): void {
    this.world.schedule(delayMillis, 'surroundings', act);
  }

  sleep(millis: number): Promise<void> {
    return new Promise((resolve) => this.after(Math.max(0, millis), resolve));
  }

  /** Adds a line to the log of a replay. */
  log(host: string, message: () => string): void {
    if (this.#logs)
      this.world.logs.add({ atMillis: this.world.now, host, level: 'info', message: message(), fields: {} });
  }
}
