import { UserError } from '../../base/user-error.ts';
import { EtcdError } from '../../etcd/errors.ts';
import { transientMillisMax } from '../../platform/lasting-errors.ts';
import { runStoreSteps } from '../store-steps.ts';
import { publishCas } from './published-cas.ts';
import { atStage, hasReached, stageOf, stages, withNewSet } from './root-keys.ts';
import { progressOf } from './rotation-api.ts';
import { isStepFailure, type RotationContext } from './rotation-context.ts';
import {
  deleteJoinTokens,
  readRecords,
  rotationPrefix,
  writeReport,
  writeRotation,
  type Rotation,
  type RotationRecords,
  type RotationReport,
} from './rotation-records.ts';
import { findLaggingNodes, findLaggingServers, findOutdatedObjects, isLeftBehind } from './stragglers.ts';

const pollMillis = 1000;
/** The longest wait after the first stage, in which kubelets copy the new bundle into their pods. */
const propagationSecondsMax = 5;

/**
 * One server's part in a rotation. Every server installs the keys of the current stage and reports that. The server
 * whose member leads publishes the CAs, and starts the next stage once everything has caught up.
 */
export class ServerRotation {
  readonly #context: RotationContext;
  /** When this server first saw that everything had reached `progress`, on the monotonic clock. */
  #caughtUp: { readonly progress: string; readonly atMillis: number } | undefined;

  constructor(context: RotationContext) {
    this.#context = context;
  }

  /** Runs until `signal` aborts. */
  run(signal: AbortSignal): Promise<void> {
    const { platform, etcd } = this.#context;
    const failure = 'failed to continue the CA rotation, retrying';
    return runStoreSteps(
      platform,
      etcd,
      { name: 'ca-rotation', prefix: rotationPrefix, failure, step: () => this.#step() },
      signal,
    );
  }

  /** Returns the delay until the next step. */
  async #step(): Promise<number> {
    const { platform, etcd, serverName, keys } = this.#context;
    const records = await readRecords(etcd);
    const { rotation, probeRevision: probe } = records;
    const active = rotation?.isComplete === false ? rotation : undefined;
    if (active === undefined && probe === 0) return Infinity;
    const previous = records.reports.get(serverName);
    let report: RotationReport = {};
    try {
      if (active === undefined)
        report = { probe, transportKey: await keys.adapters.ensureTransportKey(probe) };
      else {
        await this.#install(active);
        report = { progress: progressOf(active.pin, active.stage) };
        const { memberId, leader } = await etcd.status();
        if (leader === memberId) await this.#lead(active, records);
      }
    } catch (error) {
      if (error instanceof EtcdError || !isStepFailure(error)) throw error;
      // Each report triggers a step, so a message that keeps changing must not be reported at once.
      if (previous?.problem !== undefined) await platform.clock.sleep(pollMillis);
      if (error.message !== previous?.problem)
        platform.logger.warn('failed to rotate the CA, retrying', { problem: error.message });
      platform.lastingErrors?.publish({
        component: 'rotation',
        object: 'CA',
        cause: error.message,
        lifetimeMillis: transientMillisMax,
      });
      report = { ...report, problem: error.message };
    }
    if (JSON.stringify(report) !== JSON.stringify(previous)) await writeReport(etcd, serverName, report);
    return report.transportKey === undefined ? pollMillis : Infinity;
  }

  async #install({ pin, stage, servers }: Rotation): Promise<void> {
    const { platform, serverName, keys } = this.#context;
    let next = keys.current;
    if (keys.pin !== pin) {
      const sealed = servers.find(({ name }) => name === serverName)?.sealed;
      if (sealed === undefined)
        throw new UserError(`${serverName} does not have the new keys: remove it, and let it join again`);
      next = withNewSet(next, await keys.adapters.unseal(sealed));
    } else if (hasReached(stageOf(next), stage)) return;
    await keys.install(atStage(next, stage));
    platform.logger.info('installed the keys of a CA rotation', { stage });
  }

  async #lead(rotation: Rotation, records: RotationRecords): Promise<void> {
    const context = this.#context;
    const { platform, etcd, keys, keyring } = context;
    const { stage } = rotation;
    if ((await findLaggingServers(context, rotation, records)).length > 0) return;
    await keyring?.rewrap(keys.adapters.keyEncryptionKeyOf(keys.current));
    await publishCas(context);
    const stragglers = [
      ...(await findOutdatedObjects(context, rotation)),
      // A node that misses the last stage has new certificates, and drops the old CA when it returns.
      ...(stage === 'retire' ? [] : await findLaggingNodes(context, rotation)),
    ];
    if (stragglers.some((one) => !isLeftBehind(context, rotation, one))) return;
    if (rotation.isPaused || !this.#hasGraceEnded(rotation)) return;
    const next = stages[stages.indexOf(stage) + 1];
    const servers = rotation.servers.map(({ name }) => ({ name }));
    // The holder of the old CA key can create join tokens until that CA is dropped.
    const isWritten = await (next === undefined
      ? writeRotation(etcd, records, { ...rotation, isComplete: true })
      : writeRotation(etcd, records, { ...rotation, servers, stage: next }, [deleteJoinTokens]));
    if (isWritten) platform.logger.info('completed a stage of the CA rotation', { stage });
  }

  #hasGraceEnded({ pin, stage, graceSeconds }: Rotation): boolean {
    const nowMillis = this.#context.platform.clock.monotonicMillis();
    const progress = progressOf(pin, stage);
    if (this.#caughtUp?.progress !== progress) this.#caughtUp = { progress, atMillis: nowMillis };
    const seconds = {
      trust: Math.min(graceSeconds, propagationSecondsMax),
      switch: 0,
      reissue: graceSeconds,
      retire: 0,
    };
    return nowMillis - this.#caughtUp.atMillis >= seconds[stage] * 1000;
  }
}
