import {
  badRequest,
  internal,
  requestEntityTooLarge,
  serviceUnavailable,
  timeout,
  unauthorized,
} from '../api/meta/errors.ts';
import { ApiError } from '../api/meta/status.ts';
import { emptyBytes } from '../base/bytes.ts';
import { parseDurationMillis } from '../base/duration.ts';
import { EtcdError } from '../etcd/errors.ts';
import { revokedMessage } from '../platform/credential-gate.ts';
import { requestBodyBytesMax, withoutQuery } from '../platform/http.ts';
import type { HttpResponse, HttpServerRequest } from '../platform/http.ts';
import type { Platform } from '../platform/platform.ts';
import type { Audit, AuditTrail } from './audit/audit.ts';
import type { Authentication } from './authentication/authentication.ts';
import type { AuthenticationOptions } from './authentication/authenticators.ts';
import { Impersonation } from './authentication/impersonation.ts';
import { withProtocolToken } from './authentication/tokens/protocol-token.ts';
import { anonymous, credentialOf, streamGuard, userOf } from './authentication/user.ts';
import { attributesOf, forbiddenError } from './authorization/authorization.ts';
import type { Authorization } from './authorization/authorization.ts';
import type { Admitted, FlowControl } from './flow-control/flow-control.ts';
import type { ResponseBudget } from './flow-control/response-budget.ts';
import { chargeResponse } from './flow-control/response-charge.ts';
import { uuid } from './registry/uuid.ts';
import type { RequestMeter, RequestMetrics } from './request-metrics.ts';
import { isLongRunning } from './requests/long-running.ts';
import { parseRequestInfo } from './requests/request-info.ts';
import { errorResponse, textResponse, valueResponse } from './requests/responses.ts';
import type { StallGate } from './stall-gate.ts';
import type { Router } from './router.ts';
import { negotiateOrJson } from './serialization/negotiation.ts';
import { fromEtcdError } from './storage/etcd-failure.ts';
import type { User } from './authentication/user.ts';
import type { Seat } from './flow-control/fair-queues.ts';
import { runAtOnce, StepPacer } from '../platform/step-pacer.ts';
import { checkBody, isCheapToDecode } from './limits/body-limits.ts';
import { isTemplateController } from './limits/controller-users.ts';
import { managerOf } from './requests/write-options.ts';
import { LargeRequests, largeWriteBytes, tenantOf } from './limits/large-requests.ts';
import type { RequestInfo } from './requests/request-info.ts';

/** Runs `route` for a request that is authorized and holds its seat. */
export type ExecuteRequest = (
  info: RequestInfo,
  user: User,
  route: () => HttpResponse | Promise<HttpResponse>,
) => Promise<HttpResponse>;

export interface HandlerChainOptions extends Pick<AuthenticationOptions, 'revocations'> {
  /** The longest timeout of requests other than watches and streams. Defaults to one minute. */
  readonly requestTimeoutMillis?: number | undefined;
  /** Lets a simulation, in which computing takes no time, give requests a cost. */
  readonly execute?: ExecuteRequest;
  /** Headers added to every response. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Compresses a response. If unset, responses are sent uncompressed. */
  readonly compress?: (request: HttpServerRequest, response: HttpResponse) => HttpResponse;
  /**
   * Static files by path, served without authentication. The console's page uses this: it contains no data.
   */
  readonly files?: ReadonlyMap<string, HttpResponse>;
}

interface HandlerChainParts {
  readonly stall?: StallGate;
  readonly metrics: RequestMetrics;
  readonly authentication: Authentication;
  readonly audit: Audit | undefined;
  readonly flowControl: FlowControl;
  readonly responses: ResponseBudget;
  readonly authorization: Authorization;
  readonly router: Router;
}

export const requestTimeoutMillisDefault = 60_000;
const timeoutMessage = 'request did not complete within the allotted timeout';
const tooManyRequestsResponse = textResponse(429, 'Too many requests, please try again later.\n', {
  'retry-after': '1',
});

/**
 * Returns the flow in which a request's steps are paced. It follows the objects and not the user, so that a
 * controller's work on one tenant's large objects does not delay its other work or its Lease.
 */
function flowOf(info: RequestInfo, user: User): string {
  return info.isResource ? `${info.resource}/${info.namespace ?? `/${tenantOf(user)}`}` : '';
}

/**
 * Reports whether a request reads or renews a Lease of the control plane. Its steps are not paced, because each of
 * them would otherwise wait for a slice of every long list, and together they could exceed the renew deadline.
 */
function isLeaderElection(info: RequestInfo): boolean {
  if (!info.isResource || info.group !== 'coordination.k8s.io' || info.namespace !== 'kube-system')
    return false;
  return info.verb === 'get' || info.verb === 'update';
}

