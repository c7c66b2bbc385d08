import type { FencingToken } from '../api/meta/fencing-token.ts';
import type { ApiClient } from '../client/api-client.ts';
import { EventRecorder } from '../client/event-recorder.ts';
import { createFencedClient } from '../client/fenced-client.ts';
import { defaultLeaderElectionTiming, LeaderElector } from '../client/leader-elector.ts';
import type { EarlyTakeover, LeaderElectorOptions, LeaderElectionTiming } from '../client/leader-elector.ts';
import { runTogether } from '../client/run-together.ts';
import { Informers } from '../client/shared-informer.ts';
import { runContained } from '../platform/containment.ts';
import type { Platform } from '../platform/platform.ts';
import { managerAccount, type ClusterSettings, type Controller } from './controller.ts';
import { StandbyHeartbeats } from './nodes/standby-heartbeats.ts';
import { controllers } from './registry.ts';
import { ControllerAccounts } from './service-accounts.ts';
import { ServedObjects } from './served-objects.ts';
import type { ControllerTiming } from './timing.ts';

/**
 * controllers/ holds the reconcile loops of kube-controller-manager. This file runs them under leader
 * election.
 *
 * Controllers reach the API only through `client` and the host only through `platform`. Pure functions
 * (`*-decision.ts`, node-health, tolerations, pod-collection) decide what to do from a snapshot of the
 * caches, and the files named after controllers apply the result.
 *
 * Invariants:
 *
 * - M1: Reconciles are level-triggered. They read the whole state and may run at any time, any number of
 *   times. reconcile(apply(reconcile(state))) does nothing.
 * - M2: A controller never creates or deletes until its cache reflects its earlier actions (expectations), so
 *   a stale cache cannot make it exceed the desired replica count.
 * - M3: Objects are identified by uid. Deletions and owner patches carry it as a precondition, and the
 *   absence of an owner or a node is confirmed with the server, not a cache. If the server has the object,
 *   the key is requeued (`recheckCreation`), because the informer may never report that object.
 * - M4: Timeouts are measured on the local monotonic clock from when a change was observed. Timestamps from
 *   other hosts are used for display, ranking and minReadySeconds, but never to evict.
 * - M5: Only the leader runs controllers, and it starts no writes after losing leadership.
 * - M6: An exception stops neither the manager nor another controller. In a reconcile, it delays only that
 *   key.
 */

export interface ControllerManagerOptions extends ClusterSettings {
  readonly client: ApiClient;
  /** Identifies this candidate in leader election. A random suffix makes it unique per process lifetime. */
  readonly identity: string;
  readonly timing: ControllerTiming;
  /**
   * Leader election timing. Defaults to the Kubernetes values: a 15 s lease, a 10 s renew deadline and a 2 s
   * retry period.
   */
  readonly leaderElection?: LeaderElectionTiming;
  readonly takeover?: EarlyTakeover | undefined;
  readonly mayLead?: LeaderElectorOptions['mayLead'];
  /**
   * Defaults to `kube-system/kube-controller-manager`. `none` disables leader election, so this must be the
   * only instance.
   */
  readonly lease?: { readonly namespace: string; readonly name: string } | 'none';
  /** The controllers to run. Defaults to all. */
  readonly controllers?: readonly Controller[] | undefined;
  /** Whether each controller uses its own service account instead of `client`. Defaults to false. */
  readonly usesServiceAccounts?: boolean;
  /** Whether a new leader continues the nodes' grace periods. Defaults to false, as in Kubernetes. */
  readonly inheritsHeartbeats?: boolean;
}

export class ControllerManager {
  readonly #platform: Platform;
  readonly #options: ControllerManagerOptions;
  readonly #identity: string;
  #elector: LeaderElector | undefined;

  constructor(platform: Platform, options: ControllerManagerOptions) {
    this.#platform = platform;
    this.#options = options;
    const incarnation = platform.random.bytes(4).toHex();
    this.#identity = `${options.identity}_${incarnation}`;
  }

  get isLeader(): boolean {
    return this.#elector?.isLeader === true;
  }

