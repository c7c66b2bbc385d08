import { ApiError } from '../../../src/api/meta/status.ts';
import { exponentialDelayMillis } from '../../../src/base/exponential-delay.ts';
import { withRequirement, type Rule } from '../../checks/rules/rule.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { durationMillis } from '../../cluster/input/schema.ts';
import { endlessEventWatchdog } from '../../engine/core/endless-event.ts';
import type { World } from '../../engine/world.ts';
import { acceptances, openGapFields } from '../../scenario/gaps.ts';
import { outcomesOf, violationOfFailure, type SimulationReport } from '../../scenario/report.ts';
import { commonActions } from './actions.ts';
import type { ComponentScenario, Step } from './component-scenario.ts';
import type { Actions, Component, Contract } from './component.ts';
import { generalRules } from './general-rules.ts';
import { changeText, logActivity } from './run-log.ts';
import { Run, type RunOptions } from './run.ts';
import { Supervisor } from './supervisor.ts';
import { createGap, type Gap } from '../../manifests/gap.ts';

const eventsMax = 1_000_000;
/** The retry backoff of a work queue. */
const backoff = { baseMillis: 5, maxMillis: 1_000_000 };
/** What is due later than this after the settle time is not awaited. */
const goalWaitMillisMax = 1_200_000;
const defaultQuietMillis = 120_000;

/** Performs one run: the timeline, the wait until the component has settled, and the comparison with a fresh one. */
export class ComponentSimulation {
  readonly world: World;
  readonly #component: Component;
  readonly #options: RunOptions;
  readonly #run: Run;
  readonly #steps: Record<string, number> = {};
  readonly #notices: string[] = [];
  /** The steps that did not happen, which make the run incomplete. */
  readonly #untested: Gap[] = [];

  constructor(component: Component, scenario: ComponentScenario, options: RunOptions) {
    this.#component = component;
    this.#options = options;
    this.#run = new Run(scenario, options);
    this.world = this.#run.world;
  }