/** Returns the `timeout` parameter: Infinity if it sets no limit, and undefined if it is invalid. */
function requestedTimeoutMillis(info: RequestInfo): number | undefined {
  const text = info.query.get('timeout') ?? '';
  if (text === '' || isLongRunning(info) || (info.isResource && info.verb === 'watch')) return Infinity;
  const millis = parseDurationMillis(text);
  return millis !== undefined && millis <= 0 ? Infinity : millis;
}

/**
 * The filters that every request passes, in order: metrics, timeout, authentication, audit, impersonation,
 * flow control, authorization and body limits. It corresponds to kube-apiserver's DefaultBuildHandlerChain.
 */
export class HandlerChain {
  readonly #platform: Platform;
  readonly #parts: HandlerChainParts;
  readonly #options: HandlerChainOptions;
  readonly #requestTimeoutMillis: number;
  readonly #impersonation: Impersonation;
  readonly #pacer: StepPacer;
  readonly #largeRequests: LargeRequests;

  constructor(platform: Platform, parts: HandlerChainParts, options: HandlerChainOptions) {
    this.#platform = platform;
    this.#parts = parts;
    this.#options = options;
    this.#requestTimeoutMillis = options.requestTimeoutMillis ?? requestTimeoutMillisDefault;
    this.#impersonation = new Impersonation(parts.authorization);
    this.#pacer = new StepPacer(platform.clock);
    this.#largeRequests = new LargeRequests(platform.clock, this.#requestTimeoutMillis / 4);
  }

  /** Responds to one request. An unexpected exception is contained, and the response is then a 500. */
  async handle(request: HttpServerRequest): Promise<HttpResponse> {
    try {
      return await this.#handle(request);
    } catch (error) {
      return this.#internalError(request, error);
    }
  }

