import {
  ControllerManager,
  type ControllerManagerOptions,
} from '../../../src/controllers/controller-manager.ts';
import type { Controller } from '../../../src/controllers/controller.ts';
import { defaultControllerTiming } from '../../../src/controllers/timing.ts';
import { usersOfActors } from '../../checks/checkers/control-plane-users.ts';
import type { Contract } from './component.ts';
import type { Run } from './run.ts';

/** Slower than in production, because renewals would be most of a run's cost. */
const leaderElection = {
  leaseDurationMillis: 90_000,
  renewDeadlineMillis: 60_000,
  retryPeriodMillis: 25_000,
};
/** Covers the longest backoff of an informer. */
const settleMillis = 90_000;

/** The part of a component's description that all controllers share. */
export const controllerDefaults = { limits: ['controllers.', 'client.'], twoInstancesShare: 0.1 };

/** Returns the options for leader election, and the time until a leader has current caches after the faults. */
export function electionOf({ hosts, rules }: Run) {
  if (hosts.length > 1) rules.failoverMillis = 2 * leaderElection.leaseDurationMillis;
  return hosts.length > 1
    ? { options: { leaderElection }, settleMillis: settleMillis + rules.failoverMillis }
    : { options: { lease: 'none' as const }, settleMillis };
}

/** Runs controllers in the real controller manager. Two instances elect a leader. */
export function controllerContract(
  run: Run,
  controllers: readonly Controller[],
  options: Partial<ControllerManagerOptions> = {},
): Pick<Contract, 'start' | 'settleMillis'> {
  const election = electionOf(run);
  const { rules } = run;
  const { timing = defaultControllerTiming } = options;
  rules.model = { ...rules.model, timing: { ...rules.model.timing, controllers: timing } };
  rules.enable(controllers.map(({ name }) => name));
  return {
    start: ({ platform, client }, signal) =>
      new ControllerManager(platform, {
        client,
        controllers: controllers.map((controller) => withOwnUser(run, controller)),
        identity: platform.hostname,
        timing,
        ...election.options,
        ...options,
      }).run(signal),
    settleMillis: () => election.settleMillis,
  };
}

/** Attributes a controller's calls to its account, without the cost of requesting tokens. */
function withOwnUser({ requests }: Run, controller: Controller): Controller {
  const mark = <R extends object>({ ...ref }: R): R => {
    requests.users.set(ref, usersOfActors.get(controller.name)!);
    return ref;
  };
  const start: Controller['start'] = ({ client, ...context }) =>
    controller.start({ ...context, client: { ...client, resource: (ref) => client.resource(mark(ref)) } });
  return { ...controller, start };
}
