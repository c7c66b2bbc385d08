import { keyNameOf } from '../../../../src/apiserver/encryption/transformer.ts';
import { encodeUtf8 } from '../../../../src/base/bytes.ts';
import { configMaps, nodes } from '../../../../src/client/resources.ts';
import { readAll } from '../../../../src/client/server-pool.ts';
import { NodeRotation } from '../../../../src/cluster/ca-rotation/node-rotation.ts';
import { caBundleOf } from '../../../../src/cluster/ca-rotation/root-keys.ts';
import { rotationPath, skipPath } from '../../../../src/cluster/ca-rotation/rotation-api.ts';
import { isStepFailure } from '../../../../src/cluster/ca-rotation/rotation-context.ts';
import {
  decodeRotation,
  joinTokensRange,
  type Rotation,
  rotationKey,
} from '../../../../src/cluster/ca-rotation/rotation-records.ts';
import { RotationService } from '../../../../src/cluster/ca-rotation/rotation-service.ts';
import { ServerKeys } from '../../../../src/cluster/ca-rotation/server-keys.ts';
import { ServerRotation } from '../../../../src/cluster/ca-rotation/server-rotation.ts';
import { kubeletCaConfigMap } from '../../../../src/cluster/server/bootstrap-objects.ts';
import { enablePath, rotatePath } from '../../../../src/cluster/encryption/encryption-status.ts';
import { decodeKeyring, type Keyring, keyringKey } from '../../../../src/cluster/encryption/keyring.ts';
import type { SecretsEncryption } from '../../../../src/cluster/encryption/secrets-encryption.ts';
import { parseObject } from '../../../../src/cluster/revocation/revocation-list.ts';
import { EtcdError } from '../../../../src/etcd/errors.ts';
import { CaRotation } from '../../../checks/checkers/store/ca-rotation.ts';
import { SecretsEncrypted, uniqueSecretPrefix } from '../../../checks/checkers/store/secrets-encrypted.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { simulatedPinOf } from '../../../cluster/credentials/join-command.ts';
import { SimulatedNodeTrust, SimulatedRootKeys } from '../../../cluster/credentials/simulated-root-keys.ts';
import type { FactSink } from '../../../cluster/observations.ts';
import type { ErrorOf } from '../call-faults.ts';
import type { Component, Contract } from '../component.ts';
import type { Instance } from '../instance.ts';
import type { Run } from '../run.ts';
import { httpRequestOf, resetError, Serving } from '../stand-ins/remote-calls.ts';
import { openEncryption, storeErrorOf, StoreModel } from '../stand-ins/store-model.ts';
import { countSchema, flagSchema, instanceSchema, tupleSchema } from '../value-schemas.ts';

const rules = defineRules('key-rotation', {
  'secrets-readable': 'No key is retired while a Secret or its history still needs it.',
  'stage-complete': 'A stage of a CA rotation ends only after its work and its grace period are complete.',
});

const graceSeconds = 4;
const startPath = `${rotationPath}?grace=${graceSeconds}`;
const rotationPaths = [startPath, `${startPath}&pause=true`, `${skipPath}?stage=reissue`];
const secretsPrefix = `/registry/secrets/app/${uniqueSecretPrefix}`;
const rootCaKey = 'default/kube-root-ca.crt';

/** The rotation of Secret encryption keys and of the CA. Each instance is a server and a node. */
export const keyRotation: Component<{ readonly isNew: boolean; readonly lagMillis: number }> = {
  name: 'key-rotation',
  weight: 2,
  calls: [
    'store',
    'store:txn',
    'store:put',
    'store:compact',
    'purge',
    'files',
    'node',
    'nodes',
    'configmaps',
  ],
  watches: ['secrets-encryption', 'ca-rotation'],
  limits: ['cluster.page-secrets', 'apiserver.key-guard'],
  twoInstancesShare: 0.8,
  durationsMillis: [5000, 5000, 20_000, 20_000, 40_000, 40_000, 240_000],
  settings: { isNew: flagSchema, lagMillis: countSchema },
  actions: {
    elect: instanceSchema,
    post: tupleSchema({
      instance: instanceSchema,
      path: { enum: [enablePath, rotatePath, ...rotationPaths] },
    }),
    secret: tupleSchema({ instance: instanceSchema, name: countSchema, deletes: flagSchema }),
  },
  generate(plan) {
    const { random } = plan;
    const post = (path: string) => (at: number) => plan.add(at, 'post', [random.integer(2), path]);
    if (random.chance(0.5)) {
      post(startPath)(500);
      plan.mix(3, [startPath, ...rotationPaths].map(post));
    }
    plan.mix(6, [post(enablePath)]);
    plan.mix(6, [post(rotatePath), post(rotatePath), (at) => plan.add(at, 'elect', random.integer(2))]);
    const write = (at: number) =>
      plan.add(at, 'secret', [random.integer(2), random.integer(4), random.chance(0.15)]);
    // These writes race with the rewrite that a command starts.
    for (const { at } of plan.timeline) write(Number.parseInt(at, 10) + 20 + random.integer(40));
    plan.mix(24, [write, (at) => write(at / 10)]);
    return { isNew: random.chance(0.5), lagMillis: plan.magnitude(100, 8000) };
  },
  async setUp(run, { isNew, lagMillis }) {
    const contract = new Rotations(run, lagMillis);
    if (!isNew) await contract.store.put('/registry/namespaces/kube-system', {});
    for (const { index } of run.hosts) {
      run.api.put(nodes, { metadata: { name: `node-${index}` } });
      await contract.store.put(`/registry/minions/node-${index}`, {});
    }
    if (!isNew) await contract.store.put(`${joinTokensRange.key}old`, {});
    return contract;
  },
};