  /** Always JSON, because the bug may be in content negotiation or in another serializer. */
  #internalError({ method, path }: HttpServerRequest, error: unknown): HttpResponse {
    this.#platform.containment.contain('request', error, { method, path: withoutQuery(path) });
    return valueResponse(500, internal("unexpected exception, see the API server's log").status);
  }

  async #handle(request: HttpServerRequest): Promise<HttpResponse> {
    const info = parseRequestInfo(request.method, request.path);
    const id = request.headers['audit-id'] ?? uuid(this.#platform.random);
    const meter = this.#parts.metrics.begin(request, info);
    const isReading = request.method === 'GET' || request.method === 'HEAD';
    const file = isReading ? this.#options.files?.get(info.path) : undefined;
    // The filters add their own headers to this object.
    const headers = { 'audit-id': id, 'cache-control': 'no-cache, private', ...this.#options.headers };
    let response: HttpResponse;
    try {
      const timeoutMillis = requestedTimeoutMillis(info);
      const timely =
        file ?? (await this.#withTimeout(this.#runFilters(meter, id, headers, timeoutMillis), timeoutMillis));
      if (timely === undefined) meter.isTerminated = true;
      response = timely ?? errorResponse(timeout(timeoutMessage), negotiateOrJson(request, info.query));
    } catch (error) {
      // Catch it here too, so that the request is counted and no longer in flight.
      response = this.#internalError(request, error);
    }
    this.#parts.metrics.end(meter, response.status);
    Object.assign(headers, response.headers);
    if (request.method === 'HEAD') return { ...response, headers, body: emptyBytes };
    const whole = { ...response, headers };
    return this.#options.compress?.(request, whole) ?? whole;
  }

  async #runFilters(
    meter: RequestMeter,
    id: string,
    headers: Record<string, string>,
    timeoutMillis: number | undefined,
  ): Promise<HttpResponse> {
    const { request: given, info } = meter;
    let trail: AuditTrail | undefined;
    let admitted: Admitted | undefined;
    let isAuthenticated = false;
    let releaseBody: (() => void) | undefined;
    let largeSeat: Seat | undefined;
    let chargedUser = anonymous;
    let guard = (response: HttpResponse): HttpResponse => response;
    const finish = (response: HttpResponse): HttpResponse | Promise<HttpResponse> => {
      Object.assign(headers, admitted?.headers);
      const metered = chargeResponse(this.#parts.responses, chargedUser, given, response);
      if (metered === undefined) return throttle();
      const recorded = trail?.responded(response) ?? response;
      return 'then' in recorded ? recorded.then((each) => guard(metered(each))) : guard(metered(recorded));
    };
    const throttle = (): HttpResponse | Promise<HttpResponse> => {
      meter.isTerminated = true;
      return finish(tooManyRequestsResponse);
    };
    try {
      if (timeoutMillis === undefined)
        throw badRequest('invalid timeout specified in the request URL - expected a duration such as 30s');
      this.#parts.stall?.check(given, info.isResource, headers);
      const request = withProtocolToken(given);
      const caller = await this.#parts.authentication.authenticate(request);
      const guardToken = caller[streamGuard] ?? guard;
      guard = guardToken;
      const { revocations } = this.#options;
      if (revocations !== undefined && caller !== anonymous) {
        const credential = credentialOf(caller);
        if (revocations.catchingUp !== undefined) await revocations.catchingUp;
        if (revocations.isRevoked(credential)) throw unauthorized(revokedMessage);
        const held = revocations.whyHeld?.(credential, info.path);
        if (held !== undefined) throw serviceUnavailable(held);
        guard = (response) => revocations.guardResponse(credential, given, guardToken(response));
      }
      isAuthenticated = true;
      const callerAttributes = attributesOf(caller, info);
      // The audit trail decodes the body, so it receives only one that is within the limits.
      const audited = { ...request, body: emptyBytes as Uint8Array };
      trail = this.#parts.audit?.begin(audited, callerAttributes, id);
      if (trail?.received !== undefined && !(await trail.received))
        throw internal('failed to store audit event');
      const user = await this.#impersonation.userOf(request, callerAttributes);
      chargedUser = user;
      if (user !== caller) trail?.impersonated(user);
      const attributes = user === caller ? callerAttributes : attributesOf(user, info);
      releaseBody = this.#largeRequests.holdBody(caller, request.body.length);
      if (releaseBody === undefined) return throttle();
      if (!isLongRunning(info)) admitted = await this.#parts.flowControl.admit(attributes);
      meter.excludedMillis = admitted?.waitMillis ?? 0;
      if (admitted !== undefined && admitted.seat === undefined) return throttle();
      const verdict = await this.#parts.authorization.authorize(attributes);
      trail?.authorized(verdict);
      if (verdict.decision !== 'allow') throw forbiddenError(attributes, verdict.reason);
      // As in kube-apiserver, a client that may not make the request learns that first.
      if (request.isBodyTooLarge === true || request.body.length > requestBodyBytesMax)
        throw requestEntityTooLarge(requestBodyBytesMax);
      const isController = isTemplateController(user, managerOf(request.headers['user-agent']));
      const limits = this.#parts.router.bodyLimitsOf(info, isController);
      if (
        limits !== undefined &&
        Math.max(request.body.length, limits.stored?.byteLength ?? 0) >= largeWriteBytes.value
      ) {
        largeSeat = await this.#largeRequests.acquire(caller);
        if (largeSeat === undefined) return throttle();
      }
      const runStep =
        isLeaderElection(info) && largeSeat === undefined
          ? runAtOnce
          : this.#pacer.runnerOf(flowOf(info, user), () => `${info.method} ${info.path}`);
      if (request.body.length > 0) {
        await runStep(() => {
          if (limits !== undefined) checkBody(request, limits);
          if (trail === undefined || (limits === undefined && !isCheapToDecode(request))) return;
          audited.body = request.body;
          trail.authorized(verdict);
        });
      }
      const route = (): HttpResponse | Promise<HttpResponse> =>
        this.#parts.router.route(request, info, user, {
          runStep,
          annotate: (key, value) => trail?.annotated(key, value),
          onWebhookCall: (fromMillis, untilMillis) => meter.exclude(fromMillis, untilMillis),
        });
      return finish(await (this.#options.execute?.(info, user, route) ?? route()));
    } catch (error) {
      const serializer = negotiateOrJson(given, info.query);
      if (!isAuthenticated)
        trail = this.#parts.audit?.begin(given, attributesOf(userOf('', []), info), id, true);
      if (error instanceof ApiError) return finish(errorResponse(error, serializer));
      if (!(error instanceof EtcdError)) return finish(this.#internalError(given, error));
      const { method, path } = info;
      this.#platform.logger.warn('etcd request failed', { method, path, error: error.message });
      return finish(errorResponse(fromEtcdError(error, method !== 'GET' && method !== 'HEAD'), serializer));
    } finally {
      largeSeat?.release();
      releaseBody?.();
      const turn = admitted?.seat?.awaitTurn();
      if (turn !== undefined) await turn;
      admitted?.seat?.release();
    }
  }

  /**
   * Resolves with undefined when the request timeout passes first. The timeout ends with the response head,
   * so a watch or a followed log lasts as long as the client wants.
   */
  #withTimeout(
    pending: Promise<HttpResponse>,
    requestedMillis = Infinity,
  ): Promise<HttpResponse | undefined> {
    const millis = Math.min(requestedMillis, this.#requestTimeoutMillis);
    return new Promise((resolve, reject) => {
      const timer = this.#platform.clock.setTimer(millis, () => resolve(undefined));
      pending.then(
        (response) => {
          timer.cancel();
          resolve(response);
        },
        (error: Error) => {
          timer.cancel();
          reject(error);
        },
      );
    });
  }
}
