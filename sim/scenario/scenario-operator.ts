import { outsideHost } from '../checks/availability/service-workload.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { RunExpectations } from './run-expectations.ts';
import { awaitProgress, healCore, healAllMembers, restartDownHosts } from '../checks/checkers/liveness.ts';
import { checkFaultyMinority } from '../checks/checkers/store/faulty-minority.ts';
import { checkHungDisk } from '../checks/checkers/store/hung-disk.ts';
import type { Snapshot } from '../checks/checkers/cluster/convergence/snapshot.ts';
import type { ClusterState } from '../cluster/cluster-state.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { FactSink, Violation } from '../cluster/observations.ts';
import { notCompleteText, notStartedText, type ItemEffect } from './effects.ts';
import { Timeline } from './timeline.ts';
import type { World } from '../engine/world.ts';
import type { Guests } from '../cluster/guests/guests.ts';
import type { Recorder } from './recording/recorder.ts';
import { firstElectionGate } from './first-election.ts';
import type { Scenario } from './scenario.ts';
import type { Cloud } from '../cluster/cloud/cloud.ts';
import { StorageDriver } from '../cluster/cloud/storage-driver.ts';
import { NodeAutoscaler } from '../cluster/pools/node-autoscaler.ts';
import { reportDamage, type Damage } from '../checks/operations/damage.ts';
import type { Host } from '../engine/host.ts';
import { identityOfUser } from '../cluster/load/load-clients.ts';
import type { ChainBuilder } from './chain/chain-builder.ts';
import { campaign } from './actions/raft-steps.ts';
import { AddedSteps } from './extensions/added-steps.ts';
import type { OpenAccess } from './extensions/cluster-access.ts';
import type { DumpPlacement } from './dump/dump-placement.ts';
import type { Fault } from './actions/fault.ts';

/** The interval at which the operator checks whether the `api-load` steps with a period have ended. */
const loadPollMillis = 250;

interface OperatorOptions {
  readonly scenario: Scenario;
  readonly world: World;
  readonly cluster: Cluster;
  readonly guests: Guests;
  readonly cloud: Cloud;
  readonly placement: DumpPlacement | undefined;
  readonly state: ClusterState;
  readonly facts: FactSink;
  readonly expectations: RunExpectations;
  readonly snapshot: () => Snapshot;
  readonly haveResponded: () => boolean;
  readonly haveStarted: () => boolean;
  readonly recorder: Recorder | undefined;
  readonly chain: ChainBuilder | undefined;
  readonly access: OpenAccess;
}

/** The host that performs a scenario's timeline and its liveness check, as the cluster's administrator. */
export class ScenarioOperator {
  readonly notices: string[] = [];
  readonly stepNotices: { readonly action: string; readonly text: string }[] = [];
  /** What the steps damaged, once for each reason and culprit. It fails the run without ending it. */
  readonly violations: Violation[] = [];
  /** The number of completed steps, by action. */
  readonly steps = new Map<string, number>();
  /** The liveness violation, if the healthy majority made no progress. */
  livenessViolation: Violation | undefined;
  /** Set when the timeline, the workload and the liveness check have finished. */
  finishedAtMillis: number | undefined;
  timeline: Timeline<Host> | undefined;
  readonly #options: OperatorOptions;

  constructor(options: OperatorOptions) {
    this.#options = options;
  }

  boot(): void {
    const identity = { user: 'kubernetes-admin', groups: ['system:masters'] };
    const host = this.#options.world.addHost('operator', { identity });
    host.boot((platform) => this.#operate(platform, host));
    const { world, state, cloud, cluster, chain } = this.#options;
    if (cluster.pools.length > 0)
      world
        .addHost('node-autoscaler', { identity: { ...identity, user: 'node-autoscaler' } })
        .boot((platform) =>
          new NodeAutoscaler(cluster, platform, {
            karpenterPools: this.#options.scenario.karpenterPools ?? [],
            isRestartPending: () => this.timeline?.effects.some(isPendingRestart) === true,
            explain: (subject, what) => chain?.explained(subject, what),
          }).run(),
        );
    if (!cloud.hasDriver) return;
    world
      .addHost('cloud', { identity: { ...identity, user: 'storage-driver' } })
      .boot((platform) =>
        new StorageDriver(world, state, cloud, cluster.apiClient(platform, 'storage-driver')).run(
          platform.clock,
        ),
      );
  }

  #record(action: string, hosts: readonly Host[], index?: number, faults?: readonly Fault[]): void {
    const { world, recorder } = this.#options;
    world.trace('step', undefined, `${action} ${hosts.map(({ name }) => name).join(' ')}`);
    this.steps.set(action, (this.steps.get(action) ?? 0) + 1);
    recorder?.step(action, hosts, index, faults);
    this.#options.chain?.stepCompleted(action, hosts);
  }