  async run(): Promise<SimulationReport> {
    const run = this.#run;
    const { world, bus } = run;
    const { seed, onLog, reseed, untilMillis = Infinity } = this.#options;
    let isOver = false;
    world.loop.watchdog = endlessEventWatchdog;
    if (onLog !== undefined) logActivity(run);
    if (reseed !== undefined) run.after(reseed.atMillis, () => world.random.reseed(reseed.seed));
    run.after(0, () => {
      this.#drive().then(
        () => (isOver = true),
        (error: unknown) => world.loop.fail(undefined, error),
      );
    });
    const result = await world.run({
      eventsMax,
      until: () => isOver || run.violations.length + bus.violations.length > 0 || world.now >= untilMillis,
    });
    run.policy?.dispose();
    this.#notices.push(...(run.policy?.notices ?? []));
    if (result.failure !== undefined)
      run.violations.push(withRequirement(violationOfFailure(result.failure)));
    if (result.reason === 'events' || result.reason === 'idle')
      run.check(generalRules.settles, false, () => `the run had not ended after ${result.events} events`);
    const violations = [...(isOver ? bus.finish() : bus.violations).map(withRequirement), ...run.violations];
    const names = [...run.exercised, ...run.rules.goals.map(({ name }) => name)];
    const rules = names.map((name) => ({ name, exercised: run.exercised.has(name) }));
    const accept = run.scenario.expect?.accept ?? [];
    return {
      scenario: run.scenario.name,
      component: run.scenario.component,
      seed,
      verdict: violations.length === 0 ? 'passed' : 'failed',
      violations,
      checkers: outcomesOf([...bus.checkers, ...rules], violations),
      simulatedMillis: result.nowMillis,
      events: result.events,
      metrics: {},
      traceHash: result.traceHash,
      steps: this.#steps,
      faults: Object.fromEntries(world.hits.counts),
      points: Object.fromEntries(world.hits.points),
      branches: Object.fromEntries(world.hits.branches),
      probes: run.exemptions.counts,
      notices: [...this.#untested.map(({ text }) => text), ...this.#notices],
      ...openGapFields(this.#untested, accept),
      ...(accept.length > 0 && { differences: acceptances(this.#untested, accept) }),
      podProblems: [],
    };
  }

  #addGap(subject: string, cause: string): void {
    this.#untested.push(createGap({ subject, cause, isIdle: true }));
  }

  async #drive(): Promise<void> {
    const run = this.#run;
    const { world, scenario } = run;
    const contract = await this.#component.setUp(run, scenario.settings);
    if (contract.settlesThroughout) this.#addDeadline(contract);
    run.rules.start({ ...backoff, maxMillis: contract.backoffMillisMax ?? backoff.maxMillis });
    run.api.listeners.add((change) => {
      world.trace('change', undefined, change.key);
      if (run.calls.current === undefined || ['events', 'leases'].includes(change.resource)) return;
      if (contract.isRoutine?.(change) !== true) run.changed(() => changeText(change));
    });
    const supervisors = run.hosts.map((host) => new Supervisor(run, contract, host));
    const actions = { ...commonActions(run, supervisors), ...contract.actions };
    for (const step of scenario.timeline)
      run.after(Math.max(0, durationMillis(step.at) - world.now), () => void this.#perform(step, actions));
    for (const supervisor of supervisors) supervisor.start();
    await run.sleep(durationMillis(scenario.duration) - world.now);

    for (const step of scenario.timeline)
      for (const name of ['fault', 'stale'])
        if (name in step && !run.faults.used.has(step[name]))
          this.#addGap(`the ${name} step at ${step.at} had no effect`, 'nothing matched it');

    this.#enter('settling');
    for (const host of run.hosts) world.clearFaults(host);
    const { quietMillis = defaultQuietMillis } = contract;
    await this.#settle(contract, quietMillis);
    await this.#awaitGoals();
    this.#checkSettled(generalRules.settles, contract);
    this.#enter('settled');
    if (contract.settlesEarly !== true) await run.sleep(quietMillis);
    run.rules.sample();

    this.#enter('fresh');
    const started = run.instances.length;
    for (const supervisor of supervisors) supervisor.restart('stop');
    while (run.instances.length < started + supervisors.length) await run.sleep(1000);
    await run.sleep(quietMillis);
    this.#checkSettled(generalRules['fresh-instance'], contract);
    this.#notices.push(...(contract.notices?.() ?? []));
  }

  #addDeadline(contract: Contract): void {
    const run = this.#run;
    const subject = { label: 'during the timeline,', namespace: undefined };
    run.rules.addGoal({
      ...generalRules.settles,
      *find() {
        for (const problem of run.phase === 'faults' ? contract.unsettled!() : [])
          yield { ...subject, uid: problem, problem, withinMillis: contract.settleMillis() };
      },
    });
  }

  /** Performs a step, or skips it if the API rejects it. */
  async #perform({ at, ...step }: Step, actions: Actions): Promise<void> {
    for (const [name, value] of Object.entries(step)) {
      this.#run.log('step', () => `${name} ${JSON.stringify(value)}`);
      try {
        if (!Object.hasOwn(actions, name))
          throw new ScenarioError(
            `unknown action ${name} at ${at}; expected one of ${Object.keys(actions).join(', ')}`,
          );
        await actions[name]!(value as never);
        this.#steps[name] = (this.#steps[name] ?? 0) + 1;
      } catch (error) {
        if (error instanceof ApiError) this.#addGap(`skipped ${name} at ${at}`, error.message);
        else this.world.loop.fail(undefined, error);
      }
    }
  }

  async #settle(contract: Contract, quietMillis: number): Promise<void> {
    const run = this.#run;
    const { world, calls } = run;
    const { backoffMillisMax = backoff.maxMillis, settlesEarly = false } = contract;
    await run.sleep(calls.faultyUntilMillis - world.now);
    const startMillis = world.now;
    for (;;) {
      const backoffMillis = exponentialDelayMillis(backoff.baseMillis, backoffMillisMax, calls.failures);
      const leftMillis = startMillis + contract.settleMillis() + backoffMillis - world.now;
      if (leftMillis < 1) return;
      await run.sleep(settlesEarly ? Math.min(leftMillis, quietMillis) : leftMillis);
      // A retry that still backs off may have work to do.
      const isQuiet =
        world.now - run.changedAtMillis >= quietMillis && world.now > calls.faultedAtMillis + backoffMillis;
      if (settlesEarly && isQuiet && [...(contract.unsettled?.() ?? []), ...run.rules.sample()].length === 0)
        return;
    }
  }

  /** Waits for the goals that are in progress or have timers. Failing calls extend this wait no further. */
  async #awaitGoals(): Promise<void> {
    const run = this.#run;
    const startMillis = run.world.now;
    let excusedUntilMillis = startMillis;
    for (let dues = run.rules.sample(); dues.length > 0; dues = run.rules.sample()) {
      const { now } = run.world;
      for (const { discrepancy: one } of dues)
        excusedUntilMillis = Math.max(
          excusedUntilMillis,
          one.isProgress ? now : (one.excusedUntilMillis ?? 0),
        );
      for (const { goal, discrepancy, waitMillis, withinMillis } of dues) {
        const isInTime = now <= Math.max(excusedUntilMillis, run.changedAtMillis) + waitMillis + withinMillis;
        run.check(goal, isInTime, () => `${discrepancy.label} ${discrepancy.problem}`);
      }
      if (now > startMillis + goalWaitMillisMax) return;
      await run.sleep(10_000);
    }
  }

  #checkSettled(rule: Rule, contract: Contract): void {
    const problems = [...(contract.unsettled?.() ?? [])];
    this.#run.check(rule, problems.length === 0, () => problems.join('; '));
  }

  #enter(phase: Run['phase']): void {
    this.#run.phase = phase;
    this.#run.log('phase', () => phase);
  }
}