  /** Repeatedly campaigns for leadership and runs the controllers while leading, until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { client, leaderElection, lease } = this.#options;
    if (lease === 'none') return this.#lead(signal, undefined);
    while (!signal.aborted) {
      this.#elector = new LeaderElector(this.#platform, client, {
        ...(lease ?? { namespace: 'kube-system', name: 'kube-controller-manager' }),
        identity: this.#identity,
        takeover: this.#options.takeover,
        mayLead: this.#options.mayLead,
        ...(leaderElection === undefined ? {} : { timing: leaderElection }),
      });
      await this.#campaign(this.#elector, signal);
    }
  }

  /** Stands by until this candidate is elected, and then leads for one term. */
  async #campaign(elector: LeaderElector, signal: AbortSignal): Promise<void> {
    const { client, timing, inheritsHeartbeats = false, leaderElection } = this.#options;
    const { renewDeadlineMillis } = leaderElection ?? defaultLeaderElectionTiming;
    const standby = inheritsHeartbeats
      ? new StandbyHeartbeats(this.#platform, renewDeadlineMillis)
      : undefined;
    const standingBy = new AbortController();
    const onStartedLeading = (leading: AbortSignal, fencingToken: FencingToken): Promise<void> => {
      standingBy.abort();
      return this.#lead(leading, fencingToken, standby);
    };
    await Promise.all([
      standby?.run(client, timing.informerBackoff, standingBy.signal),
      elector.run({ onStartedLeading }, signal).finally(() => standingBy.abort()),
    ]);
  }

  /**
   * Runs one leadership term. Each term builds new caches, because state from before the term may be stale.
   */
  async #lead(
    signal: AbortSignal,
    fencingToken: FencingToken | undefined,
    standby?: StandbyHeartbeats,
  ): Promise<void> {
    const platform = this.#platform;
    const {
      timing,
      rootCa,
      signCertificate,
      tokenKeys,
      isReplacedToken,
      clusterCidrs,
      protectsNodeNames,
      sharedVolumesDirectory,
      verifyRejoinProof,
      serviceLb,
      findMovablePods,
    } = this.#options;
    const settings = {
      rootCa,
      signCertificate,
      tokenKeys,
      isReplacedToken,
      clusterCidrs,
      protectsNodeNames,
      sharedVolumesDirectory,
      verifyRejoinProof,
      serviceLb,
      findMovablePods,
    };
    // The fenced client stops reconciles that are in progress when leadership ends (M5).
    const client = createFencedClient(this.#options.client, signal, fencingToken);
    const informers = new Informers(client, platform, timing.informerBackoff);
    const served = new ServedObjects(client, platform, informers, timing);
    const recorder = new EventRecorder(platform, client, { component: 'controller-manager' });
    const enabled = this.#options.controllers ?? controllers;
    const accounts = new ControllerAccounts(
      platform,
      (fencingToken === undefined ? undefined : this.#options.client.withFencingToken?.(fencingToken)) ??
        this.#options.client,
    );
    const usesAccounts = this.#options.usesServiceAccounts === true;
    const accountOf = ({ name, account = name }: Controller): string => account;
    const runs = enabled.map((controller) => {
      const logger = platform.logger.with({ controller: controller.name });
      const account = accountOf(controller);
      const controllerClient =
        usesAccounts && account !== managerAccount
          ? createFencedClient(accounts.clientOf(account), signal, fencingToken, () =>
              accounts.ensureToken(account, signal),
            )
          : client;
      const context = { platform, client: controllerClient, informers, served, recorder, timing, logger };
      const run = controller.start({ ...context, ...settings, standby, controller: controller.name });
      return (each: AbortSignal) => runContained(platform, controller.name, run, each);
    });
    if (usesAccounts)
      runs.push((each) => runContained(platform, 'controller-tokens', () => accounts.run(each), each));
    const runControllers = async (controlling: AbortSignal): Promise<void> => {
      if (await informers.waitForSync(controlling))
        await runTogether([(each) => served.run(each), ...runs], controlling);
    };
    await runTogether([(each) => informers.run(each), (each) => recorder.run(each), runControllers], signal);
  }
}
