/**
 * Turns a user's checker, action or workload into a built-in one. Each adapter takes a function that returns
 * the definition, because a file is evaluated again for each run.
 */

import { must } from '../../../src/base/assert.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import { describeThrown, locationOf } from '../../../src/scheduler/loading/modules.ts';
import type { Action, SimulationContext } from '../actions/action.ts';
import { retry } from '../../cluster/admin/retry.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import type { Checker, FactSink, Violation } from '../../cluster/observations.ts';
import type { Role } from '../../cluster/roles.ts';
import type { Host } from '../../engine/host.ts';
import { setTraps } from '../../engine/core/traps.ts';
import { adoptProcess, callAs, type UserCode } from '../../engine/core/user-code.ts';
import { Session, type Actor, type Workload } from '../workloads/workload.ts';
import type * as user from './extension.ts';
import { allEffects, resultOf, type Effect } from '../effects.ts';
import { publicHost, publicWorld, unwrapHosts } from './public-hosts.ts';
import { internalFault } from '../actions/footprint.ts';

/** A user's action or workload threw, or tried to leave the simulation. */
export class ExtensionError extends Error {
  override readonly name = 'ExtensionError';
}

const factTypes: readonly user.Observation['type'][] = [
  'object-changed',
  'container-changed',
  'role-changed',
  'tick',
  'reported',
];

const namePattern = /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/;

/** Describes what a user's code threw, with the place in an extension file or else the stack. */
function describe(error: unknown): string {
  if (!(error instanceof Error) || locationOf(error) !== undefined) return describeThrown(error);
  const frame = error.stack?.split('\n').find((line) => /^\s+at (?!.*(node:|node_modules))/.test(line));
  return frame === undefined ? error.message : `${error.message} (${frame.trim()})`;
}

function escapeMessage(subject: string, attempt: string): string {
  return `${subject} tried to ${attempt}, which would make the run depend on more than its seed; use the clock, randomness and clients that it is passed`;
}

/** Calls a user's function under the traps, also before and after the event loop. @throws ExtensionError */
function callTrapped<T>(subject: string, run: () => T, prefix = `${subject} failed: `): T {
  let attempt: string | undefined;
  const removeTraps = setTraps(() => subject);
  try {
    const result = callAs({ escape: (what) => void (attempt ??= what) }, run);
    if (attempt === undefined) return result;
  } catch (error) {
    if (attempt === undefined)
      throw new ExtensionError(prefix + callAs(undefined, () => describe(error)), { cause: error });
  } finally {
    removeTraps();
  }
  throw new ExtensionError(escapeMessage(subject, attempt!));
}

/** Returns the message of the ExtensionError that `run` throws, or else its result. */
function orMessage<T>(run: () => T): T | string {
  try {
    return run();
  } catch (error) {
    if (error instanceof ExtensionError) return error.message;
    throw error;
  }
}

/** Returns what is wrong with the checker that `create` returns. */
export function checkerProblem(name: string, create: () => user.Checker): string | undefined {
  const checker = orMessage(() => callTrapped(`checker ${name}`, create));
  if (typeof checker === 'string') return checker;
  if (typeof checker?.observe !== 'function' && typeof checker?.finish !== 'function')
    return `checker ${name} must return an object with the method observe or finish`;
  const types = checker.factTypes ?? [];
  if (Array.isArray(types) && types.every((type) => factTypes.includes(type))) return undefined;
  return `checker ${name} has invalid factTypes ${JSON.stringify(types)}: expected a list of ${factTypes.join(', ')}`;
}

export function adaptChecker(name: string, create: () => user.Checker): Checker {
  const subject = `checker ${name}`;
  const checker = callTrapped(subject, create);
  const check = (atMillis: number, run: () => unknown): Violation | undefined => {
    const finding = orMessage(() => callTrapped(subject, run, ''));
    if (finding === undefined) return undefined;
    if (typeof finding === 'string') return { checker: name, atMillis, message: finding };
    const { message, objects } = (finding ?? {}) as { message?: unknown; objects?: unknown };
    if (typeof message === 'string')
      return {
        checker: name,
        atMillis,
        message,
        ...(Array.isArray(objects) && { objects: objects.map(String) }),
      };
    if (finding instanceof Promise) finding.catch(() => {});
    const found = finding instanceof Promise ? 'a promise' : String(finding);
    return {
      checker: name,
      atMillis,
      message: `${subject} returned ${found}: expected a message or undefined`,
    };
  };
  return {
    name,
    factTypes: checker.observe === undefined ? [] : (checker.factTypes ?? factTypes),
    observe: (observation, state) =>
      check(observation.atMillis, () =>
        checker.observe!(observation as user.Observation, state as user.ClusterState),
      ),
    finish: (atMillis, state) =>
      check(atMillis, () => checker.finish?.(atMillis, state as user.ClusterState)),
    get exercised() {
      return checker.exercised !== false;
    },
  };
}

/** Runs a user's asynchronous code in the current simulated process. */
async function runAdopted<T>(
  subject: string,
  fail: (error: Error) => void,
  run: () => T | Promise<T>,
): Promise<T> {
  const failure = (error: unknown): Error =>
    new ExtensionError(`${subject} failed: ${callAs(undefined, () => describe(error))}`, { cause: error });
  const code: UserCode = {
    escape: (attempt) => fail(new ExtensionError(escapeMessage(subject, attempt))),
    onUncaught: (error) => fail(failure(error)),
  };
  // The process stays adopted, because the code may have left callbacks behind.
  adoptProcess(code);
  try {
    return await run();
  } catch (error) {
    throw error instanceof ScenarioError ? error : failure(error);
  }
}

