import type { Engine } from '../../../../sim/engine/core/event-loop.ts';
import type { Host } from '../../../../sim/engine/host.ts';
import { World } from '../../../../sim/engine/world.ts';
import { failoverTiming, SchedulingServers } from '../../../../sim/scenario/scheduling/scheduling-servers.ts';
import { assert, must } from '../../../../src/base/assert.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import type { PolicySource } from '../../../../src/scheduler/framework.ts';
import { runTrace } from '../driver/run-trace.ts';
import { privateScope } from '../driver/run-scope.ts';
import type { DriverResult, Workload } from '../driver/trace-driver.ts';
import { TraceObjects } from '../driver/trace-objects.ts';
import { runPolicyScheduler } from '../policy-scheduler.ts';
import { injectControlPlaneFaults } from './control-plane-faults.ts';

interface SimulatedRun {
  readonly engine: Engine;
  readonly seed: number;
  readonly policy: PolicySource;
  /** The simulated time during which control-plane faults are injected. 0 injects none. */
  readonly faultSpanMillis: number;
}

interface SimulatedResult extends DriverResult {
  /** The control-plane faults, in order. */
  readonly faults: readonly string[];
}

/** The time in which the servers start, and elect the leaders of the store and the schedulers. */
const bootMillisMax = 60_000;
/** The time in which the scheduler observes the nodes. */
const settleMillis = 200;
/** Without faults the leader never changes, and rare renewals save CPU time. */
const idleTiming = { leaseDurationMillis: 30_000, renewDeadlineMillis: 20_000, retryPeriodMillis: 5000 };

/** Runs a trace against three simulated servers. The seed determines the result. @throws UserError */
export async function runSimulated(
  workload: Workload,
  { engine, seed, policy, faultSpanMillis }: SimulatedRun,
): Promise<SimulatedResult> {
  // The clocks agree exactly, because the time scale would magnify their errors.
  const clocks = { clockOffsetMillisMax: 0, clockDriftPpmMax: 0 };
  const world = new World({
    seed,
    engine,
    ...clocks,
    network: { coalesceProbability: 0.97 },
    logLevel: 'error',
  });
  const scope = privateScope;
  const failed = new AbortController();
  const leaderElection = faultSpanMillis > 0 ? failoverTiming : idleTiming;
  const faults: string[] = [];
  const elected = Promise.withResolvers<void>();
  let leader: Host | undefined;
  let result: DriverResult | undefined;
  const servers = new SchedulingServers(world, ({ host, platform, client }, signal) => {
    const onLeading = (): void => {
      leader = host;
      elected.resolve();
    };
    const fail = (error: unknown): void => failed.abort(error);
    const options = { policy, workload, leaderElection, onLeading, fail };
    return runPolicyScheduler({ platform, client, scope }, options, signal);
  });
  const drive = async (platform: Platform): Promise<void> => {
    await Promise.race([elected.promise, platform.clock.sleep(bootMillisMax)]);
    assert(leader !== undefined, 'the simulated schedulers must elect a leader');
    const waitForScheduler = async (): Promise<void> => {
      await platform.clock.sleep(settleMillis);
      const targets = { world, store: servers.store, schedulerLeader: () => leader };
      injectControlPlaneFaults(targets, seed, faultSpanMillis, (fault) => faults.push(fault));
    };
    result = await runTrace(
      { platform, client: servers.apiClient(platform, 'drydock-bench'), scope },
      workload,
      { objects: new TraceObjects(workload.trace, scope), needsHeartbeats: false, waitForScheduler },
      failed.signal,
    );
  };
  world.addHost('driver', { identity: { user: 'kubernetes-admin', groups: ['system:masters'] } }).boot(drive);
  const { failure } = await world.run({ until: () => result !== undefined || failed.signal.aborted });
  failed.signal.throwIfAborted();
  if (failure !== undefined) throw failure.error;
  return { ...must(result), faults };
}
