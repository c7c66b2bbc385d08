import { mapOf, textOf } from '../../api/formats/json.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { percentDecoded } from '../../base/percent.ts';
import { addressOf } from '../../etcd/membership/cluster.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { ClusterMember } from '../../etcd/membership/membership.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import { httpsUrl } from '../address.ts';
import { serverNameOf, type StoreMembership } from '../server/store.ts';
import { serverUser, type ServerMember, type ServerSettings } from '../settings.ts';

/**
 * hosts/: a cluster of several machines: the first server founds it, others join by a token, and each can leave again.
 *
 * Boundary: what happens before a server or an agent runs (who it is, whom it trusts, its certificates) and what people do to a cluster from
 * one of its hosts. What servers and agents do is elsewhere: here are only files, requests and the sentences that say what went wrong.
 *
 * Invariants
 *   H1  Nobody is trusted who has not proved himself: the cluster by the token's pin before anything secret is sent, the machine by its token.
 *   H2  A token is needed once. Who has a configuration is who it says, whatever flags it is started with.
 *   H3  A server has a vote only once it has the data: it comes as a learner and is promoted.
 *   H4  Every step can be cut off and done again.
 */

/** Paths of the API server that are drydock's own. Who may do what is for RBAC. */
export const joinPath = '/drydock/join';
export const membersPath = '/drydock/members';
export const snapshotPath = '/drydock/snapshot';

/** What a machine says that wants to be a server. */
export interface JoinRequest {
  readonly name: string;
  readonly peerAddress: Address;
}

/** All that it needs for that, the cluster's keys too. */
export interface JoinAnswer {
  readonly cluster: Pick<
    ServerSettings,
    'clusterToken' | 'members' | 'serviceCidr' | 'clusterCidr' | 'failover'
  >;
  /** The authority's, as PEM: every server can sign. */
  readonly authorityKey: string;
  /** By which service accounts' tokens are signed. */
  readonly tokenKey: string;
}

export interface JoinServiceAdapters {
  /** Returns the keys for a server that joins. Undefined if the environment has none, so that no server can join. */
  readonly readClusterKeys: (() => Pick<JoinAnswer, 'authorityKey' | 'tokenKey'>) | undefined;
  /** Returns a snapshot of the store in the format of `etcdctl snapshot save`. Undefined if none is served. */
  readonly openSnapshot: (() => Promise<AsyncIterable<Uint8Array>>) | undefined;
}

export interface JoinServiceOptions {
  readonly settings: ServerSettings;
  readonly administration: StoreMembership;
  readonly adapters: JoinServiceAdapters;
}

/** A member of the store, for people. */
export interface ListedMember {
  readonly name: string;
  readonly id: string;
  readonly peerUrl: string;
  readonly votes: boolean;
}

/** Answers drydock's own paths; undefined: it is none of them. */
export function joinService(
  options: JoinServiceOptions,
): (request: HttpServerRequest) => Promise<HttpResponse | undefined> {
  const { administration } = options;
  const { readClusterKeys, openSnapshot } = options.adapters;
  const answer = async ({ method, path, body }: HttpServerRequest): Promise<HttpResponse | undefined> => {
    if (path === joinPath && method === 'POST' && readClusterKeys !== undefined)
      return admit(options, readClusterKeys, readJoinRequest(body));
    if (path === membersPath && method === 'GET') {
      const members = await administration.members();
      return json(200, members.map(listed));
    }
    if (path === snapshotPath && method === 'GET' && openSnapshot !== undefined) {
      return {
        status: 200,
        headers: { 'content-type': 'application/octet-stream' },
        body: await openSnapshot(),
      };
    }
    if (path.startsWith(`${membersPath}/`) && method === 'DELETE') {
      const name = percentDecoded(path.slice(membersPath.length + 1));
      const members = await administration.members();
      const member = members.find((one) => serverNameOf(one) === name);
      if (member === undefined) {
        return refusal(404, `there is no server ${name}: there are ${members.map(serverNameOf).join(', ')}`);
      }
      if (members.length === 1) {
        return refusal(
          409,
          `${name} is the only server, and everything is on it: \`drydock uninstall\` removes it`,
        );
      }
      await administration.remove(member.id);
      return json(200, listed(member));
    }
    return undefined;
  };
  return async (request) => {
    try {
      return await answer(request);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      // Another one is joining, or a server is down: in a while it may go.
      return refusal(503, error.message);
    }
  };
}

async function admit(
  { settings, administration }: JoinServiceOptions,
  readClusterKeys: NonNullable<JoinServiceAdapters['readClusterKeys']>,
  request: JoinRequest | undefined,
): Promise<HttpResponse> {
  if (request === undefined)
    return refusal(400, 'a server that joins says its name and where its store listens');
  const { name, peerAddress } = request;
  const peerUrl = httpsUrl(peerAddress);
  const known = (await administration.members()).find(
    (one) => serverNameOf(one) === name || one.peerUrls.includes(peerUrl),
  );
  // One that was announced and never came asks again, perhaps from another address.
  if (known !== undefined && known.name !== '') {
    return refusal(
      409,
      `the cluster has a server ${serverNameOf(known)} at ${known.peerUrls.join(', ')}: choose another --name, or, if it is gone for good, \`drydock server remove ${serverNameOf(known)}\` first`,
    );
  }
  if (known === undefined || serverNameOf(known) !== name || !known.peerUrls.includes(peerUrl)) {
    if (known !== undefined) await administration.remove(known.id);
    await administration.add(peerUrl, serverUser(name));
  }
  const { clusterToken, serviceCidr, clusterCidr, failover } = settings;
  const answer: JoinAnswer = {
    cluster: {
      clusterToken,
      members: (await administration.members()).flatMap(configured),
      serviceCidr,
      ...(clusterCidr !== undefined && { clusterCidr }),
      failover,
    },
    ...readClusterKeys(),
  };
  return json(200, answer);
}

function readJoinRequest(body: Uint8Array): JoinRequest | undefined {
  let value: unknown;
  try {
    value = JSON.parse(decodeUtf8(body));
  } catch {
    return undefined;
  }
  const { name, peerAddress } = mapOf(value);
  const { host, port } = mapOf(peerAddress);
  if (!/^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/.test(textOf(name)) || textOf(host) === '') return undefined;
  if (typeof port !== 'number' || !(port > 0 && port <= 65_535)) return undefined;
  return { name: textOf(name), peerAddress: { host: textOf(host), port } };
}

function configured(member: ClusterMember): ServerMember[] {
  const peerAddress = addressOf(member.peerUrls[0] ?? '');
  return peerAddress === undefined
    ? []
    : [{ name: serverNameOf(member), peerAddress, user: serverUser(serverNameOf(member)) }];
}

function listed(member: ClusterMember): ListedMember {
  return {
    name: serverNameOf(member),
    id: member.id,
    peerUrl: member.peerUrls[0] ?? '',
    votes: !member.learner,
  };
}

function json(status: number, value: unknown): HttpResponse {
  return { status, headers: { 'content-type': 'application/json' }, body: encodeUtf8(JSON.stringify(value)) };
}

function refusal(status: number, message: string): HttpResponse {
  return json(status, { message });
}
