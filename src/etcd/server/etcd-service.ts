/** This directory exposes a member to clients: gRPC, the JSON gateway, health checks and metrics. */

import { encodeUtf8 } from '../../base/bytes.ts';
import type { Bcrypt, OpenTokenSigner } from '../../platform/credentials.ts';
import type { HttpHandler, HttpServeOptions, ServerTls } from '../../platform/http.ts';
import type { Address, Listener } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { GrpcServer } from '../../grpc/server.ts';
import type { GrpcMethods } from '../../grpc/service.ts';
import { UnreadResponses } from '../../grpc/unread-responses.ts';
import type { KeepaliveOptions } from '../../grpc/keepalive.ts';
import { type AccessOptions, controlAccess, openAccess } from './access-control.ts';
import { Authenticator } from '../auth/authenticator.ts';
import { Passwords } from '../auth/passwords.ts';
import { openTokenProvider } from '../auth/token-options.ts';
import { countCalls } from './call-metrics.ts';
import { HttpEndpoints } from './http-endpoints.ts';
import { startMeasuredMember } from '../member/measured-member.ts';
import type { Member } from '../member/member.ts';
import type { MemberOptions } from '../member/options.ts';
import { Metrics } from '../../base/metrics.ts';
import { addProcessMetrics, type ProcessStats } from '../../base/process-metrics.ts';
import { authService } from '../services/auth.ts';
import { clusterService } from '../services/cluster.ts';
import { electionService } from '../services/election.ts';
import { healthService } from '../services/health.ts';
import { kvService } from '../services/kv.ts';
import { leaseService } from '../services/lease.ts';
import { lockService } from '../services/lock.ts';
import { maintenanceService } from '../services/maintenance.ts';
import { reflectionService } from '../services/reflection.ts';
import type { ServiceContext } from '../services/service.ts';
import { watchService } from '../services/watch.ts';
import { HeaderEncoder } from '../wire/header.ts';

export interface EtcdServiceOptions extends ClientServingOptions {
  readonly member: MemberOptions;
}

export interface ListenAddress extends Address {
  /** Whether the address uses `clientTls`, if that is set. Defaults to true, except for metrics. */
  readonly secure?: boolean;
  /** Whether a secure address of `listenClient` also accepts connections without TLS. */
  readonly acceptsPlainText?: boolean;
}

/** Configures how a member serves clients. */
export interface ClientServingOptions {
  /** The client addresses. Each serves gRPC, the JSON gateway and the HTTP endpoints on one port. */
  readonly listenClient: readonly ListenAddress[];
  /** Separate addresses for HTTP. If any are set, `listenClient` serves only gRPC. */
  readonly listenClientHttp?: readonly ListenAddress[];
  /** Additional addresses for /metrics and /health. */
  readonly listenMetrics?: readonly ListenAddress[];
  /** Enables the JSON gateway. Defaults to true. */
  readonly gateway?: boolean;
  /** The allowed CORS origins and host names. Defaults to all. */
  readonly access?: AccessOptions;
  /** Adds histograms of call latency. Defaults to false. */
  readonly extensiveMetrics?: boolean;
  /** The maximum number of concurrent streams per client connection. */
  readonly streamsMax?: number;
  /** TLS settings for the client addresses. If absent, they serve plain text. */
  readonly clientTls?: ServerTls;
  /** Whether the common name of a client's certificate identifies its user. Defaults to false. */
  readonly clientCertAuth?: boolean;
  readonly authToken: string;
  readonly authTokenTtlSeconds: number;
  readonly bcrypt: Bcrypt;
  readonly bcryptCost: number;
  readonly openSigner?: OpenTokenSigner;
  /** Reads a key file as text. Throws an error with a user-facing message. */
  readonly readFile: (path: string) => string;
  readonly txnOpsMax: number;
  readonly requestBytesMax: number;
  readonly progressNotifyMillis: number;
  readonly keepalive: KeepaliveOptions;
  /** The source of the `process_*` metrics. Absent in simulation. */
  readonly processStats?: () => ProcessStats;
}

/** The allowance for a gRPC message beyond the request size limit (etcd's grpcOverheadBytes). */
const messageOverheadBytes = 512 * 1024;
/** The grace period for open calls when the member stops. */
const drainMillis = 500;

const onlyGrpc: HttpHandler = () =>
  Promise.resolve({
    status: 404,
    headers: { 'content-type': 'text/plain; charset=utf-8' },
    body: encodeUtf8('this address serves only gRPC: see --listen-client-http-urls\n'),
  });

/**
 * Exposes a member to etcd clients. Serves the gRPC services of `services/`, the JSON gateway and the HTTP
 * endpoints on the member's client addresses.
 */
export class EtcdService {
  readonly member: Member;
  readonly #server: GrpcServer;
  readonly #listeners: readonly Listener[];

