import { mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import { endpointSlices, pods, services } from '../../../src/client/resources.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { Http, HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { Host } from '../../engine/host.ts';
import { isKind } from '../cluster-state.ts';
import { webhooksOf } from '../../manifests/adapt.ts';
import { roundTripMillis } from './reachability.ts';
import type { ServiceNetwork } from './service-network.ts';
import type { Gap } from '../../manifests/gap.ts';

interface Backend {
  readonly namespace: string;
  readonly name: string;
  readonly port: number;
  hasResponded: boolean;
  /** Set if a call was allowed although the Service has never responded. */
  gap?: Gap;
}

/** The result of a call, which the API server receives after `millis`. They are Infinity if packets are lost. */
interface Outcome {
  readonly millis: number;
  readonly error?: string | undefined;
}

/** The highest `timeoutSeconds` of a webhook. */
const timeoutMillisMax = 30_000;
/** A faster response arrives at once, so that calls on a healthy network cost no events. */
const delayMillisMin = 50;

/**
 * Stands in for the admission webhooks that modelled containers serve. A call fails if no pod of the webhook's
 * Service responds, and otherwise allows the request unchanged. The API server applies the webhook's own rules,
 * selectors, timeout and failure policy.
 *
 * Calls do not fail during installation, which ends when the Service first responds or a server's pod is deleted,
 * because the order of a real installation is unknown.
 */
export class ModelledWebhooks {
  /** The time at which the last delayed call ends. */
  delaysUntilMillis = 0;
  readonly #network: ServiceNetwork;
  /** By the TLS server name and port. */
  readonly #backends = new Map<string, Backend>();
  #server: Host | undefined;
  #isInstalled = false;

  constructor(network: ServiceNetwork) {
    this.#network = network;
  }

  objectChanged(object: ApiObject): void {
    if (object.kind?.endsWith('WebhookConfiguration') === true) this.#register(object);
    else if (isKind(object, pods))
      this.#isInstalled ||=
        object.metadata.deletionTimestamp !== undefined && object.spec.restartPolicy === 'Always';
    else if (isKind(object, endpointSlices)) this.backendsChanged();
  }

  backendsChanged(): void {
    if (this.#server === undefined) return;
    for (const backend of this.#backends.values()) {
      if (backend.hasResponded || (this.#isInstalled && backend.gap === undefined)) continue;
      backend.hasResponded = this.#call(backend, this.#server).error === undefined;
      if (backend.hasResponded && backend.gap !== undefined) this.#network.state.gaps.delete(backend.gap);
    }
  }

  /** Returns a server's platform, with the calls of these webhooks diverted. */
  divert(platform: Platform): Platform {
    const host = (this.#server = this.#network.world.host(platform.hostname));
    const inner = platform.network.http;
    const http: Http = {
      serve: (...parameters) => inner.serve(...parameters),
      request: (address, request, options, ...rest) => {
        const { tls } = options;
        const backend =
          typeof tls === 'object' ? this.#backends.get(`${tls.serverName}:${address.port}`) : undefined;
        if (backend === undefined || request.method !== 'POST')
          return inner.request(address, request, options, ...rest);
        if (backend.hasResponded || this.#isInstalled) {
          const outcome = this.#call(backend, host);
          const millis = Math.min(outcome.millis, options.timeoutMillis ?? timeoutMillisMax);
          if (millis >= delayMillisMin)
            this.delaysUntilMillis = Math.max(this.delaysUntilMillis, this.#network.world.now + millis);
          return respond(request, outcome, platform, options.signal);
        }
        backend.gap = this.#network.state.gaps.add({
          subject: `the webhook Service ${backend.namespace}/${backend.name} never responded, so its calls were allowed, as during an installation`,
          remedy: 'let it start, and then break it with a step',
        });
        return Promise.resolve(allow(request));
      },
    };
    return { ...platform, network: { ...platform.network, http } };
  }

  #register(configuration: ApiObject): void {
    for (const webhook of webhooksOf(configuration as NewObject<ApiObject>)) {
      const service = mapOf(mapOf(webhook['clientConfig'])['service']);
      const [name, namespace, port] = [
        textOf(service['name']),
        textOf(service['namespace']),
        Number(service['port']),
      ];
      const key = `${name}.${namespace}.svc:${port}`;
      if (name !== '' && !this.#backends.has(key))
        this.#backends.set(key, { name, namespace, port, hasResponded: false });
    }
    this.backendsChanged();
  }

  /** The fastest pod that works responds. */
  #call({ namespace, name, port: number }: Backend, host: Host): Outcome {
    const network = this.#network;
    const service = network.state.get(services, namespace, name);
    const port = service?.spec.ports?.find((one) => one.port === number);
    if (service === undefined || port === undefined)
      return { millis: 0, error: `no service port ${number} found for service "${name}"` };
    const request = { host, client: 'proxy', service, port, timeoutMillis: timeoutMillisMax } as const;
    const outcomes = network.endpoints.published(service, port).map((endpoint): Outcome => {
      const failure = network.send(request, [endpoint]);
      const isDropped = failure?.diagnosis?.reason === 'network-policy';
      return { millis: isDropped ? Infinity : this.#delayMillis(host, endpoint.ip), error: failure?.error };
    });
    const [fastest] = outcomes
      .filter(({ error }) => error === undefined)
      .toSorted((a, b) => a.millis - b.millis);
    return fastest ?? outcomes.at(-1) ?? { millis: 0, error: `no endpoints available for service "${name}"` };
  }

  #delayMillis(host: Host, ip: string): number {
    const { world, random } = this.#network;
    const [container] = this.#network.containersAt(ip);
    if (container !== undefined) return this.#network.delayMillis(host, undefined, container);
    const node = world.hosts.find(({ addresses }) => addresses.has(ip));
    return node === undefined ? Infinity : roundTripMillis(world, host, node, random);
  }
}

/** The API server aborts `signal` at the webhook's timeout. */
async function respond(
  request: HttpRequest,
  { millis, error }: Outcome,
  { clock }: Platform,
  signal: AbortSignal | undefined,
): Promise<HttpResponse> {
  const hasArrived =
    millis < delayMillisMin || (await clock.sleep(Math.min(millis, timeoutMillisMax), signal));
  if (!hasArrived || millis > timeoutMillisMax)
    throw new NetworkError('ETIMEDOUT', 'the webhook did not respond');
  if (error !== undefined) throw new NetworkError('ECONNREFUSED', error);
  return allow(request);
}

function allow({ body }: HttpRequest): HttpResponse {
  const { apiVersion, kind, request } = mapOf(JSON.parse(decodeUtf8(body)));
  const review = { apiVersion, kind, response: { uid: mapOf(request)['uid'], allowed: true } };
  return { status: 200, headers: {}, body: encodeUtf8(JSON.stringify(review)) };
}
