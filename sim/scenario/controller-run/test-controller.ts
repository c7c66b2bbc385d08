import { assert } from '../../../src/base/assert.ts';
import { err, ok } from '../../../src/base/result.ts';
import { defaultRestartBackoff } from '../../../src/kubelet/container/restart-backoff.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import type { Address } from '../../../src/platform/network.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { objectSchema, type Schema } from '../../cluster/input/schema.ts';
import type { Change, ControllerWebhooks } from './controller-test.ts';
import type { TestCluster } from './executor.ts';
import { faultSchema, type Disruption } from './plan.ts';
import { changeActions, prepareChanges, type PreparedChange } from './prepare-test.ts';
import { runPlan, symptomsOf } from './run-plan.ts';
import type { RunRecord, RunRequest } from './run-record.ts';
import { findStalledWork } from './stalled-work.ts';
import { connectWebhooks, keepingUrls, withConversions } from './webhooks.ts';
import { GuestError } from '../../cluster/guests/guest-error.ts';
import type { SimulatedAction, SimulationContext } from '../actions/action.ts';
import { healLinks } from '../actions/fault.ts';
import { network } from '../actions/network.ts';
import { reset } from '../actions/reset.ts';
import { clock } from '../actions/clock.ts';
import { internalFault } from '../actions/footprint.ts';

type Guest = NonNullable<ReturnType<SimulationContext['guests']['get']>>;

export interface ControllerStep<C = Change> extends RunRequest {
  readonly controller: string;
  readonly changes: readonly C[];
  readonly webhooks?: ControllerWebhooks;
  /** Receives the record. The step then does not fail the run. */
  readonly onRecord?: (record: RunRecord) => void;
}

export const operationSchema: Schema = {
  ...objectSchema(Object.fromEntries(changeActions.map(({ name, schema }) => [name, schema]))),
  minProperties: 1,
  maxProperties: 1,
  description: 'a manifest, or a map with one of the keys apply, patch, scale and delete',
};

const number: Schema = { type: 'integer', minimum: 0 };
const listOf = (items: Schema): Schema => ({ type: 'array', items });
const required = {
  controller: { type: 'string' },
  changes: listOf(listOf(operationSchema)),
  plan: objectSchema({ seed: number, changes: listOf(number), faults: listOf(faultSchema) }, [
    'seed',
    'changes',
    'faults',
  ]),
  nodes: number,
  settleMillis: number,
  waitMillis: number,
  ignore: listOf({ type: 'string' }),
};

/** One run of `drydock sim test --controller`. `--save` writes this step; it is not meant to be written by hand. */
export const testController: SimulatedAction<ControllerStep, ControllerStep<PreparedChange>> = {
  name: 'test-controller',
  ...internalFault,
  schema: {
    ...objectSchema(
      {
        ...required,
        scheduled: required.ignore,
        webhooks: objectSchema({ port: number, objects: listOf({ type: 'object' }) }, ['port', 'objects']),
        reference: objectSchema({ noise: { type: 'object' }, states: listOf({ type: 'object' }) }, [
          'noise',
          'states',
        ]),
      },
      Object.keys(required),
    ),
    description: 'the step that `drydock sim test --controller --save` writes',
  },
  roles: () => [],
  prepare(step, scope) {
    if (step.plan.changes.some((change) => step.changes[change - 1] === undefined))
      return err(`has a plan with a change that is not one of its ${step.changes.length}`);
    const changes = prepareChanges(step.changes, scope);
    return changes.ok ? ok({ ...step, changes: changes.value }) : changes;
  },
  async perform(step, context) {
    const guest = context.guests.get(step.controller);
    if (guest === undefined) throw new ScenarioError(`\`controllers\` has none named ${step.controller}`);
    const record = await runPlan(step.changes, step, clusterOf(guest, step.webhooks, context));
    if (step.onRecord !== undefined) step.onRecord(record);
    else {
      const [symptom] = symptomsOf(record, step);
      if (symptom !== undefined) throw new GuestError('controller-test', symptom.message);
      assert(record.violation === undefined, () => record.violation!.message);
      if (record.error !== undefined) throw new ScenarioError(record.error);
    }
    return {
      hosts: [],
      effect: record.ineffective.length === 0 || 'a fault of its plan did not happen',
      faults: [],
    };
  },
};

