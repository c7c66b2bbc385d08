import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { ResourceRef } from '../../../../src/client/api-client.ts';
import type { ControllerManagerOptions } from '../../../../src/controllers/controller-manager.ts';
import type { Controller } from '../../../../src/controllers/controller.ts';
import type { RandomStream } from '../../../engine/core/random-streams.ts';
import type { Component, Contract } from '../component.ts';
import { controllerContract, controllerDefaults } from '../controller-contract.ts';
import type { Operation } from '../objects/population.ts';
import type { Plan } from '../plan.ts';
import type { Run } from '../run.ts';
import { widgets } from '../stand-ins/widgets.ts';
import { countSchema, keysSchema, positiveSchema } from '../value-schemas.ts';
import { armRace, type Race, raceKinds } from './race.ts';

type AnyRef = ResourceRef<ApiObject>;

interface Reconciler extends Pick<
  Component,
  'name' | 'actions' | 'weight' | 'twoInstancesShare' | 'durationsMillis'
> {
  /** The resources that it writes, and those that it only reads. */
  readonly writes: readonly AnyRef[];
  readonly reads?: readonly AnyRef[];
  /** Further targets of faults. */
  readonly calls?: readonly string[];
  users(random: RandomStream, plan: Plan): readonly Operation[];
  setUp(run: Run): ReconcilerContract;
}

interface ReconcilerContract extends Partial<Contract> {
  readonly controllers: readonly Controller[];
  readonly options?: Partial<ControllerManagerOptions>;
  /** The time that the controllers wait on purpose. */
  waitMillis?(): number;
}

/** Returns the component for controllers whose users are described by populations. It adds races with other clients. */
export function defineReconciler(reconciler: Reconciler): Component<{ readonly variant: number }> {
  const { writes, reads = [], calls = [] } = reconciler;
  const watches = [...writes, ...reads].map(({ resource }) => resource);
  return {
    ...controllerDefaults,
    durationsMillis: [10_000, 60_000, 60_000, 600_000],
    ...reconciler,
    watches,
    calls: [...watches, ...writes.map(({ resource }) => `${resource}:write`), ...calls],
    settings: { variant: { ...countSchema, maximum: 11 } },
    actions: {
      ...reconciler.actions,
      race: keysSchema({ resource: { enum: watches }, nth: positiveSchema, how: { enum: raceKinds } }),
    },
    generate(plan) {
      const { random } = plan;
      plan.mix(20, reconciler.users(random, plan));
      for (let left = random.integer(4); left > 0; left--)
        plan.add(plan.timeOfAnyStep(), 'race', {
          resource: random.pick(writes).resource,
          nth: plan.magnitude(1, 4),
          how: random.pick(raceKinds),
        } satisfies Race);
      return { variant: random.integer(12) };
    },
    setUp(run) {
      if (watches.includes(widgets.resource)) run.api.resources = [...run.api.resources, widgets];
      const contract = reconciler.setUp(run);
      const manager = controllerContract(run, contract.controllers, contract.options);
      return {
        start: manager.start,
        settleMillis: () => manager.settleMillis() + (contract.waitMillis?.() ?? 0),
        ...contract,
        actions: { ...contract.actions, race: (race: Race) => armRace(run, race) },
      };
    },
  };
}

/** Returns a random number below 12, by which a seed selects a configuration. */
export function variantOf({ scenario }: Run): number {
  return (scenario.settings as { readonly variant: number }).variant;
}
