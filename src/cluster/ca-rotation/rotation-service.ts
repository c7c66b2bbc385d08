import { must } from '../../base/assert.ts';
import { certificateBlocks } from '../../base/pem.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import { errorResponse, jsonResponse } from '../join/join-service.ts';
import { caBundleOf, hasReached, stageOf } from './root-keys.ts';
import {
  graceSecondsDefault,
  graceSecondsMax,
  labelOf,
  nodeTrustPath,
  rotationPath,
  skipPath,
  type NodeTrust,
  type RotationStatus,
  type Straggler,
  isSkippable,
} from './rotation-api.ts';
import { isStepFailure, type RotationContext } from './rotation-context.ts';
import {
  deleteJoinTokens,
  probeKey,
  readRecords,
  writeProbe,
  writeRotation,
  type Rotation,
  type RotationRecords,
} from './rotation-records.ts';
import {
  findLaggingNodes,
  findLaggingServers,
  findNodes,
  findOutdatedObjects,
  isLeftBehind,
} from './stragglers.ts';

/** How long the servers have to respond to a probe, and new nodes to report. */
const probeTimeoutMillis = 10_000;
const probePollMillis = 200;

/** The server side of `drydock certs rotate-ca`. It starts a rotation, and ServerRotation does the rest. */
export class RotationService {
  readonly #context: RotationContext;

  constructor(context: RotationContext) {
    this.#context = context;
  }

  /** Resolves with undefined for a request that is not for this service. */
  async handle({ method, path }: HttpServerRequest): Promise<HttpResponse | undefined> {
    const [route, query] = path.split('?');
    try {
      switch (`${method} ${route}`) {
        case `GET ${nodeTrustPath}`:
          return await this.#nodeTrust();
        case `GET ${rotationPath}`:
          return jsonResponse(200, await this.#status(await readRecords(this.#context.etcd)));
        case `POST ${rotationPath}`:
          return await this.#startOrResume(new URLSearchParams(query));
        case `POST ${skipPath}`:
          return await this.#skip(new URLSearchParams(query).get('stage'));
        default:
          return undefined;
      }
    } catch (error) {
      if (!isStepFailure(error)) throw error;
      return errorResponse(503, error.message);
    }
  }

  /**
   * Reports whether a server may join, and cancels a start that is in progress. After a true result, every rotation
   * therefore includes the members that were added before the call. Rejects with EtcdError.
   */
  async admitsServer(): Promise<boolean> {
    const { etcd } = this.#context;
    await etcd.deleteRange({ key: probeKey });
    return (await readRecords(etcd)).rotation?.isComplete !== false;
  }

  async #nodeTrust(): Promise<HttpResponse> {
    const { etcd, keys } = this.#context;
    const { rotation } = await readRecords(etcd);
    if (rotation === undefined) return jsonResponse(200, {} satisfies NodeTrust);
    const [stage, bundle] = [stageOf(keys.current), caBundleOf(keys.current)];
    // A node must not return to an earlier stage.
    if (keys.pin !== rotation.pin || !hasReached(stage, rotation.stage))
      return errorResponse(503, 'this server has not reached the current stage of the CA rotation');
    const issuers = [bundle, keys.adapters.readDerivedCas().kubeletServing]
      .map((pem) => certificateBlocks(pem)[0])
      .join('\n');
    return jsonResponse(200, { rotation: { pin: keys.pin, stage, bundle, issuers } } satisfies NodeTrust);
  }