export function isControllerTest(timeline: readonly { readonly action: unknown }[]): boolean {
  return timeline.some(({ action }) => action === testController);
}

/** A run kills the controller several times, and would otherwise spend minutes in CrashLoopBackOff. */
export const controllerTestTiming = { restartBackoff: { ...defaultRestartBackoff, resetMillis: 1000 } };

/** How long a run waits for the webhook server. `millis` starts again while the controller misses a mounted file. */
const serverWait = { pollMillis: 500, millis: 10_000, millisMax: 300_000 };

function clusterOf(
  guest: Guest,
  webhooks: ControllerWebhooks | undefined,
  context: SimulationContext,
): TestCluster {
  const { api, state, task } = context;
  let address: Address | undefined;
  return {
    api,
    clock: task.clock,
    attach(observer) {
      for (const object of state.all()) observer.objectChanged(object, false, 0);
      state.onObjectChanged = (object, isDeleted, revision) =>
        observer.objectChanged(object, isDeleted, revision);
      guest.attach({
        ...observer,
        intercept: (request, send) =>
          observer.intercept(address ? keepingUrls(request, webhooks!, { address }) : request, send),
      });
      // The observer must see the requests of a process from its start.
      guest.kill();
    },
    async connectWebhooks() {
      if (webhooks === undefined) return undefined;
      const cluster = { api, clock: task.clock };
      address =
        (await guest.expose(webhooks.port)) ??
        (await withConversions(webhooks, cluster, () => awaitServer(guest, webhooks.port, task.clock)));
      return connectWebhooks(webhooks, address && { address }, cluster);
    },
    missedFile: () => guest.missedFile,
    findStalledWork: (symptoms) => findStalledWork(context.snapshot(), symptoms),
    sync: () => Promise.resolve(),
    killController: () => guest.kill(),
    disrupt: (disruption, millis) => disrupt(disruption, millis, guest, context),
  };
}

/** A controller that issues its own certificate listens only after the kubelet has mounted it. */
async function awaitServer(guest: Guest, port: number, timer: Clock): Promise<Address | undefined> {
  const { pollMillis, millis, millisMax } = serverWait;
  for (let waited = 0, limit = millis; ; waited += pollMillis) {
    const address = await guest.expose(port);
    if (guest.missedFile !== undefined) limit = Math.min(waited + millis, millisMax);
    if (address !== undefined || !guest.canServe || waited >= limit) return address;
    await timer.sleep(pollMillis);
  }
}

async function disrupt(
  disruption: Disruption,
  millis: number,
  guest: Guest,
  context: SimulationContext,
): Promise<boolean> {
  const [own] = guest.hosts;
  if (disruption === 'server-crash' || disruption === 'node-crash') {
    const host = context.hosts(disruption === 'server-crash' ? 'servers' : 'agents').at(-1)!;
    host.crash({ silently: false });
    await context.sleep(millis);
    host.restart();
    return true;
  }
  if (own === undefined) return false;
  const aimed = { ...context, hosts: () => [own] };
  const host = own.name;
  if (disruption === 'pause') own.pause(millis);
  else if (disruption === 'partition') context.world.partition([own]);
  else if (disruption === 'reset') await reset.perform({ host }, aimed);
  else if (disruption === 'packet-loss') await network.perform({ host, loss: '10%' }, aimed);
  else await clock.perform({ host, jump: `${millis}ms` }, aimed);
  await context.sleep(millis);
  healLinks(context.world, [own]);
  return true;
}