  /** Clears all faults, and runs a rule that injects its own into the store. */
  async #checkStore(
    platform: Platform,
    checker: string,
    check: typeof checkHungDisk,
    millis: number | undefined,
  ): Promise<void> {
    const { world, cluster } = this.#options;
    if (millis === undefined) return;
    if (world.atlas.damaged.size > 0 || cluster.store.hosts.length < 3)
      return void this.#options.state.gaps.add({
        subject: `expect.${checker} needs at least three store members, all undamaged`,
      });
    healAllMembers(world, cluster.store);
    const message = await check(platform, world, cluster.store, millis);
    if (message !== undefined) this.livenessViolation ??= { checker, atMillis: world.now, message };
  }

  /** Runs the timeline, checks that a healthy majority makes progress, and then clears all faults. */
  async #operate(platform: Platform, host: Host): Promise<void> {
    const { scenario, world, cluster, guests, state, facts, expectations, cloud } = this.#options;
    const { store } = cluster;
    const api = cluster.apiClient(platform, 'operator');
    const hasApi = scenario.cluster.agents !== undefined;
    const record = this.#record.bind(this);
    const report = (damage: Damage): void => reportDamage(this.violations, damage, this.#options.world.now);
    const added = new AddedSteps(scenario, state.gaps);
    const timeline: Timeline<Host> = new Timeline(platform, {
      scenario,
      world,
      cluster,
      api,
      state,
      notice: (text) => this.notices.push(text),
      stepNotice: (action, text) => this.stepNotices.push({ action, text }),
      perform: (step, context) => {
        this.#options.chain?.stepStarted(step);
        return step.action.perform(step.value, {
          ...context,
          store,
          world,
          api:
            step.user === undefined
              ? api
              : cluster.apiClient(host.platformAs(identityOfUser(step.user)), 'operator'),
          hasApi,
          state,
          facts,
          guests,
          pools: cluster.pools,
          cloud,
          snapshot: this.#options.snapshot,
          access: this.#options.access,
          spares: added.spares,
          perform: (action, value) => timeline.performAdded(added.read(action, value, step.line)),
          record,
          report,
          fail: (error) => this.#options.world.loop.fail(undefined, error),
        });
      },
      placement: this.#options.placement,
      installed: () => guests.bootHosts(),
      guestHosts: (name) =>
        guests.hostsOf(name, state) ?? (name === outsideHost ? [world.host(name)] : undefined),
      conditions: expectations.conditions,
      haveResponded: this.#options.haveResponded,
      haveStarted: this.#options.haveStarted,
      stepsEnded: () => expectations.stepsEnded(world.now),
      // A scenario that starts an election itself must not wait for the first one.
      ...(scenario.cluster.hasDefaultRaftTiming &&
        scenario.timeline[0]?.action !== campaign && {
          refreshRoles: firstElectionGate(platform.clock, world, store),
        }),
      done: record,
    });
    this.timeline = timeline;
    await timeline.run();
    while (state.apiLoads.some((load) => load.untilMillis < Infinity && load.isActive(world.now)))
      await platform.clock.sleep(loadPollMillis);
    const { livenessMillis } = scenario.expect;
    if (livenessMillis !== undefined) {
      const core = healCore(world, store);
      let healthy = core;
      restartDownHosts(world, () => healthy);
      platform.logger.info('cleared faults on a majority for the liveness check', {
        hosts: core.map(({ name }) => name).join(' '),
      });
      const message = await awaitProgress(platform, store, core, livenessMillis);
      if (message !== undefined)
        this.livenessViolation = { checker: 'liveness', atMillis: world.now, message };
      healAllMembers(world, store);
      healthy = store.hosts;
    }
    await this.#checkStore(
      platform,
      'faulty-minority',
      checkFaultyMinority,
      scenario.expect.faultyMinorityMillis,
    );
    await this.#checkStore(platform, 'hung-disk', checkHungDisk, scenario.expect.hungDiskMillis);
    await timeline.finish();
    this.finishedAtMillis = world.now;
  }
}

function isPendingRestart({ name, reason }: ItemEffect): boolean {
  return (
    ['restart', 'reclaim', 'fail-in-turn'].includes(name) &&
    (reason === notStartedText || reason === notCompleteText)
  );
}
