import type { ChaosPlan, SchedulePlan } from '../../manifests/chaos/chaos-plan.ts';
import type { Experiment } from '../../manifests/chaos/experiment.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { runExperiment, type ChaosContext } from './chaos-experiment.ts';
import { withNewTask } from './procedure.ts';
import { GapSet } from '../../manifests/gap.ts';
import { clusterIpNotice } from './chaos-cluster-ips.ts';

const scheduleRunsMax = 3600;

/** Runs the experiments of one object. */
export class ChaosRun {
  hasEffect = false;
  /** Why parts of the object did not run. */
  readonly omissions = new GapSet();
  /** The error of the first experiment that found no target. */
  error: ScenarioError | undefined;
  readonly #context: ChaosContext;
  readonly #openEndedMillis: number;
  readonly #started = new Set<Experiment>();

  /** `openEndedMillis` is the duration of what Chaos Mesh would keep until it is deleted. */
  constructor(context: ChaosContext, openEndedMillis: number) {
    this.#context = context;
    this.#openEndedMillis = openEndedMillis;
  }

  /** `endMillis` is the deadline of the enclosing templates. */
  async run(plan: ChaosPlan, endMillis = Infinity): Promise<void> {
    const { world } = this.#context;
    const leftMillis = endMillis - world.now;
    if (leftMillis <= 0) return;
    const openEndedMillis = leftMillis === Infinity ? this.#openEndedMillis : leftMillis;
    switch (plan.type) {
      case 'unsupported':
        this.omissions.add({
          subject: `${plan.title} is not ${this.#context.real === undefined ? 'simulated' : 'run'}`,
          cause: plan.reason,
        });
        return;
      case 'experiment':
        return this.#inject(plan, Math.min(plan.durationMillis ?? openEndedMillis, leftMillis));
      case 'schedule':
        return this.#repeat(plan, openEndedMillis, endMillis);
      case 'serial':
        for (const part of plan.parts) await this.run(part, endMillis);
        return;
      case 'parallel':
        await Promise.all(plan.parts.map((part) => this.run(part, endMillis)));
        return;
      case 'deadline': {
        const millis = Math.min(plan.millis, leftMillis);
        await Promise.all([
          this.run(plan.part, world.now + millis),
          this.#context.sleep(plan.waits ? millis : 0),
        ]);
      }
    }
  }

  async #inject(experiment: Experiment, durationMillis: number): Promise<void> {
    const { title, unused } = experiment;
    const isFirst = !this.#started.has(experiment);
    this.#started.add(experiment);
    if (isFirst && unused.length > 0) this.#context.notice(`ignores ${unused.join(', ')} of ${title}`);
    const difference = isFirst ? clusterIpNotice(experiment, this.#context.state) : undefined;
    if (difference !== undefined) this.#context.notice(difference);
    try {
      if (await runExperiment(experiment, durationMillis, withNewTask(this.#context))) this.hasEffect = true;
    } catch (error) {
      if (!(error instanceof ScenarioError)) throw error;
      // A repetition may find no target, because the run before it has removed them all.
      if (isFirst) this.error ??= error;
    }
  }

  async #repeat(schedule: SchedulePlan, forMillis: number, endMillis: number): Promise<void> {
    const { title, part, everyMillis, allowsOverlap } = schedule;
    const runs = Math.ceil(forMillis / everyMillis);
    if (runs > scheduleRunsMax)
      this.omissions.add({
        id: `${title} stops after * runs`,
        subject: `${title} stops after ${scheduleRunsMax} runs`,
      });
    let active = 0;
    await Promise.all(
      Array.from({ length: Math.min(runs, scheduleRunsMax) }, async (_, i) => {
        await this.#context.sleep(i * everyMillis);
        if (active > 0 && !allowsOverlap) return;
        active++;
        await this.run(part, endMillis);
        active--;
      }),
    );
  }
}
