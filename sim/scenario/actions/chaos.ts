import { err, ok } from '../../../src/base/result.ts';
import { experimentsOf, readChaosPlan, type LocatedPlan } from '../../manifests/chaos/chaos-plan.ts';
import { isChaosObject } from '../../manifests/chaos/experiment.ts';
import type { RawObject } from '../../manifests/object-catalog.ts';
import { resultOf, type EffectResult } from '../effects.ts';
import {
  manifestSchema,
  supportedOnHosts,
  type MachineFeature,
  type OperatorContext,
  type PartlyPortableAction,
  type Performed,
  type SimulationContext,
} from './action.ts';
import { apply } from './apply.ts';
import type { ChaosContext } from './chaos-experiment.ts';
import { killRealContainers, killSimulatedContainers } from './kill-containers.ts';
import { ChaosRun } from './chaos-run.ts';
import type { Manifest } from '../../manifests/manifest.ts';
import { hostFault } from './footprint.ts';

/** Chaos Mesh keeps a Schedule, or an experiment without a duration, until it is deleted. */
const openEndedMillisDefault = 60_000;

/** `chaos: {file: kill.yaml}` runs Chaos Mesh experiments one after the other, and waits until they are over. */
export const chaos: PartlyPortableAction<RawObject, readonly LocatedPlan[]> = {
  name: 'chaos',
  ...hostFault,
  targets(plans) {
    const experiments = plans.flatMap(({ plan }) => experimentsOf(plan));
    return { pods: (pod) => experiments.some(({ pods }) => pods.matches(pod, undefined)) };
  },
  schema: manifestSchema,
  roles: () => [],
  prepare(value, { catalog, agents }, locate) {
    if (agents === 0) return err('requires nodes; set `servers: 1` and `agents: 3` in cluster');
    const item = value;
    const parsed = catalog.parse({ item, locate });
    if (!parsed.ok) return err(`has an invalid experiment: ${parsed.error}`);
    if (!parsed.value.some(({ object }) => isChaosObject(object)))
      return err('has no experiment; use an `apply` step for other objects');
    const plans: LocatedPlan[] = [];
    for (const one of parsed.value) {
      const read = readChaosPlan(one, 'file' in item ? item.namespace : undefined);
      if (!read.ok)
        return err(`has an invalid experiment: ${one.locate(read.error.path)}: ${read.error.message}`);
      plans.push(read.value);
      catalog.idlePlans = catalog.idlePlans.filter(({ key }) => key !== read.value.key);
    }
    return ok(plans);
  },
  real: {
    problem: (plans, deployment) => supportedOnHosts.problem(plans, deployment) ?? realProblem(plans),
    needs: featuresOf,
    perform: (plans, context) => runInTurn(plans, onRealHosts(context)),
  },
  perform: (plans, context) => runInTurn(plans, inSimulation(context)),
};

async function runInTurn(plans: readonly LocatedPlan[], context: ChaosContext): Promise<Performed<never>> {
  const runs: LocatedRun[] = [];
  for (const plan of plans) runs.push(await run(plan, openEndedMillisDefault, context));
  return { hosts: [], effect: conclude(runs, false, context), faults: [] };
}

function inSimulation(context: SimulationContext): ChaosContext {
  return { ...context, kill: (containers) => killSimulatedContainers(containers, context.world) };
}

function onRealHosts(context: OperatorContext): ChaosContext {
  return { ...context, kill: (containers) => killRealContainers(containers, context) };
}

/** Returns why a real cluster cannot run one of the experiments. */
function realProblem(plans: readonly LocatedPlan[]): string | undefined {
  const failure = plans
    .flatMap(({ plan }) => experimentsOf(plan))
    .find(({ effect }) => effect.type === 'pod-failure');
  return (
    failure &&
    `has ${failure.title}, whose pod-failure is only available in simulation; use pod-kill or container-kill`
  );
}

function featuresOf(plans: readonly LocatedPlan[]): readonly MachineFeature[] {
  const experiments = plans.flatMap(({ plan }) => experimentsOf(plan));
  return experiments.some(({ effect }) => effect.type === 'network') ? ['nftables', 'shaping'] : [];
}

/** Returns the action of an `apply` step whose objects include experiments. They start together, after the others. */
export function applyWithChaos(
  plans: readonly LocatedPlan[],
  scenarioMillis: number,
): PartlyPortableAction<RawObject, readonly Manifest[]> {
  const perform = async (value: readonly Manifest[], context: ChaosContext): Promise<Performed<never>> => {
    const { effect } = await apply.perform(value, context);
    context.task.release();
    const millis = Math.max(openEndedMillisDefault, scenarioMillis - context.world.now);
    const runs = await Promise.all(plans.map((plan) => run(plan, millis, context)));
    return { hosts: [], effect: conclude(runs, resultOf(effect) === true, context), faults: [] };
  };
  return {
    touches: apply.touches,
    targets: apply.targets,
    name: apply.name,
    schema: apply.schema,
    isOperation: true,
    roles: () => [],
    real: {
      problem: (_value, deployment) => chaos.real.problem(plans, deployment),
      needs: () => featuresOf(plans),
      perform: (value, context) => perform(value, onRealHosts(context)),
    },
    perform: (value, context) => perform(value, inSimulation(context)),
  };
}

type LocatedRun = readonly [location: string, run: ChaosRun];

async function run(
  { plan, location }: LocatedPlan,
  openEndedMillis: number,
  context: ChaosContext,
): Promise<LocatedRun> {
  const chaosRun = new ChaosRun(context, openEndedMillis);
  await chaosRun.run(plan);
  if (chaosRun.error !== undefined) throw chaosRun.error;
  return [location, chaosRun];
}

/** Reports what did not run, and returns the effect of the step. */
function conclude(runs: readonly LocatedRun[], hasOtherEffect: boolean, context: ChaosContext): EffectResult {
  const omitted = runs.flatMap(([, { omissions }]) => [...omissions].map(({ text }) => text));
  // `sim test` takes its gaps from the notices of steps.
  for (const text of omitted) context.notice(`is incomplete: ${text}`);
  if (!hasOtherEffect && !runs.some(([, { hasEffect }]) => hasEffect))
    return omitted.join('; ') || 'no experiment chose a pod';
  for (const [location, { omissions }] of runs)
    for (const gap of omissions) context.state.gaps.add({ ...gap, text: `${location}: ${gap.text}` });
  return true;
}