function publicApi(api: ApiClient | undefined): user.ApiClient {
  if (api !== undefined) return api as user.ApiClient;
  return {
    resource() {
      throw new Error('the API requires API servers; set `servers` and `agents` in cluster');
    },
  };
}

function reporter(bus: FactSink): user.WorkloadContext['report'] {
  return (name, value) => bus.emit({ type: 'reported', name, value });
}

export function adaptAction(name: string, definition: () => user.Action): Action {
  const subject = `action ${name}`;
  const roles = (value: unknown): readonly Role[] =>
    callTrapped(subject, () => [...(definition().roles?.(value) ?? [])] as Role[]);
  return {
    name,
    schema: definition().schema ?? {},
    // It can reach everything through its context.
    ...internalFault,
    ...(definition().isOperation === true && { isOperation: true }),
    roles(value) {
      const found = orMessage(() => roles(value));
      return typeof found === 'string' ? [] : found;
    },
    check(value) {
      const problem = orMessage(
        () => roles(value) && callTrapped(subject, () => definition().check?.(value)),
      );
      return problem === undefined ? undefined : `is invalid: ${problem}`;
    },
    async perform(value: unknown, context: SimulationContext) {
      const { world, state, sleep, notice } = context;
      let effect: Effect = true;
      const stepEffects: Effect[] = [];
      const perform = async (action: string, given: unknown): Promise<readonly Host[]> => {
        const performed = await context.perform(action, given);
        stepEffects.push(performed.effect);
        if (action === 'restart') for (const host of performed.hosts) await joinSpare(host);
        return performed.hosts;
      };
      const joinSpare = (host: Host) => context.spares.has(host.name) && perform('join', host.name);
      const wrap = (hosts: readonly Host[]) => hosts.map((host) => publicHost(host, joinSpare));
      const userContext: user.ActionContext = {
        ...context.access(subject, context.task.clock),
        perform: async (action, given) => wrap(await perform(action, given)),
        world: publicWorld(world),
        state: state as user.ClusterState,
        hosts: (role) => wrap(context.hosts(role as Role)),
        sleep,
        notice,
        api: publicApi(context.hasApi ? context.api : undefined),
        random: world.random.stream(`extension/${name}`),
        retry: (attempt) => retry('a request', context, attempt),
        report: reporter(context.facts),
        effect(given) {
          effect = () => {
            const found = typeof given === 'function' ? orMessage(() => callTrapped(subject, given)) : given;
            return found === true || typeof found === 'string'
              ? found
              : `${subject} reported ${String(found)}`;
          };
        },
      };
      const result = await runAdopted(
        subject,
        (error) => world.loop.fail(world.loop.current, error),
        () => definition().perform(copyOf(value), userContext),
      );
      return {
        hosts: Array.isArray(result) ? unwrapHosts(result) : [],
        effect: () => resultOf(allEffects([effect, ...stepEffects])),
        faults: [],
      };
    },
  };
}

export function adaptWorkload(name: string, definition: () => user.Workload): Workload {
  const subject = `workload ${name}`;
  const actorsOf = (value: unknown): readonly user.Actor[] =>
    callTrapped(subject, () => {
      const actors = definition().actors(copyOf(value));
      if (!Array.isArray(actors) || actors.some((actor) => typeof actor?.run !== 'function'))
        throw new Error('actors must return a list of objects with a name and the method run');
      const names = actors.map((actor) => actor.name as string);
      const invalid = names.findIndex((one, i) => !namePattern.test(one ?? '') || names.indexOf(one) !== i);
      if (invalid === -1) return actors;
      throw new Error(
        `invalid actor name ${JSON.stringify(names[invalid])}: expected a unique name of lowercase letters, digits and dashes`,
      );
    });
  return {
    name,
    schema: definition().schema ?? {},
    check(value) {
      const found = orMessage(
        () => callTrapped(subject, () => definition().check?.(value)) ?? actorsOf(value),
      );
      return typeof found === 'string' ? { at: [], problem: ` is invalid: ${found}` } : undefined;
    },
    actors: (value) => actorsOf(value).map((actor) => adaptActor(name, actor)),
  };
}

function adaptActor(workload: string, actor: user.Actor): Actor {
  return {
    // The prefix keeps the name apart from those of all other hosts.
    name: `${workload}.${actor.name}`,
    groups: ['system:masters'],
    // It never resolves, so that a callback that outlives the actor can still fail the run.
    run: (platform, context) =>
      new Promise((_resolve, reject) => {
        runAdopted(`workload ${workload}`, reject, () =>
          actor.run(platform, {
            ...must(context.access)(`workload ${workload}`, platform.clock),
            stopped: context.stopped,
            api: publicApi(context.apiClient),
            store: new Session(platform, context) as user.StoreClient,
            report: reporter(context.bus),
          }),
        ).catch(reject);
      }),
  };
}

/** Copies a value of the scenario, so that a change cannot reach the next run. */
function copyOf(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value));
}