class Rotations implements Contract {
  readonly store: StoreModel;
  readonly settlesThroughout = true;
  readonly settlesEarly = true;
  readonly quietMillis = 6000;
  readonly backoffMillisMax = 5000;
  readonly settleMillis = () => 90_000;
  readonly #run: Run;
  readonly #serving: Serving<{ encryption: SecretsEncryption; service: RotationService }>;
  /** What survives the restarts of each host. */
  readonly #hosts;
  #rotation: Rotation | undefined;
  #stageStartMillis = 0;
  #keyring: (Keyring & { readonly revision: number }) | undefined;
  /** The last revision that replaced a Secret with another key than the active one. */
  #rewrittenRevision = 0;

  readonly actions = {
    elect: (index: number) => (this.store.leaderIndex = index),
    post: ([index, path]: [number, string]) =>
      this.#serving.call(index, async ({ encryption, service }) => {
        const request = httpRequestOf(`POST ${path}`);
        return (await encryption.handle(request)) ?? service.handle(request);
      }),
    secret: ([index, name, deletes]: [number, number, boolean]) =>
      this.#serving.call(index, async ({ encryption: { client } }, { platform }) => {
        const key = secretsPrefix + name;
        const value = encodeUtf8(JSON.stringify({ data: platform.random.float() }));
        try {
          await client.range({ key });
          await (deletes
            ? client.deleteRange({ key })
            : client.txn({ compare: [], success: [{ type: 'put', request: { key, value } }], failure: [] }));
        } catch (error) {
          if (!(error instanceof EtcdError)) throw error;
          this.#run.check(rules['secrets-readable'], error.code !== 'data-loss', () => error.message);
        }
      }),
  };

  constructor(run: Run, lagMillis: number) {
    this.#run = run;
    this.store = new StoreModel(run);
    this.#serving = new Serving(run);
    const facts = run.bus;
    facts.add([new CaRotation(), new SecretsEncrypted()]);
    const publish = () =>
      run.api.put(configMaps, { metadata: { name: 'kube-root-ca.crt' }, data: { 'ca.crt': this.#bundle } });
    const emit: FactSink['emit'] = (fact) => {
      facts.emit(fact);
      run.after(lagMillis, publish);
    };
    this.#hosts = run.hosts.map(() => {
      const issuers = new Map<string, string>();
      const trust = new SimulatedNodeTrust({ issuerOf: (kind) => issuers.get(kind) }, facts);
      return { files: new SimulatedRootKeys({ emit }), issuers, trust, purgedRevision: 0 };
    });
    publish();
    run.api.put(configMaps, { metadata: kubeletCaConfigMap });
    this.store.onRevision.add((events, revision) => {
      facts.emit({ type: 'revision-applied', member: this.store.members[0]!.id, revision, events });
      for (const { kv, prevKv } of events) {
        if (kv.key === rotationKey) this.#rotationChanged(decodeRotation(kv.value));
        if (prevKv && kv.value.length > 0 && keyNameOf(prevKv.value) !== keyNameOf(kv.value))
          this.#rewrittenRevision = revision;
        if (kv.key !== keyringKey) continue;
        const keyring = decodeKeyring(kv.value);
        this.#keyring = { ...keyring, revision };
        const isCompacted = this.#rewrittenRevision <= Math.max(0, this.store.member.store.compactRevision);
        run.check(
          rules['secrets-readable'],
          keyring.phase !== 'rewritten' || isCompacted,
          () => 'the history needs a retired key',
        );
      }
    });
  }

  get #bundle(): string {
    return caBundleOf(this.#hosts[0]!.files.stored);
  }

  async start(instance: Instance, signal: AbortSignal): Promise<void> {
    const { platform, client, host } = instance;
    const own = this.#hosts[host.index]!;
    const { current, adapters } = await own.files.open(platform);
    const keys = await ServerKeys.open(current, {
      ...adapters,
      install: (set) => this.#mayFail(instance, 'files').then(() => adapters.install(set)),
    });
    const store = this.store.connect(instance);
    const encryption = await openEncryption(instance, store, {
      keyEncryptionKeys: () => keys.keyEncryptionKeys,
      purgeStore: async () => {
        await this.#mayFail(instance, 'purge', storeErrorOf);
        own.purgedRevision = this.store.member.store.compactRevision;
      },
    });
    if (encryption === undefined) return;
    void encryption.failed.then((reason) => this.#run.check(rules['secrets-readable'], false, () => reason));
    const listServers = async () => (await store.administration.members()).map(({ name }) => name);
    const parts = { platform, client, keys, listServers, etcd: store.client, keyring: encryption.keys };
    const context = { ...parts, serverName: host.name, isNodeRevoked: () => false };
    await Promise.all([
      this.#serving.serve(instance, { encryption, service: new RotationService(context) }, signal),
      encryption.run(signal),
      new ServerRotation(context).run(signal),
      this.#runNode(instance, signal),
    ]);
  }

  *unsettled(): Iterable<string> {
    const [rotation, keyring] = [this.#rotation, this.#keyring];
    if (rotation?.isComplete === false && !rotation.isPaused)
      yield `the CA rotation is in the stage ${rotation.stage}`;
    if (keyring?.phase === 'rewriting') yield 'the Secrets are not rewritten';
    yield* this.#serving.unsettled();
    for (const [index, { trust, purgedRevision }] of this.#hosts.entries()) {
      if (keyring?.phase === 'rewritten' && purgedRevision < keyring.revision)
        yield `server ${index} has not purged its files`;
      if (trust.bundle !== this.#bundle) yield `node-${index} trusts other CAs than the servers`;
    }
  }

  #mayFail(instance: Instance, target: string, errorOf: ErrorOf = resetError): Promise<void> {
    return this.#run.calls.send(
      instance,
      { target, verb: 'write', key: '', isWrite: true, timeoutMillis: 5000 },
      () => {},
      errorOf,
    );
  }

  async #runNode(instance: Instance, signal: AbortSignal): Promise<void> {
    const { platform, client, host } = instance;
    const { trust, issuers } = this.#hosts[host.index]!;
    const nodeName = `node-${host.index}`;
    const read = async (path: string) => {
      const response = await this.#serving.call(platform.random.integer(2), ({ service }) =>
        service.handle(httpRequestOf(`GET ${path}`)),
      );
      await this.#mayFail(instance, 'node');
      if (response?.status !== 200) throw resetError();
      return parseObject(await readAll(response));
    };
    const renew = async (kind = 'tokens'): Promise<void> => {
      await this.#mayFail(instance, 'node');
      issuers.set(kind, simulatedPinOf(this.#bundle));
    };
    const store = trust.open({ ...platform, hostname: nodeName });
    const rotation = new NodeRotation({
      client: { ...client, read },
      nodeName,
      store,
      renew,
      renewPodTokens: renew,
    });
    while (await platform.clock.sleep(2000, signal))
      await rotation.step().catch((error: unknown) => isStepFailure(error) || Promise.reject(error));
  }

  /** Checks what must have happened before a stage ends. */
  #rotationChanged(next: Rotation): void {
    const [{ api, world }, last] = [this.#run, this.#rotation];
    this.#rotation = next;
    if (last?.isComplete !== false || (last.stage === next.stage && !next.isComplete)) return;
    const require = (holds: boolean, what: string) =>
      this.#run.check(rules['stage-complete'], holds, () => `the stage ${last.stage} ended before ${what}`);
    const isPublished = (key: string) => api.get(configMaps, key).data?.['ca.crt'] === this.#bundle;
    require(!last.isPaused, 'it was resumed');
    require(isPublished(
      `${kubeletCaConfigMap.namespace}/${kubeletCaConfigMap.name}`,
    ), 'the CAs were published');
    require(last.stage === 'switch' ||
      last.skipped.includes(`ConfigMap ${rootCaKey}`) ||
      isPublished(rootCaKey), 'pods had the CAs');
    if (last.stage === 'reissue') {
      require(world.now - this.#stageStartMillis >= graceSeconds * 1000, 'its grace period');
      for (const [i, { issuers }] of this.#hosts.entries())
        require(issuers.get('tokens') === last.pin ||
          last.skipped.includes(`node node-${i}`), 'pods had new tokens');
    }
    this.#stageStartMillis = world.now;
  }
}
