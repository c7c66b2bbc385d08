import { parseYaml } from '../../api/yaml/document.ts';
import { listOf, mapOf, textOf, type JsonMap } from '../../api/formats/json.ts';
import { decodeBase64, unwrapBase64 } from '../../base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { readAll } from '../../client/server-pool.ts';
import { signatureOf, signaturePrefix } from '../../api/tokens/cluster-info-signature.ts';
import { backdateMillis } from '../../platform/credentials.ts';
import { clockRemedy, isValidityFailure, NetworkError } from '../../platform/errors.ts';
import type { HttpRequestOptions } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { UserError } from '../../base/user-error.ts';
import type { FailoverProfile } from '../timing.ts';
import { httpsUrl } from '../address.ts';
import { customNetworkOf, type ClusterNetwork } from '../cluster-network.ts';
import { bearerOf, type JoinToken } from './join-token.ts';
import { certificateBlocks } from '../../base/pem.ts';

const path = '/api/v1/namespaces/kube-public/configmaps/cluster-info';
/** How long to retry. A server that has just started has not published cluster-info yet. */
const discoveryTimeoutMillis = 20_000;
/** How long to retry if the certificate lacks the address. A server may be about to adopt another's `--tls-san`. */
const missingNameTimeoutMillis = 3000;
const retryMillis = 250;

/** The key of cluster-info that lists the pins of the CAs that rotations have replaced. */
export const previousPinsKey = 'drydock-previous-ca-pins';

/** What a joining host has learned about a cluster by using its token. */
export interface DiscoveredCluster {
  readonly server: Address;
  /** The certificate of the cluster CA, as PEM. During a rotation, the other trusted CA follows it. */
  readonly ca: string;
  readonly previousPins: readonly string[];
  /** A Platform that trusts the cluster CA and has no client certificate. */
  readonly platform: Platform;
  readonly serviceCidr: string;
  /** Undefined if the cluster was created by a release that did not publish it. */
  readonly clusterCidr: string | undefined;
  readonly failover: FailoverProfile;
  readonly network: ClusterNetwork | undefined;
}

export interface DiscoveryAdapters {
  /** Returns the SHA-256 of the public key of a CA certificate, in hex. */
  readonly pinOf: (ca: string) => string;
  /** Returns a Platform without a client certificate that trusts the CA `ca`, or no CA if it is undefined. */
  readonly platformTrusting: (ca: string | undefined) => Platform;
}

/** Parses `https://HOST:PORT`. The port defaults to 6443. @throws UserError naming the flag */
export function parseServerUrl(flag: string, url: string): Address {
  const [, bracketed, plain, port = '6443'] =
    /^(?:https:\/\/)?(?:\[([0-9a-fA-F:.]+)\]|([^/:[\]]+))(?::(\d{1,5}))?\/?$/.exec(url) ?? [];
  const host = bracketed ?? plain;
  if (host === undefined || Number(port) > 65_535) {
    throw new UserError(`invalid ${flag} "${url}": expected a URL such as https://10.0.0.1:6443`, {
      exitCode: 2,
    });
  }
  return { host, port: Number(port) };
}

/**
 * Fetches the cluster CA from a server, and trusts it only if it matches the token's pin.
 *
 * @throws UserError if the server does not respond or belongs to another cluster
 */
export async function discoverCluster(
  server: Address,
  token: JoinToken,
  { pinOf, platformTrusting }: DiscoveryAdapters,
): Promise<DiscoveredCluster> {
  const untrusting = platformTrusting(undefined);
  // The server is not authenticated yet, so its response is validated against the token.
  const unverified = await fetchClusterInfo(untrusting, server, {
    ca: '',
    serverName: '',
    isUnchecked: true,
  });
  // The pin covers only the first certificate, so no other may authenticate the server.
  const ca = `${certificateBlocks(extractCa(unverified, server))[0]}\n`;
  if (previousPinsIn(unverified).includes(token.pin) && pinOf(ca) !== token.pin) {
    throw new UserError(
      `the CA of ${httpsUrl(server)} has been rotated since the token ${token.id} was created: create a new one with \`drydock token create\` on a server`,
    );
  }
  if (pinOf(ca) !== token.pin) {
    throw new UserError(
      `${httpsUrl(server)} belongs to a different cluster than the token (its CA has the pin ${pinOf(ca).slice(0, 12)}…, the token has ${token.pin.slice(0, 12)}…): correct the address, or create a token there with \`drydock token create\``,
    );
  }
  // Fetches it again, now over an authenticated connection.
  const info = await fetchClusterInfo(platformTrusting(ca), server, 'unnamed');
  const bundle = extractCa(info, server);
  const { serviceCidr, clusterCidr, failover, network } = mapOf(JSON.parse(textOf(info['drydock']) || '{}'));
  return {
    server,
    ca: bundle,
    previousPins: previousPinsIn(info),
    platform: platformTrusting(bundle),
    serviceCidr: textOf(serviceCidr),
    clusterCidr: textOf(clusterCidr) || undefined,
    failover: failover === 'fast' ? 'fast' : 'default',
    network: customNetworkOf(mapOf(network)),
  };
}