  async #startOrResume(query: URLSearchParams): Promise<HttpResponse> {
    const { etcd } = this.#context;
    const grace = query.get('grace');
    if (grace !== null && !(/^\d+$/.test(grace) && Number(grace) <= graceSecondsMax))
      return errorResponse(400, `invalid grace "${grace}": expected 0 to ${graceSecondsMax} seconds`);
    const options = {
      isPaused: query.get('pause') === 'true',
      ...(grace !== null && { graceSeconds: Number(grace) }),
    };
    const records = await readRecords(etcd);
    const { rotation } = records;
    if (rotation?.isComplete !== false)
      return this.#start(records, { graceSeconds: graceSecondsDefault, ...options });
    if (options.isPaused && rotation.stage !== 'trust')
      return errorResponse(
        409,
        'cannot pause the rotation: the new CA already signs. Resume it without --pause',
      );
    return writeResponse(await writeRotation(etcd, records, { ...rotation, ...options }));
  }

  async #start(
    before: RotationRecords,
    options: Pick<Rotation, 'isPaused' | 'graceSeconds'>,
  ): Promise<HttpResponse> {
    const { platform, etcd, keys, listServers } = this.#context;
    const { clock } = platform;
    const probe = await writeProbe(etcd, before);
    const deadlineMillis = clock.monotonicMillis() + probeTimeoutMillis;
    for (;;) {
      const records = await readRecords(etcd);
      if (records.probeRevision !== probe) return writeResponse(false);
      const names = await listServers();
      const obstacle = await this.#findObstacle(names, records);
      if (obstacle === undefined) {
        const set = await keys.adapters.generate();
        const servers = await Promise.all(
          names.map(async (name) => ({
            name,
            sealed: await keys.adapters.seal(set, must(records.reports.get(name)?.transportKey)),
          })),
        );
        const pin = keys.adapters.pinOf(set.ca);
        const rotation: Rotation = {
          ...options,
          pin,
          stage: 'trust',
          isComplete: false,
          servers,
          skipped: [],
        };
        return writeResponse(await writeRotation(etcd, records, rotation, [deleteJoinTokens]));
      }
      if (clock.monotonicMillis() > deadlineMillis)
        return errorResponse(409, `cannot rotate the CA: ${obstacle}`);
      await clock.sleep(probePollMillis);
    }
  }

  /** Returns why some host could not follow a rotation, or undefined if all can. */
  async #findObstacle(
    servers: readonly string[],
    { reports, probeRevision }: RotationRecords,
  ): Promise<string | undefined> {
    const silent = servers
      .filter((name) => reports.get(name)?.probe !== probeRevision)
      .map((name) => [name, reports.get(name)?.problem].filter(Boolean).join(': '));
    if (silent.length > 0)
      return `these servers are down or lack pki/ca.key: ${silent.join(', ')}. Start them, or remove them with \`drydock server remove\``;
    const unreported = await findNodes(this.#context.client, (progress) => progress === undefined);
    const agentless = unreported.filter((name) => !this.#context.isNodeRevoked(name));
    if (agentless.length > 0)
      return `no agent has reported for these nodes: ${agentless.join(', ')}. Start their agents, or remove them with \`kubectl delete node\``;
    return undefined;
  }

  async #skip(stage: string | null): Promise<HttpResponse> {
    const { etcd } = this.#context;
    const records = await readRecords(etcd);
    const { rotation } = records;
    const status = await this.#status(records);
    if (rotation === undefined || status.stage !== stage) return writeResponse(false);
    const required = status.waitingFor.filter((one) => !isSkippable(one));
    if (required.length > 0) return errorResponse(409, `cannot skip ${required.map(labelOf).join(', ')}`);
    const skipped = [...rotation.skipped, ...status.waitingFor.map(labelOf)];
    return writeResponse(await writeRotation(etcd, records, { ...rotation, skipped }));
  }

  async #status(records: RotationRecords): Promise<RotationStatus> {
    const context = this.#context;
    const { rotation } = records;
    if (rotation === undefined)
      return { stage: 'none', pin: context.keys.pin, paused: false, waitingFor: [], leftBehind: [] };
    const stragglers: Straggler[] = [];
    if (!rotation.isComplete) {
      stragglers.push(...(await findLaggingServers(context, rotation, records)));
      if (stragglers.length === 0) {
        stragglers.push(...(await findOutdatedObjects(context, rotation)));
        // The leader may have installed its keys, and fail to publish them.
        for (const name of await context.listServers()) {
          const problem = records.reports.get(name)?.problem;
          if (problem !== undefined) stragglers.push({ kind: 'server', name, problem });
        }
      }
    }
    stragglers.push(...(await findLaggingNodes(context, rotation)));
    const isSkipped = (one: Straggler): boolean => isLeftBehind(context, rotation, one);
    return {
      stage: rotation.isComplete ? 'complete' : rotation.stage,
      pin: rotation.pin,
      paused: rotation.isPaused,
      waitingFor: stragglers.filter((one) => !isSkipped(one)),
      leftBehind: stragglers.filter(isSkipped),
    };
  }
}

function writeResponse(isWritten: boolean): HttpResponse {
  return isWritten
    ? jsonResponse(200, {})
    : errorResponse(503, 'the rotation or the set of servers has changed in the meantime: try again');
}
