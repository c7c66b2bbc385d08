import { type JsonMap, mapOf } from '../../../../src/api/formats/json.ts';
import { unknownAround } from '../../../../src/api/schema/protobuf-envelope.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { QuotaOptions } from '../../../../src/apiserver/storage/object-quota.ts';
import { concatBytes, decodeUtf8, encodeUtf8 } from '../../../../src/base/bytes.ts';
import { jsonResponse } from '../../../../src/cluster/join/join-service.ts';
import type { EtcdClient } from '../../../../src/etcd/client/client.ts';
import { type Event, noLease } from '../../../../src/mvcc/types.ts';
import type { HttpServerRequest } from '../../../../src/platform/http.ts';
import { ApiResponses } from '../../../checks/checkers/api/api-responses.ts';
import { checkerRules } from '../../../checks/checkers/registry.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { withoutSimulatedCipher } from '../../../cluster/credentials/simulated-ciphers.ts';
import { durationMillis } from '../../../cluster/input/schema.ts';
import type { Contract } from '../component.ts';
import type { Instance } from '../instance.ts';
import type { Run } from '../run.ts';
import {
  countSchema,
  flagSchema,
  instanceSchema,
  keysSchema,
  mapSchema,
  patternSchema,
  textSchema,
} from '../value-schemas.ts';
import { type ApiParts, startApiParts } from './api-wiring.ts';
import { injectedMark, requireInjected, withContainment } from './containment.ts';
import { httpRequestOf, type Responder, Serving, withResponder } from './remote-calls.ts';
import { openEncryption, StoreModel } from './store-model.ts';

export const rules = defineRules('API servers', {
  recovers: 'Each server accepts writes again within 45 s after the faults.',
  'rejects-invalid':
    'A request is rejected if it is invalid or truncated, or its credential was not recently confirmed.',
  'no-effect': 'A dry run or a rejected request stores nothing.',
  'events-expire': 'Each stored Event has a lease.',
});

export interface ApiStep {
  readonly instance: number;
  /** The method and the path. `$revision` stands for the store's revision `age` writes ago. */
  readonly line: string;
  readonly body?: JsonMap;
  readonly age?: number;
  /** The field of the object's current metadata that the write must match. */
  readonly precondition?: 'uid' | 'resourceVersion';
  /** The client's delay before it reads each chunk. */
  readonly readMillis?: number;
  /** The media type of the body, without `application/`. */
  readonly type?: string;
  /** Whether only the first half of the body arrives. */
  readonly isCut?: boolean;
  /** Whether the server must reject the request. */
  readonly isInvalid?: boolean;
}

export const apiStepSchema = keysSchema(
  {
    instance: instanceSchema,
    line: patternSchema(/^[A-Z]+ \/\S*$/, 'a method and a path, such as GET /api'),
  },
  {
    body: mapSchema,
    age: { type: 'integer' },
    precondition: { enum: ['uid', 'resourceVersion'] },
    readMillis: countSchema,
    type: textSchema,
    isCut: flagSchema,
    isInvalid: flagSchema,
  },
);

/** After the faults, every server must accept this request. It is large enough to need a seat. */
const defaultProbe: Omit<ApiStep, 'instance'> = {
  line: 'POST /api/v1/namespaces/app/configmaps?dryRun=All',
  body: { metadata: { name: 'probe' }, data: { text: 'x'.repeat(4000) } },
};
/** How the model sees a value that cannot be decoded, so that no list or watch can skip it without an error. */
const damaged = { kind: 'ConfigMap', apiVersion: 'v1', metadata: { name: 'item-damaged', namespace: 'app' } };
const respond: Responder = () => jsonResponse(200, { resources: [{ name: 'things' }] });

/** API servers on one store, with their clients. The model of `api-responses` checks every response. */
export class ApiServers {
  readonly store: StoreModel;
  /** The stored objects by key, without `/registry/`. */
  readonly objects = new Map<string, ApiObject & JsonMap>();
  /** Called when a server receives a request. The result is called with the complete response. */
  readonly onRequest = new Set<
    (step: ApiStep, parts: ApiParts, instance: Instance) => (status: number, text: string) => void
  >();
  readonly #run: Run;
  readonly #serving: Serving<ApiParts>;

  /** Each write adds an annotation of its own. These are the ones that were stored. */
  readonly #applied = new Set<string>();
  #requestCount = 0;