/**
 * Returns the pin of the CA that the server presents, once the server has proved that it knows the token. As with
 * kubeadm's token-based discovery, the proof is the token's signature of cluster-info, so the token is not sent.
 *
 * @throws UserError if the server does not respond or does not know the token
 */
export async function discoverPin(
  server: Address,
  token: Omit<JoinToken, 'pin'>,
  { pinOf, platformTrusting }: DiscoveryAdapters,
): Promise<string> {
  const platform = platformTrusting(undefined);
  const deadlineMillis = platform.clock.monotonicMillis() + discoveryTimeoutMillis;
  // A cluster that has just started has not signed yet.
  for (;;) {
    const info = await fetchClusterInfo(platform, server, { ca: '', serverName: '', isUnchecked: true });
    if (info[signaturePrefix + token.id] === signatureOf(textOf(info['kubeconfig']), token))
      return pinOf(extractCa(info, server));
    if (platform.clock.monotonicMillis() > deadlineMillis) {
      throw new UserError(
        `${httpsUrl(server)} does not know the token: use the secret with which the first server was created, or create a token with \`drydock token create\` on a server`,
      );
    }
    await platform.clock.sleep(retryMillis);
  }
}

/** Returns the data of the `cluster-info` ConfigMap. */
async function fetchClusterInfo(
  platform: Platform,
  server: Address,
  tls: HttpRequestOptions['tls'],
): Promise<JsonMap> {
  const request = { method: 'GET', path, headers: { accept: 'application/json' }, body: new Uint8Array(0) };
  const deadlineMillis = platform.clock.monotonicMillis() + discoveryTimeoutMillis;
  const nameDeadlineMillis = platform.clock.monotonicMillis() + missingNameTimeoutMillis;
  for (;;) {
    let problem: string;
    try {
      const response = await platform.network.http.request(server, request, { tls, timeoutMillis: 3000 });
      const text = decodeUtf8(await readAll(response));
      if (response.status === 200) {
        if (tls === 'unnamed') warnOfClockDifference(platform, response.headers['date']);
        return mapOf(mapOf(JSON.parse(text))['data']);
      }
      problem = `status ${response.status}`;
      // A new cluster responds with 403 until it has created the role that makes cluster-info public.
      const isLate = platform.clock.monotonicMillis() > deadlineMillis;
      if (response.status === 401 || (response.status === 403 && isLate))
        throw notJoinableError(server, problem);
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      problem = error.message;
    }
    const lacksName = problem.includes('altnames');
    if (platform.clock.monotonicMillis() > (lacksName ? nameDeadlineMillis : deadlineMillis)) {
      const remedy = lacksName
        ? `the server advertises another address. If the other hosts cannot reach that one, restart the server with --advertise-address ${server.host}; for a DNS name, a load balancer or NAT, start a server with --tls-san ${server.host}`
        : isValidityFailure(problem)
          ? clockRemedy
          : `check that \`drydock server\` is running there and that no firewall blocks port ${server.port}`;
      throw new UserError(`failed to fetch cluster-info from ${httpsUrl(server)} (${problem}): ${remedy}`);
    }
    await platform.clock.sleep(retryMillis);
  }
}

/** Servers reject the certificate of a joining server whose clock is ahead, and TLS does not report why. */
function warnOfClockDifference({ clock, logger }: Platform, serverTime: string | undefined): void {
  if (serverTime !== undefined && Math.abs(clock.wallMillis() - Date.parse(serverTime)) > backdateMillis)
    logger.warn("this host's clock differs from the server's", { serverTime, remedy: clockRemedy });
}

function previousPinsIn(info: JsonMap): readonly string[] {
  return textOf(info[previousPinsKey]).match(/\w+/g) ?? [];
}

function extractCa(info: JsonMap, server: Address): string {
  const config = parseYaml(textOf(info['kubeconfig']));
  const [cluster] = listOf(mapOf(config)['clusters']);
  const encoded = textOf(mapOf(mapOf(cluster)['cluster'])['certificate-authority-data']);
  const ca = decodeUtf8(decodeBase64(unwrapBase64(encoded)) ?? emptyBytes);
  if (certificateBlocks(ca).length === 0)
    throw notJoinableError(server, 'cluster-info has no CA certificate');
  return ca;
}

function notJoinableError(server: Address, reason: string): UserError {
  return new UserError(
    `${httpsUrl(server)} does not allow hosts to join (${reason}): check that it is a \`drydock server\``,
  );
}

/** Returns the error for a token that the API server rejected. */
export function tokenRejectedError(server: Address, { id }: JoinToken): UserError {
  return new UserError(
    `${httpsUrl(server)} rejected the token ${id}, which is unknown or has expired (after a day, by default): create a new one with \`drydock token create\` on a server`,
  );
}

export function bearerHeader(token: JoinToken): string {
  return `Bearer ${bearerOf(token)}`;
}
