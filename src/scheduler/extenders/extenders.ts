import { decodeUtf8, encodeUtf8, readAllBytes } from '../../base/bytes.ts';
import { isMap, listOf, mapOf, textOf, type JsonMap } from '../../api/formats/json.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import { latestOf } from '../../base/reloadable.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { ExternalTls } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ExtenderConfiguration } from '../config/configuration.ts';
import type { ExtenderResult, ExtenderResults } from './extender-results.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';

const timeoutMillisDefault = 5000;
/** How long a failed call is reported, because there is no further call once no pod is pending. */
const reportedMillis = 6 * 60_000;
const responseBytesMax = 64 * 1024 * 1024;

interface Eviction {
  readonly node: string;
  readonly victims: readonly Pod[];
}

/** Reports whether any extender filters or scores pods of this shape. */
export function needsExtenders(extenders: readonly ExtenderConfiguration[], shape: PodShape): boolean {
  return extenders.some((each) => {
    const filtersOrScores = (each.filterVerb ?? '') !== '' || (each.prioritizeVerb ?? '') !== '';
    return filtersOrScores && isInterested(each, shape);
  });
}

/**
 * Reports whether the extender handles the pod. With `managedResources`, it handles only pods that request
 * one.
 */
function isInterested(
  { managedResources = [] }: ExtenderConfiguration,
  { requests: { others } }: PodShape,
): boolean {
  return (
    managedResources.length === 0 || managedResources.some(({ name = '' }) => Object.hasOwn(others, name))
  );
}

/** Calls the scheduler extenders over HTTP, in configuration order. */
export class Extenders {
  readonly #extenders: readonly Extender[];
  readonly #platform: Platform;

  constructor(platform: Platform, configurations: readonly ExtenderConfiguration[]) {
    this.#platform = platform;
    this.#extenders = configurations.map((configuration) => new Extender(platform, configuration));
  }

  /**
   * Calls each extender's filter with the nodes that passed the earlier ones, and then scores the remaining
   * nodes.
   */
  async evaluate(pod: Pod, shape: PodShape, nodes: readonly Node[]): Promise<ExtenderResults> {
    const names = nodes.map(({ metadata: { name } }) => name);
    const interested = this.#extenders.filter((each) => each.isInterested(shape));
    const results: Omit<ExtenderResult, 'scores'>[] = [];
    let remaining = nodes;
    for (const extender of interested) {
      const { name, weight, isIgnorable } = extender;
      let verdict: Verdict = { failed: {}, unresolvable: {} };
      try {
        if (remaining.length > 0) {
          verdict = await extender.filter(pod, remaining);
          this.#clearFailure(extender, 'filter');
        }
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        this.#reportFailure(extender, 'filter', error);
        if (!isIgnorable) return { nodes: names, extenders: [], error: `extender ${name}: ${error.message}` };
      }
      results.push({ name, weight, ...verdict });
      remaining = remaining.filter(({ metadata }) => !isRejected(verdict, metadata.name));
    }
    const scores = await Promise.all(
      interested.map((extender) => this.#prioritize(extender, pod, remaining)),
    );
    return { nodes: names, extenders: results.map((response, i) => ({ ...response, scores: scores[i]! })) };
  }

  /** Returns the uids of the victims that the extenders accept, or undefined if a required extender fails. */
  async processPreemption(
    pod: Pod,
    shape: PodShape,
    eviction: Eviction,
  ): Promise<ReadonlySet<string> | undefined> {
    let uids = new Set(eviction.victims.map(({ metadata: { uid } }) => uid));
    for (const extender of this.#extenders.filter((each) => each.isInterested(shape) && each.preempts)) {
      const victims = eviction.victims.filter(({ metadata: { uid } }) => uids.has(uid));
      try {
        const accepted = await extender.preempt(pod, { ...eviction, victims });
        this.#clearFailure(extender, 'preempt');
        if (accepted === undefined) return new Set();
        uids = new Set(accepted);
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        this.#reportFailure(extender, 'preempt', error);
        if (!extender.isIgnorable) return undefined;
      }
    }
    return uids;
  }

  /**
   * Binds the pod through an extender. Returns false if none did, in which case the caller must bind it.
   * Rejects with a NetworkError if a non-ignorable extender fails.
   */
  async bind(pod: PodView, node: string): Promise<boolean> {
    const binder = this.#extenders.find((each) => each.binds && each.isInterested(pod.shape));
    try {
      await binder?.bind(pod, node);
      if (binder !== undefined) this.#clearFailure(binder, 'bind');
      return binder !== undefined;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      this.#reportFailure(binder!, 'bind', error);
      if (!binder!.isIgnorable) throw error;
      return false;
    }
  }

  #clearFailure({ name }: Extender, call: string): void {
    this.#platform.lastingErrors?.clear('scheduler extender', `${call} at ${name}`);
  }