  constructor(run: Run) {
    this.#run = run;
    run.bus.add([new ApiResponses()]);
    this.#serving = new Serving(run);
    this.store = new StoreModel(run);
    this.store.onRevision.add((events) => events.forEach((event) => this.#changed(event)));
  }

  contract({
    encrypts = false,
    memoryBytes = 1e8,
    extraResources = [] as readonly string[],
    probe = defaultProbe,
    quotaOf = (_index: number): QuotaOptions | undefined => undefined,
  }): Contract {
    const run = this.#run;
    const sendProbe = async (instance: number): Promise<void> => {
      await run.sleep(durationMillis(run.scenario.duration));
      await run.sleep(Math.max(0, run.calls.faultyUntilMillis - run.world.now) + 40_000);
      const status = await Promise.race([this.send({ ...probe, instance }), run.sleep(4000).then(() => 504)]);
      run.check(rules.recovers, status < 429, () => `${probe.line} returned ${status} after the faults`);
    };
    for (const { index } of run.hosts) void sendProbe(index);
    return {
      start: async (instance, signal) => {
        const store = this.store.connect(instance);
        const encryption = encrypts ? await openEncryption(instance, store) : undefined;
        if (encrypts && encryption === undefined) return;
        const options = {
          etcd: (encryption ?? store).client,
          ...(encryption && { extraHandler: encryption.handle }),
        };
        const platform = withContainment(withResponder(run, instance, respond));
        const quota = quotaOf(instance.host.index);
        const parts = startApiParts(platform, options, { memoryBytes, extraResources, quota }, signal);
        await Promise.all([this.#serving.serve(instance, parts, signal), encryption?.run(signal)]);
        parts.registries.stop();
      },
      actions: { request: (step: ApiStep) => this.send(step) },
      unsettled: () => this.#unsettled(),
      settleMillis: () => 45_000,
      settlesThroughout: true,
      backoffMillisMax: 1000,
      quietMillis: 2000,
    };
  }

  /** Resolves with the status code. */
  async send(step: ApiStep): Promise<number> {
    return (await this.#serving.call(step.instance, (...at) => this.#exchange(...at, step))) ?? 503;
  }

  /** Stores a ConfigMap that no server can decode, and deletes it after `duration`. */
  async damage(duration: string): Promise<void> {
    const run = this.#run;
    const key = `/registry/configmaps/app/${damaged.metadata.name}`;
    await this.store.etcd.put({ key, value: encodeUtf8(injectedMark) });
    await run.sleep(run.faults.endOf(duration) - run.world.now);
    await this.store.etcd.deleteRange({ key });
  }

  /** Runs `task` in a server. Does nothing if the server is down. */
  withParts(index: number, task: (parts: ApiParts, instance: Instance) => Promise<void>): Promise<void> {
    return this.#serving.call(index, task);
  }

  /** Runs `task` in a server, with a store client that faults can hit. Does nothing if the server is down. */
  withStore(index: number, task: (etcd: EtcdClient) => Promise<void>): Promise<void> {
    return this.#serving.call(index, (_, instance) => task(this.store.connect(instance).client));
  }

  #requestOf({ line, body, age = 0, precondition, type, isCut }: ApiStep, id: string): HttpServerRequest {
    const [namespace, resource, name] = line.split('/').slice(-3);
    const current = this.objects.get(`${resource}/${namespace}/${name}`)?.metadata;
    const preconditions = precondition && { [precondition]: current?.[precondition] };
    const metadata = { ...mapOf(body?.['metadata']), ...preconditions, annotations: { [id]: '' } };
    const request = httpRequestOf(
      line.replace('$revision', String(Math.max(1, this.store.member.store.revision - age))),
      body ? { ...body, metadata } : preconditions && { preconditions },
    );
    const bytes = type?.endsWith('protobuf')
      ? concatBytes(unknownAround('v1', '', [request.body]))
      : request.body;
    return {
      ...request,
      ...(type !== undefined && { headers: { 'content-type': `application/${type}` } }),
      body: isCut ? bytes.subarray(0, bytes.length / 2) : bytes,
    };
  }

  async #exchange(parts: ApiParts, instance: Instance, step: ApiStep): Promise<number> {
    const [{ chain }, { platform }] = [parts, instance];
    const listeners = Array.from(this.onRequest, (listener) => listener(step, parts, instance));
    const run = this.#run;
    const id = `request-${++this.#requestCount}`;
    const ended = Promise.withResolvers<void>();
    let isAborted = false;
    const request: HttpServerRequest = {
      ...this.#requestOf(step, id),
      identity: { user: `tenant-${this.#requestCount % 2}`, groups: [] },
      transfer: () => ({
        abort: () => (isAborted = true),
        whenEnded: (call) => void ended.promise.then(call),
      }),
    };
    run.bus.emit({ type: 'api-received', request });
    const { status, headers, body } = await chain.handle(request);
    if (step.isInvalid)
      run.check(rules['rejects-invalid'], status >= 400, () => `${id} is invalid, but returned ${status}`);
    const hasNoEffect = step.isInvalid || step.line.includes('dryRun') || (status >= 400 && status < 500);
    run.check(
      rules['no-effect'],
      !hasNoEffect || !this.#applied.has(id),
      () => `${id} was stored, with status ${status}`,
    );
    let text = '';
    try {
      for await (const chunk of body instanceof Uint8Array ? [body] : body) {
        text += decodeUtf8(chunk);
        if (run.phase !== 'faults' || !step.readMillis) continue;
        run.rules.excuseUntil(run.world.now + step.readMillis);
        await platform.clock.sleep(step.readMillis);
      }
    } catch (error) {
      requireInjected(error);
      isAborted = true;
    }
    ended.resolve();
    run.log('client', () => `${id} ${request.method} ${request.path} ${status} ${text}`);
    if (isAborted || !headers['content-type']?.includes('json')) return status;
    for (const listener of listeners) listener(status, text);
    for (const value of step.line.includes('watch') ? text.split('\n').filter(Boolean) : [text])
      run.bus.emit({ type: 'api-responded', server: '', request, status, read: () => JSON.parse(value) });
    const [, token] = /"continue":"(.+?)"/.exec(text) ?? [];
    if (token === undefined) return status;
    const line = `${step.line.replaceAll(/&(resourceVersion|continue)[^&]*/g, '')}&continue=${token}`;
    return this.send({ ...step, line, instance: step.instance + 1 });
  }

  #changed({ type, kv, prevKv }: Event): void {
    if (!kv.key.startsWith('/registry/')) return;
    const [key, revision] = [kv.key.slice('/registry/'.length), kv.modRevision];
    const [previous, current] = [prevKv, type === 'put' ? kv : undefined].map(
      (one) =>
        one &&
        (JSON.parse(
          withoutSimulatedCipher(decodeUtf8(one.value)).replace(injectedMark, JSON.stringify(damaged)),
        ) as ApiObject & JsonMap),
    );
    const object = (current ?? previous)!;
    if (current === undefined) this.objects.delete(key);
    else
      this.objects.set(key, { ...object, metadata: { ...object.metadata, resourceVersion: `${revision}` } });
    if (object.kind === undefined) return;
    if (current?.kind === 'Event')
      this.#run.check(rules['events-expire'], kv.lease !== noLease, () => `${key} has no lease`);
    const { annotations = {} } = object.metadata;
    for (const id in annotations) this.#applied.add(id);
    for (const id in previous?.metadata.annotations)
      this.#run.check(
        checkerRules['no-lost-update'],
        id in annotations,
        () => `${key} lost the write of ${id}`,
      );
    const change = current === undefined ? 'DELETED' : previous === undefined ? 'ADDED' : 'MODIFIED';
    this.#run.bus.emit({ type: 'object-changed', change, object, revision });
  }

  *#unsettled(): Iterable<string> {
    yield* this.#serving.unsettled();
    for (const [{ host }, { registries, responses }] of this.#serving.live) {
      if (responses.bytes !== 0)
        yield `${host.name} still accounts for ${responses.bytes} bytes of responses`;
      for (const { cache, resource } of registries.all()) {
        const stored = [...this.objects].filter(([, { kind }]) => kind === resource.kind);
        const isCurrent = stored.every(
          ([key, object]) =>
            cache.get(`/registry/${key}`)?.revision === Number(object.metadata.resourceVersion),
        );
        if (!cache.ready || cache.size !== stored.length || !isCurrent)
          yield `${host.name} has stale ${resource.resource}`;
      }
    }
  }
}
