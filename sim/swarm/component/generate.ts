import { limits } from '../../cluster/limits.ts';
import { RandomStream } from '../../engine/core/random-streams.ts';
import { freeze } from './api/api-model.ts';
import { effects, type CallFault, type Effect } from './call-faults.ts';
import type { ComponentScenario } from './component-scenario.ts';
import type { Component } from './component.ts';
import { Plan } from './plan.ts';

const defaultDurationsMillis = [10_000, 60_000, 60_000, 600_000, 1_800_000, 10_800_000];
const faultsMax = 8;
/** Longer than the five minutes after which expectations and default tolerations expire. */
const faultMillisMax = 900_000;

/** Generates the component's own steps, and then faults that are aimed at them. */
export function generateComponentScenario(component: Component, seed: number): ComponentScenario {
  const { name, durationsMillis = defaultDurationsMillis, twoInstancesShare = 0 } = component;
  const random = new RandomStream(`${seed}/component/${name}`);
  const instances = random.chance(twoInstancesShare) ? 2 : 1;
  const plan = new Plan(random, random.pick(durationsMillis));
  const settings = component.generate(plan);
  if (!component.hasOwnFaults) {
    const keepsRestarting = random.chance(0.1);
    if (keepsRestarting) addRestarts(plan, instances);
    if (random.chance(keepsRestarting ? 0.3 : 0.92)) addFaults(plan, component, instances);
  }
  const share = random.pick([0, 0.1, 0.3, 0.6]);
  const changed = limits
    .filter(
      (limit) => component.limits.some((prefix) => limit.name.startsWith(prefix)) && random.chance(share),
    )
    .map((limit) => [limit.name, plan.magnitude(...limit.searched)] as const);
  const policy = component.generatePolicy?.(random);
  return freeze({
    name: `${name}-${seed}`,
    component: name,
    ...(instances > 1 && { instances }),
    ...(policy !== undefined && { policy }),
    settings,
    ...(changed.length > 0 && { limits: Object.fromEntries(changed) }),
    timeline: plan.timeline,
    duration: `${plan.durationMillis}ms`,
  });
}

/** Spreads short restarts over the run, so that a timer which each start resets never expires. */
function addRestarts(plan: Plan, instances: number): void {
  const count = 3 + plan.random.integer(6);
  for (let i = 1; i <= count; i++) {
    const restart = { instance: i % instances, how: 'stop', after: `${plan.magnitude(100, 1000)}ms` };
    plan.add((i * plan.durationMillis) / (count + 1), 'restart', restart);
  }
}

function addFaults(plan: Plan, { calls, watches, crashPoints }: Component, instances: number): void {
  const { random } = plan;
  const beforeStep = (): number => plan.timeOfAnyStep() - plan.magnitude(1, 50);
  const length = (): string => `${plan.magnitude(100, faultMillisMax)}ms`;
  const instance = (): { instance?: number } =>
    instances > 1 ? { instance: random.integer(instances) } : {};
  const fault = (): void => {
    const [target, verb = random.pick([undefined, undefined, 'write'])] =
      calls.length === 0 || random.chance(0.15) ? [] : random.pick(calls).split(':');
    const effect = random.pick(['fail', 'fail', 'lose-response', ...Object.keys(effects)]) as Effect;
    // Each creation whose response is lost can add an object, so these faults hit only a few calls.
    const isCounted = ['kill', 'late', 'lose-response'].includes(effect) || random.chance(0.4);
    plan.add(beforeStep(), 'fault', {
      effect,
      for: length(),
      ...(target !== undefined && { target }),
      ...(verb !== undefined && { verb }),
      ...instance(),
      ...(random.chance(0.5) && { chance: random.pick([0.2, 0.5]) }),
      ...(isCounted && { times: plan.magnitude(1, effect === 'kill' ? 2 : 8) }),
      ...(random.chance(0.4) && { sticky: true }),
      ...(/late|slow/.test(effect) && { delay: `${plan.magnitude(20, 50_000)}ms` }),
    } satisfies CallFault);
  };
  const stale = (): void => {
    const end = random.pick(['resume', 'break', 'compact', 'compact']);
    plan.add(beforeStep(), 'stale', { resource: random.pick(watches), for: length(), end });
  };
  const interrupt = (at: number): void => {
    if (random.chance(0.25)) plan.add(at, 'pause', { ...instance(), for: length() });
    else
      plan.add(at, 'restart', {
        ...instance(),
        how: random.pick(['kill', 'crash', 'stop']),
        after: length(),
      });
  };
  const point = (): void => {
    if (!crashPoints?.length || random.chance(0.3)) plan.add(beforeStep(), 'rare', instance());
    else
      plan.add(beforeStep(), 'crash-at', {
        ...instance(),
        point: random.pick(crashPoints),
        nth: plan.magnitude(1, 5),
      });
  };
  plan.mix(faultsMax, [
    fault,
    fault,
    fault,
    fault,
    interrupt,
    ...(watches.length > 0 ? [stale, stale] : []),
    ...(crashPoints ? [point] : []),
  ]);
}
