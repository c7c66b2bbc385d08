import { equalJson, mapOf, textOf, type JsonMap } from '../../api/formats/json.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { percentDecoded } from '../../base/percent.ts';
import { isRequestError } from '../../controllers/request-error.ts';
import { addressOf } from '../../etcd/membership/cluster.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { ClusterMember } from '../../etcd/membership/membership.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { Credential, Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { formatAddress, httpsUrl } from '../address.ts';
import type { RemovalReport } from '../revocation/revocation-api.ts';
import { serverNameOf, type StoreMembership } from '../server/store.ts';
import {
  serverUser,
  sharedSettingsOf,
  type ServerMember,
  type ServerSettings,
  type SharedSettings,
} from '../settings.ts';
import { learnerSilenceMillisMax, LearnerSlot } from './learner-slot.ts';
import { oldestPeerHeader, oldestPeerPath, oldestPeerRelease, tooOldMessage } from './oldest-peer.ts';
import { probePort } from './port-probe.ts';
import type { RootKeys } from '../ca-rotation/root-keys.ts';

/**
 * join/ is the protocol with which hosts join a cluster. The first server bootstraps the cluster, other hosts
 * join with a token, and any server can be removed again. This file is the server side.
 *
 * Invariants:
 * - H1: Both sides authenticate. The host verifies the cluster against the token's pin before it sends a
 *   secret, and the cluster verifies the host's token.
 * - H2: A token is needed only once. After that, the stored configuration defines the host's identity,
 *   regardless of flags.
 * - H3: A server votes only once it has the data. It joins as a learner and is then promoted.
 * - H4: Every step can be interrupted and repeated.
 */

/** The paths that drydock adds to the API server. RBAC authorizes requests for them. */
export const joinPath = '/drydock/join';
export const membersPath = '/drydock/members';

/** The request of a host that wants to join as a server. */
export interface JoinRequest {
  readonly name: string;
  readonly peerAddress: Address;
  /** The host's own settings that cluster-info does not publish. */
  readonly settings: { readonly admission?: unknown };
  /** Set if the host sends `nonce` on its peer port and on `apiPort`, so that the cluster can test its address. */
  readonly probe?: { readonly nonce: string; readonly apiPort: number };
}

/** The response to the request `{ listPeers: true }`: the addresses that a joining server must be able to reach. */
export interface PeersResponse {
  readonly peers: readonly Address[];
}

/** A server of `drydock up` omits `ca`, which the joining server has from cluster-info. */
type JoinKeys = Omit<RootKeys, 'ca'> & { readonly ca?: string };

/** Everything that a joining server needs, including the cluster's private keys. */
export interface JoinResponse extends JoinKeys {
  readonly cluster: SharedSettings & Pick<ServerSettings, 'clusterToken' | 'members'>;
}

export interface JoinServiceAdapters {
  /** Returns the keys for a server that joins. Undefined if the environment has none, so that no server can join. */
  readonly readClusterKeys: (() => JoinKeys) | undefined;
  /** Handles the paths for backups, and resolves with undefined for others. Undefined if they are not served. */
  readonly serveBackups: ((request: HttpServerRequest) => Promise<HttpResponse | undefined>) | undefined;
}

/** Keeps the revocations in step with the membership. Both methods reject with EtcdError, ApiError or NetworkError. */
export interface MemberRevocations {
  /** Removes a member and revokes its certificates. */
  removeServer(member: ClusterMember, caller: Credential | undefined): Promise<RemovalReport>;
  /** Accepts the certificates that a new member issues from now on, even if a removed server had its name. */
  admitServer(name: string): Promise<void>;
}

export interface JoinServiceOptions {
  readonly revocations?: MemberRevocations | undefined;
  readonly platform: Platform;
  readonly settings: ServerSettings;
  readonly administration: StoreMembership;
  readonly adapters: JoinServiceAdapters;
  /** Returns false during a CA rotation. Undefined if the CA cannot be rotated. */
  readonly admitsServer?: (() => Promise<boolean>) | undefined;
}

/** A store member, as the CLI displays it. */
export interface ListedMember {
  readonly name: string;
  readonly id: string;
  readonly peerUrl: string;
  readonly votes: boolean;
}

/** Returns the handler for drydock's own paths. The handler resolves with undefined for any other request. */
export function joinService(
  options: JoinServiceOptions,
): (request: HttpServerRequest) => Promise<HttpResponse | undefined> {
  const { administration, revocations } = options;
  const { readClusterKeys, serveBackups } = options.adapters;
  const slot = new LearnerSlot(options.platform, administration);
  const handle = async ({
    method,
    path,
    headers,
    body,
    identity,
  }: HttpServerRequest): Promise<HttpResponse | undefined> => {
    if (path === oldestPeerPath && method === 'GET') return jsonResponse(200, { oldestPeerRelease });
    if (path === joinPath && method === 'POST' && readClusterKeys !== undefined) {
      if (headers[oldestPeerHeader] === undefined) return errorResponse(409, tooOldMessage('this server'));
      const fields = parseBody(body);
      if (fields['listPeers'] === true) return jsonResponse(200, await listPeers(options));
      return handleJoin(options, slot, readClusterKeys, readJoinRequest(fields));
    }
    if (path === membersPath && method === 'GET') {
      const members = await administration.members();
      return jsonResponse(200, members.map(toListedMember));
    }
    if (path.startsWith(`${membersPath}/`) && method === 'DELETE') {
      const name = percentDecoded(path.slice(membersPath.length + 1));
      const members = await administration.members();
      const member = members.find((one) => serverNameOf(one) === name);
      if (member === undefined) {
        return errorResponse(
          404,
          `server ${name} not found: the servers are ${members.map(serverNameOf).join(', ')}`,
        );
      }
      if (members.length === 1) {
        return errorResponse(
          409,
          `cannot remove ${name}, because it is the only server and has all the data: join another server first`,
        );
      }
      const report = await (revocations?.removeServer(member, identity) ?? administration.remove(member.id));
      return jsonResponse(200, { ...toListedMember(member), ...report });
    }
    return undefined;
  };
  return async (request) => {
    try {
      return (await handle(request)) ?? (await serveBackups?.(request));
    } catch (error) {
      if (!(error instanceof EtcdError || isRequestError(error))) throw error;
      // Another server is joining, or one is down. A retry may succeed.
      return errorResponse(503, error.message);
    }
  };
}

/** Omits the voters that are down, which the joining server would otherwise blame on its network. */
async function listPeers({ platform, settings, administration }: JoinServiceOptions): Promise<PeersResponse> {
  const voters = (await administration.members()).filter(({ learner }) => !learner).flatMap(toServerMember);
  const running = await Promise.all(
    voters.map(async ({ name, peerAddress }) =>
      name === settings.name || (await probePort(platform, peerAddress)) === undefined ? [peerAddress] : [],
    ),
  );
  return { peers: running.flat() };
}

async function findUnreachablePort(
  platform: Platform,
  { peerAddress, probe }: JoinRequest,
): Promise<string | undefined> {
  if (probe === undefined) return undefined;
  const problems = await Promise.all(
    [peerAddress, { ...peerAddress, port: probe.apiPort }].map(async (address) => {
      const problem = await probePort(platform, address, probe.nonce);
      if (problem === undefined) return [];
      return `it cannot reach this host at ${formatAddress(address)} (${problem}): open TCP ports ${peerAddress.port} and ${probe.apiPort} in this host's firewall (see \`drydock check --server URL\`), or specify another address with --advertise-address`;
    }),
  );
  return problems.flat()[0];
}

async function handleJoin(
  { platform, settings, administration, revocations, admitsServer }: JoinServiceOptions,
  slot: LearnerSlot,
  readClusterKeys: NonNullable<JoinServiceAdapters['readClusterKeys']>,
  request: JoinRequest | undefined,
): Promise<HttpResponse> {
  if (request === undefined)
    return errorResponse(400, 'invalid join request: expected a name and a peerAddress');
  const conflict = findSettingsConflict(settings, request);
  if (conflict !== undefined) return errorResponse(409, conflict);
  if (admitsServer !== undefined && !(await admitsServer())) return rotationInProgress();
  const { name, peerAddress } = request;
  const peerUrl = httpsUrl(peerAddress);
  const known = (await administration.members()).find(
    (one) => serverNameOf(one) === name || one.peerUrls.includes(peerUrl),
  );
  // A member that was added but never started has no name. It may request again, even from another address.
  if (known !== undefined && known.name !== '') {
    const flag = serverNameOf(known) === name ? '--name' : '--advertise-address';
    return errorResponse(
      409,
      `the cluster already has a server ${serverNameOf(known)} at ${known.peerUrls.join(', ')}: choose another ${flag}, or, if that server is permanently lost, run \`drydock server remove ${serverNameOf(known)}\` first`,
    );
  }
  const unreachable = await findUnreachablePort(platform, request);
  if (unreachable !== undefined) return errorResponse(409, unreachable);
  if (known === undefined || serverNameOf(known) !== name || !known.peerUrls.includes(peerUrl)) {
    if (known !== undefined) await administration.remove(known.id);
    const learner = await slot.tryFree();
    if (learner !== undefined) {
      return errorResponse(
        503,
        `the server ${serverNameOf(learner)} has not finished joining; it is removed if it does not run within ${learnerSilenceMillisMax / 1000} s`,
      );
    }
    await administration.add(peerUrl, serverUser(name));
  }
  if (admitsServer !== undefined && !(await admitsServer())) {
    // A rotation has started without the new member.
    const added = (await administration.members()).find((one) => serverNameOf(one) === name);
    if (added?.name === '') await administration.remove(added.id);
    return rotationInProgress();
  }
  slot.renew();
  if (revocations !== undefined) await revocations.admitServer(name);
  const { clusterToken } = settings;
  const handle: JoinResponse = {
    cluster: {
      clusterToken,
      members: (await administration.members()).flatMap(toServerMember),
      ...sharedSettingsOf(settings),
    },
    ...readClusterKeys(),
  };
  return jsonResponse(200, handle);
}

function findSettingsConflict(own: SharedSettings, { settings }: JoinRequest): string | undefined {
  if (settings.admission !== undefined && !equalJson(settings.admission, own.admission ?? {}))
    return "--admission-control-config-file differs from that server's configuration: use the same file, or remove the setting to adopt that configuration";
  return undefined;
}

function rotationInProgress(): HttpResponse {
  return errorResponse(503, 'a CA rotation is in progress; see `drydock certs rotate-ca --status`');
}

function parseBody(body: Uint8Array): JsonMap {
  try {
    return mapOf(JSON.parse(decodeUtf8(body)));
  } catch {
    return {};
  }
}

function isPort(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value > 0 && value <= 65_535;
}

function readJoinRequest({ name, peerAddress, settings, probe }: JsonMap): JoinRequest | undefined {
  const { nonce, apiPort } = mapOf(probe);
  const { host, port } = mapOf(peerAddress);
  if (!/^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/.test(textOf(name))) return undefined;
  if (!/^[\w.:-]+$/.test(textOf(host)) || !isPort(port)) return undefined;
  return {
    name: textOf(name),
    peerAddress: { host: textOf(host), port },
    settings: mapOf(settings),
    ...(isPort(apiPort) && { probe: { nonce: textOf(nonce), apiPort } }),
  };
}

function toServerMember(member: ClusterMember): ServerMember[] {
  const peerAddress = addressOf(member.peerUrls[0] ?? '');
  return peerAddress === undefined
    ? []
    : [{ name: serverNameOf(member), peerAddress, user: serverUser(serverNameOf(member)) }];
}

export function toListedMember(member: ClusterMember): ListedMember {
  return {
    name: serverNameOf(member),
    id: member.id,
    peerUrl: member.peerUrls[0] ?? '',
    votes: !member.learner,
  };
}

export function jsonResponse(status: number, value: unknown): HttpResponse {
  return { status, headers: { 'content-type': 'application/json' }, body: encodeUtf8(JSON.stringify(value)) };
}

export function errorResponse(status: number, message: string): HttpResponse {
  return jsonResponse(status, { message });
}