  /**
   * Starts the member, waits until it has joined its cluster, opens the listeners, and logs `ready to serve
   * client requests`. Also returns if the member stops before that, so the caller must check `failed`.
   *
   * @throws the errors of Member.start, NetworkError if an address cannot be bound, or TokenOptionsError
   */
  static async start(platform: Platform, options: EtcdServiceOptions): Promise<EtcdService> {
    const metrics = new Metrics();
    const member = await startMeasuredMember(platform, options.member, metrics);
    try {
      return await EtcdService.of(platform, member, options, metrics);
    } catch (error) {
      await member.stop();
      throw error;
    }
  }

  /** Like `start`, for a member that `startMeasuredMember` started with `metrics`. The member keeps running if this fails. */
  static async of(
    platform: Platform,
    member: Member,
    options: ClientServingOptions,
    metrics: Metrics,
  ): Promise<EtcdService> {
    if (options.processStats !== undefined) addProcessMetrics(metrics, options.processStats);
    const listeners: Listener[] = [];
    try {
      const tokens = await openTokenProvider(member, platform, {
        authToken: options.authToken,
        ttlSeconds: options.authTokenTtlSeconds,
        readFile: options.readFile,
        ...(options.openSigner !== undefined && { openSigner: options.openSigner }),
      });
      const passwords = new Passwords(options.bcrypt, platform.random, options.bcryptCost);
      const byCertificate = options.clientCertAuth === true;
      const authenticator = new Authenticator(member, tokens, byCertificate);
      const context: ServiceContext = {
        member,
        header: new HeaderEncoder(member.clusterId, member.id),
        authenticate: (call) => authenticator.authenticate(call),
        options,
      };
      const served: GrpcMethods = authenticator.admit(
        new Map([
          ...kvService(context),
          ...watchService(context),
          ...leaseService(context),
          ...clusterService(context),
          ...maintenanceService(context),
          ...authService(context, { tokens, passwords }),
          ...lockService(context),
          ...electionService(context),
        ]),
      );
      // Health and reflection expose no data, so they need no authentication.
      const methods = countCalls(
        new Map([...served, ...healthService(), ...reflectionService()]),
        metrics,
        options.extensiveMetrics === true ? platform.clock : undefined,
      );
      const unread = new UnreadResponses(platform);
      const endpoints = new HttpEndpoints(member, methods, metrics, byCertificate, options.gateway, unread);
      const tls = options.clientTls ?? 'none';
      const handlerOf = (secure: boolean): HttpHandler =>
        controlAccess(endpoints.handle, options.access ?? openAccess, secure && tls !== 'none');
      // HTTP/2 has one handler for all addresses. Browsers, which the host check is for, use it only with TLS.
      const handle = handlerOf(options.listenClient.some(({ secure = true }) => secure));
      const httpAddresses = options.listenClientHttp ?? [];
      const server = new GrpcServer(platform, {
        methods,
        unread,
        ...(httpAddresses.length === 0 && { http: handle }),
        ...(options.streamsMax !== undefined && { streamsMax: options.streamsMax }),
        keepalive: options.keepalive,
        messageBytesMax: options.requestBytesMax + messageOverheadBytes,
      });
      const service = new EtcdService(member, server, listeners);
      for (const { secure, ...address } of options.listenMetrics ?? []) {
        const serving: HttpServeOptions = {
          tls: secure === true ? tls : 'none',
          // etcd applies its rule for the addresses of peers to these clients too.
          checksClientAddress: tls !== 'none' && tls.clientCertificates === 'required',
        };
        listeners.push(await platform.network.http.serve(address, endpoints.handleMetrics, serving));
      }
      // As in etcd, clients are not served before publication. Until then the local state may be older than
      // what they saw before the restart.
      if (!(await member.published)) return service;
      for (const { secure = true, ...address } of httpAddresses) {
        const serving: HttpServeOptions = { tls: secure ? tls : 'none', upgrades: 'websocket' };
        listeners.push(await platform.network.http.serve(address, handlerOf(secure), serving));
      }
      for (const { secure = true, acceptsPlainText = false, ...address } of options.listenClient) {
        const serving: HttpServeOptions = {
          tls: secure ? tls : 'none',
          acceptsPlainText,
          http2: server.accept,
          upgrades: 'websocket',
        };
        const http1 = httpAddresses.length === 0 ? handlerOf(secure && !acceptsPlainText) : onlyGrpc;
        listeners.push(await platform.network.http.serve(address, http1, serving));
        const { host, port } = address;
        platform.logger.info('ready to serve client requests', { host, port });
      }
      return service;
    } catch (error) {
      for (const listener of listeners) await listener.close();
      throw error;
    }
  }

  private constructor(member: Member, server: GrpcServer, listeners: readonly Listener[]) {
    this.member = member;
    this.#server = server;
    this.#listeners = listeners;
  }

  /** Resolves with the error if the member stops on a fatal one. */
  get failed(): Promise<Error> {
    return this.member.failed;
  }

  /** Transfers leadership, drains open calls briefly, and stops the member and the listeners. Idempotent. */
  async stop(): Promise<void> {
    await this.member.resign();
    const drained = this.#server.drain(drainMillis);
    await this.member.stop();
    await drained;
    this.#server.close();
    for (const listener of this.#listeners) await listener.close();
  }
}
