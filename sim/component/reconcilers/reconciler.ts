import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { ResourceRef } from '../../../src/client/api-client.ts';
import { keyOf } from '../../../src/client/informer.ts';
import type { ControllerManagerOptions } from '../../../src/controllers/controller-manager.ts';
import type { Controller } from '../../../src/controllers/controller.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Component, Contract } from '../component.ts';
import { controllerContract, controllerDefaults } from '../controller-contract.ts';
import { generalRules } from '../general-rules.ts';
import type { Plan } from '../plan.ts';
import type { Run } from '../run.ts';
import { widgets } from '../stand-ins/widgets.ts';
import { countSchema, keysSchema, positiveSchema } from '../value-schemas.ts';
import { Decisions } from './decisions.ts';
import { populate, type Operation, type Population } from './population.ts';
import { armRace, type Race, raceKinds } from './race.ts';

type AnyRef = ResourceRef<ApiObject>;

/** Compares one aspect of an object with its settled value. The order of an array does not matter. */
export type Expect = (object: ApiObject, aspect: string, actual: unknown, expected: unknown) => void;

interface Reconciler extends Pick<
  Component,
  'name' | 'actions' | 'weight' | 'twoInstancesShare' | 'durationsMillis'
> {
  /** The resources that it writes, and those that it only reads. */
  readonly writes: readonly AnyRef[];
  readonly reads?: readonly AnyRef[];
  /** Further targets of faults. */
  readonly calls?: readonly string[];
  /** The writes, as `resource:verb`, that need only the UID as a precondition. All others need the version. */
  readonly unversioned?: readonly string[];
  users(random: RandomStream, plan: Plan): readonly (Population | Operation)[];
  /** `variant` is a random number below 12, by which a seed selects a configuration. */
  setUp(run: Run, decisions: Decisions, variant: number): ReconcilerContract;
}

interface ReconcilerContract extends Partial<Contract> {
  readonly controllers: readonly Controller[];
  readonly options?: Partial<ControllerManagerOptions>;
  /** The time that the controllers wait on purpose. */
  waitMillis?(): number;
  settled?(expect: Expect): void;
}

/** Returns the component for controllers whose users are described by populations. It adds races with other clients. */
export function defineReconciler(reconciler: Reconciler): Component<{ readonly variant: number }> {
  const { writes, reads = [], calls = [], unversioned = [] } = reconciler;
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
      plan.mix(
        20,
        reconciler.users(random, plan).flatMap((one) => ('ref' in one ? populate(plan, one) : one)),
      );
      for (let left = random.integer(4); left > 0; left--)
        plan.add(plan.timeOfAnyStep(), 'race', {
          resource: random.pick(writes).resource,
          nth: plan.magnitude(1, 4),
          how: random.pick(raceKinds),
        } satisfies Race);
      return { variant: random.integer(12) };
    },
    setUp(run, { variant }) {
      if (watches.includes(widgets.resource)) run.api.resources = [...run.api.resources, widgets];
      const decisions = new Decisions(run);
      for (const ref of writes)
        run.rules.onWrite(generalRules['writes-what-it-read'], ref, ({ previous, request, view }) => {
          if (previous === undefined) return undefined;
          // A deletion can store the object and then remove it.
          const isRemoval = request.verb === 'delete' && isTerminating(previous);
          const field =
            isRemoval || unversioned.includes(`${request.resource}:${request.verb}`)
              ? 'uid'
              : 'resourceVersion';
          if (view.firstSeenMillis(ref, previous, field) <= request.sentAtMillis) return undefined;
          return `changed ${previous.kind} ${keyOf(previous)}, whose ${field} it had not received`;
        });
      const contract = reconciler.setUp(run, decisions, variant);
      const manager = controllerContract(run, contract.controllers, contract.options);
      return {
        start: manager.start,
        settleMillis: () => manager.settleMillis() + (contract.waitMillis?.() ?? 0),
        ...contract,
        actions: { ...contract.actions, race: (race: Race) => armRace(run, race) },
        unsettled() {
          const problems: string[] = [...(contract.unsettled?.() ?? [])];
          contract.settled?.((object, aspect, ...values) => {
            const [actual, expected] = values.map((value) =>
              JSON.stringify(Array.isArray(value) ? value.toSorted() : value),
            );
            if (actual !== expected)
              problems.push(`${object.kind} ${keyOf(object)}: ${aspect} is ${actual} instead of ${expected}`);
          });
          return problems;
        },
      };
    },
  };
}

/** Returns a random number below 12, by which a seed selects a configuration. */
export function variantOf({ scenario }: Run): number {
  return (scenario.settings as { readonly variant: number }).variant;
}

export function isTerminating({ metadata }: ApiObject): boolean {
  return metadata.deletionTimestamp !== undefined;
}