  #reportFailure({ name }: Extender, call: string, { message }: NetworkError): void {
    this.#platform.lastingErrors?.publish({
      component: 'scheduler extender',
      object: `${call} at ${name}`,
      cause: message,
      lifetimeMillis: reportedMillis,
    });
    this.#platform.logger.warn('extender call failed', { extender: name, error: message });
  }

  /** Returns an extender's scores. A failure is logged and yields no scores. */
  async #prioritize(extender: Extender, pod: Pod, nodes: readonly Node[]): Promise<ExtenderResult['scores']> {
    if (nodes.length === 0) return {};
    try {
      const scores = await extender.prioritize(pod, nodes);
      this.#clearFailure(extender, 'prioritize');
      return scores;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      this.#reportFailure(extender, 'prioritize', error);
      return {};
    }
  }
}

type Verdict = Pick<ExtenderResult, 'failed' | 'unresolvable'>;

function isRejected({ failed, unresolvable }: Verdict, name: string): boolean {
  return Object.hasOwn(failed, name) || Object.hasOwn(unresolvable, name);
}

/**
 * The client for one extender. Its methods reject with a NetworkError on a failure or an invalid response.
 */
class Extender {
  readonly #platform: Platform;
  readonly #configuration: ExtenderConfiguration;
  readonly #address: Address;

  constructor(platform: Platform, configuration: ExtenderConfiguration) {
    this.#platform = platform;
    this.#configuration = configuration;
    const [, host = '', port = this.#isSecure ? '443' : '80'] =
      /^\w+:\/\/(\[[^\]]*\]|[^/:?]*)(?::(\d+))?/.exec(this.name) ?? [];
    this.#address = { host: host.replaceAll(/[[\]]/g, ''), port: Number(port) };
  }

  get name(): string {
    return this.#configuration.urlPrefix ?? '';
  }

  get #isSecure(): boolean {
    return this.name.startsWith('https:');
  }

  get weight(): number {
    return this.#configuration.weight ?? 0;
  }

  get isIgnorable(): boolean {
    return this.#configuration.ignorable === true;
  }

  get preempts(): boolean {
    return this.#has('preemptVerb');
  }

  get binds(): boolean {
    return this.#has('bindVerb');
  }

  isInterested(shape: PodShape): boolean {
    return isInterested(this.#configuration, shape);
  }

  async filter(pod: Pod, nodes: readonly Node[]): Promise<Verdict> {
    if (!this.#has('filterVerb')) return { failed: {}, unresolvable: {} };
    const response = await this.#call('filterVerb', this.#nodesFor(pod, nodes));
    const remaining = new Set(
      isMap(field(response, 'Nodes'))
        ? listOf(mapOf(field(response, 'Nodes'))['items']).map((node) =>
            textOf(mapOf(mapOf(node)['metadata'])['name']),
          )
        : listOf(field(response, 'NodeNames')).map(textOf),
    );
    const failed = mapOf(field(response, 'FailedNodes')) as Readonly<Record<string, string>>;
    const unresolvable = mapOf(field(response, 'FailedAndUnresolvableNodes')) as Readonly<
      Record<string, string>
    >;
    // An extender may drop a node without giving a reason.
    const unexplained = nodes
      .map(({ metadata: { name } }) => name)
      .filter((name) => !remaining.has(name) && !isRejected({ failed, unresolvable }, name));
    const reason = 'node(s) were rejected by an extender';
    return {
      failed: { ...failed, ...Object.fromEntries(unexplained.map((name) => [name, reason])) },
      unresolvable,
    };
  }

  async prioritize(pod: Pod, nodes: readonly Node[]): Promise<ExtenderResult['scores']> {
    if (!this.#has('prioritizeVerb')) return {};
    const response = await this.#exchange('prioritizeVerb', this.#nodesFor(pod, nodes));
    const scores = listOf(response)
      .map(mapOf)
      .map((each) => [textOf(field(each, 'Host')), field(each, 'Score')] as const);
    const invalid = scores.find(
      ([, score]) => !Number.isInteger(score) || Number(score) < 0 || Number(score) > 10,
    );
    if (invalid !== undefined)
      throw this.#error(
        `invalid score ${String(invalid[1])} for ${invalid[0]}: expected an integer from 0 to 10`,
      );
    return Object.fromEntries(scores) as Readonly<Record<string, number>>;
  }

  /** Returns the uids of the pods to evict, or undefined if the extender rejects this node. */
  async preempt(pod: Pod, { node, victims }: Eviction): Promise<readonly string[] | undefined> {
    const isNodeCacheCapable = this.#configuration.nodeCacheCapable === true;
    const response = await this.#call('preemptVerb', {
      Pod: pod,
      NodeNameToVictims: isNodeCacheCapable ? null : { [node]: { Pods: victims, NumPDBViolations: 0 } },
      NodeNameToMetaVictims: isNodeCacheCapable
        ? { [node]: { Pods: victims.map(({ metadata: { uid } }) => ({ UID: uid })), NumPDBViolations: 0 } }
        : null,
    });
    const accepted = mapOf(field(response, 'NodeNameToMetaVictims'))[node];
    return isMap(accepted)
      ? listOf(field(accepted, 'Pods')).map((each) => textOf(field(mapOf(each), 'UID')))
      : undefined;
  }

  async bind({ name, uid, shape: { namespace } }: PodView, node: string): Promise<void> {
    await this.#call('bindVerb', { PodName: name, PodNamespace: namespace, PodUID: uid, Node: node });
  }

  #has(verb: Verb): boolean {
    return (this.#configuration[verb] ?? '') !== '';
  }

  #nodesFor(pod: Pod, nodes: readonly Node[]): JsonMap {
    return this.#configuration.nodeCacheCapable === true
      ? { Pod: pod, Nodes: null, NodeNames: nodes.map(({ metadata: { name } }) => name) }
      : {
          Pod: pod,
          Nodes: { apiVersion: 'v1', kind: 'NodeList', metadata: {}, items: nodes },
          NodeNames: null,
        };
  }

  /** Sends a request and throws if the response has an `Error` field. */
  async #call(verb: Verb, request: JsonMap): Promise<JsonMap> {
    const response = mapOf(await this.#exchange(verb, request));
    const error = textOf(field(response, 'Error'));
    if (error !== '') throw this.#error(error);
    return response;
  }

  async #exchange(verb: Verb, request: JsonMap): Promise<unknown> {
    const path = this.name.replace(/^\w+:\/\/[^/]*/, '').replace(/\/+$/, '');
    const { status, body } = await this.#platform.network.http.request(
      this.#address,
      {
        method: 'POST',
        path: `${path}/${this.#configuration[verb]}`,
        headers: { 'content-type': 'application/json', accept: 'application/json' },
        body: encodeUtf8(JSON.stringify(request)),
      },
      {
        tls: this.#isSecure ? this.#tls() : 'none',
        timeoutMillis: this.#configuration.httpTimeout ?? timeoutMillisDefault,
      },
    );
    const text = decodeUtf8(await readBody(body));
    if (status !== 200) throw this.#error(`status ${status}`);
    try {
      return JSON.parse(text) as unknown;
    } catch (error) {
      throw this.#error(`response is not valid JSON: ${(error as Error).message}`);
    }
  }

  #tls(): ExternalTls {
    const { enableHTTPS = false, tlsConfig = {} } = this.#configuration;
    const { insecure = false, serverName, caData = '', certData, keyData } = latestOf(tlsConfig);
    return {
      ca: caData,
      serverName: serverName ?? this.#address.host,
      // With enableHTTPS and no CA, verification is skipped, as in extender.go (makeTransport).
      ...((insecure || (enableHTTPS && caData === '')) && { isUnchecked: true }),
      ...(certData !== undefined && keyData !== undefined && { client: { cert: certData, key: keyData } }),
    };
  }

  #error(problem: string): NetworkError {
    return new NetworkError('EOTHER', problem);
  }
}

/** Looks up a field case-insensitively, as Go's JSON decoder does. */
function field(response: JsonMap, name: string): unknown {
  if (Object.hasOwn(response, name)) return response[name];
  const key = Object.keys(response).find((each) => each.toLowerCase() === name.toLowerCase());
  return key === undefined ? undefined : response[key];
}

type Verb = 'filterVerb' | 'prioritizeVerb' | 'preemptVerb' | 'bindVerb';

async function readBody(body: Uint8Array | AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const whole = await readAllBytes(body, responseBytesMax);
  if (whole.length > responseBytesMax) throw new NetworkError('EOTHER', 'response is too large');
  return whole;
}
