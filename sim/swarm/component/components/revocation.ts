import { decodeBase64 } from '../../../../src/base/base64.ts';
import { nodes, secrets } from '../../../../src/client/resources.ts';
import { readAll } from '../../../../src/client/server-pool.ts';
import { isStepFailure } from '../../../../src/cluster/ca-rotation/rotation-context.ts';
import { jsonResponse } from '../../../../src/cluster/join/join-service.ts';
import { AgentRevocations } from '../../../../src/cluster/revocation/agent-revocations.ts';
import { HostRevocations } from '../../../../src/cluster/revocation/host-revocations.ts';
import { type HostStatus, revocationsPath } from '../../../../src/cluster/revocation/revocation-api.ts';
import {
  digestOf,
  emptyList,
  findRevocation,
  parseObject,
} from '../../../../src/cluster/revocation/revocation-list.ts';
import { ServerRevocations } from '../../../../src/cluster/revocation/server-revocations.ts';
import type { Removal } from '../../../../src/cluster/revocation/stored-revocations.ts';
import { adminUser } from '../../../../src/cluster/settings.ts';
import { isRequestError } from '../../../../src/controllers/request-error.ts';
import { EtcdError } from '../../../../src/etcd/errors.ts';
import type { HttpRequest, HttpResponse } from '../../../../src/platform/http.ts';
import type { Credential } from '../../../../src/platform/network.ts';
import { checkerRules } from '../../../checks/checkers/registry.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { createSimulatedRequest } from '../../../cluster/credentials/simulated-pki.ts';
import { differences } from '../../../cluster/differences.ts';
import type { Component, Contract } from '../component.ts';
import type { Instance } from '../instance.ts';
import type { Plan } from '../plan.ts';
import type { Run } from '../run.ts';
import { httpRequestOf, resetError, Serving, withResponder } from '../stand-ins/remote-calls.ts';
import { memberOf, StoreModel } from '../stand-ins/store-model.ts';
import { instanceSchema, tupleSchema } from '../value-schemas.ts';

const rules = defineRules('revocation', {
  'confirmed-is-durable': 'A host that has confirmed a revocation enforces it, also after a crash.',
  signer: 'A revoked node gets a certificate only with a new join token, and other errors are retried.',
});

const storeKey = '/drydock/revocations';
/** How long the record of a removal lasts, less the error of the hosts' clocks. */
const recordMillis = 59_000;
/** For each target, a credential that is older than the run. Not even a reinstatement makes it valid again. */
const credentials: Readonly<Record<string, Credential>> = {
  'user kim': { user: 'kim' },
  'user ada': { user: 'ada' },
  'certificate a1': { user: 'admin', serial: 'a1' },
  'node stolen': { user: 'system:node:stolen' },
  'server lost': { user: 'system:server:lost' },
};
const revokes = ({ gate }: HostRevocations, target: string): boolean =>
  gate.isRevoked({ ...credentials[target]!, issuedAtMillis: 0 });
const revokeCommands = Object.keys(credentials)
  .slice(0, -1)
  .map((target) => `revoke ${target}`);
const actionValues = {
  change: [...revokeCommands, 'reinstate user kim'],
  membership: [null],
  sign: ['node:stolen', 'bootstrap:old', 'bootstrap:new'],
  restore: [true, false],
  disk: ['failWrites', 'failSyncs'],
};

/** Each instance is a server and an agent, with separate files. */
export const revocation: Component<null> = {
  name: 'revocation',
  weight: 2,
  calls: [
    'store',
    'store:txn',
    'store:members',
    'store:remove',
    'instance-0',
    'instance-1',
    'nodes',
    'renewal',
  ],
  watches: ['revocations'],
  limits: ['cluster.revocation'],
  twoInstancesShare: 0.8,
  durationsMillis: [10_000, 20_000, 30_000, 100_000],
  actions: Object.fromEntries(
    Object.entries(actionValues).map(([name, values]) => [
      name,
      tupleSchema({ instance: instanceSchema, value: { enum: values } }),
    ]),
  ),
  generate(plan) {
    const { random } = plan;
    const step = (action: string, values: readonly unknown[]) => (at: number) =>
      plan.add(at, action, [random.integer(2), random.pick(values)]);
    const revoke = step('change', revokeCommands);
    plan.mix(3, [revoke, (at) => [at, at + 1].forEach(revoke)]);
    plan.mix(10, [
      revoke,
      step('change', ['reinstate user kim']),
      ...(['membership', 'sign', 'restore', 'disk'] as const).map((name) => step(name, actionValues[name])),
    ]);
    if (random.chance(0.5))
      plan.add(plan.time(), 'restart', { instance: random.integer(2), how: 'crash', after: '1s' });
    if (plan.durationMillis > 60_000 && random.chance(0.5)) planInterruptedRemoval(plan);
    return null;
  },
  setUp: (run) => new Revocations(run),
};

/** Interrupts a removal, and delays its recovery with an outage that can outlast the removal's record. */
function planInterruptedRemoval(plan: Plan): void {
  const { random } = plan;
  const at = plan.magnitude(500, 20_000);
  const effect = random.pick(['kill', 'lose-response', 'late', 'fail']);
  plan.add(at, 'fault', { effect, target: 'store', verb: 'remove', times: 1, for: '5s' });
  plan.add(at, 'membership', [random.integer(2), null]);
  const outage = { effect: 'hang', target: 'store', for: `${plan.magnitude(45, 100)}s` };
  plan.add(at + plan.magnitude(5, 100), 'fault', outage);
}

class Revocations implements Contract {
  readonly quietMillis = 5000;
  readonly backoffMillisMax = 5000;
  readonly settlesThroughout = true;
  readonly settlesEarly = true;
  /** The record of a failed removal expires after a minute. */
  readonly settleMillis = () => (this.#hasChangedMembers ? 80_000 : 20_000);
  readonly #run: Run;
  readonly #store: StoreModel;
  readonly #serving: Serving<{ server: ServerRevocations; agent: AgentRevocations; own: { serial: string } }>;
  readonly #hosts = new Map<string, HostRevocations>();
  /** The targets that every host must come to revoke, and those that a host has confirmed. */
  readonly #due = new Set<string>();
  #confirmed: (readonly [host: string, target: string])[] = [];
  #stored = { list: emptyList, removals: [] as readonly Removal[] };
  #serverDirectory = '/server';
  #hasChangedMembers = false;
  /** By member ID, the last record of a removal that the store has had. */
  readonly #records = new Map<string, Removal>();

  readonly actions = {
    disk: ([index, fault]: [number, 'failWrites' | 'failSyncs']) =>
      (this.#run.hosts.at(-index)!.disk.faults[fault] = 3),
    change: ([index, line]: [number, string]) =>
      this.#serving.call(index, async ({ server }) => {
        const [action, kind, name] = line.split(' ');
        const response = await server.handle(
          httpRequestOf(`POST ${revocationsPath}`, { action, kind, name }),
          { user: 'operator' },
        );
        if (response?.status !== 200) return;
        this.#due.add(`${kind} ${name}`);
        for (const host of parseObject(await readAll(response))['hosts'] as HostStatus[])
          if (host.state === 'confirmed') this.#confirmed.push([host.name, `${kind} ${name}`]);
        this.#checkConfirmed();
      }),
    /** Removes the server `lost`, or lets it join again. */
    membership: ([index]: [number]) =>
      this.#serving.call(index, async ({ server }) => {
        const store = this.#store;
        const member = store.members.find(({ name }) => name === 'lost');
        if (member === undefined)
          store.members = [...store.members, memberOf('lost', `${this.#run.world.now}`)];
        this.#hasChangedMembers = true;
        await (member ? server.removeServer(member, undefined) : server.admitServer('lost')).catch(
          (error: unknown) => isStepFailure(error) || Promise.reject(error),
        );
      }),
    sign: ([index, user]: [number, string]) =>
      this.#serving.call(index, ({ server }) => this.#sign(server, user)),
    /** Restores an empty snapshot once the agents have saved the list, optionally on new servers. */
    restore: async ([, losesFiles]: [number, boolean]) => {
      const digest = digestOf(this.#stored.list);
      const isSaved = this.#serving.live.every(([, { agent }]) => agent.confirm(digest) === digest);
      if (!isSaved || [...this.unsettled()].length > 0) return;
      for (const host of this.#run.hosts) host.crash();
      if (losesFiles) {
        this.#serverDirectory += '-new';
        this.#confirmed = this.#confirmed.filter(([name]) => name.startsWith('node'));
      }
      await this.#store.etcd.deleteRange({ key: storeKey });
    },
  };

  constructor(run: Run) {
    this.#run = run;
    this.#serving = new Serving(run);
    const store = (this.#store = new StoreModel(run));
    store.members = [...store.members, memberOf('lost')];
    for (const { index } of run.hosts) run.api.put(nodes, { metadata: { name: `node-${index}` } });
    store.onRevision.add(([event]) => {
      const { entries } = this.#stored.list;
      this.#stored = { list: emptyList, removals: [], ...parseObject(event!.kv.value) };
      for (const removal of this.#stored.removals) this.#records.set(removal.id, removal);
      for (const entry of event!.type === 'put' ? entries : []) {
        const isKept = (findRevocation(this.#stored.list, entry)?.changedMillis ?? 0) >= entry.changedMillis;
        run.check(
          checkerRules['no-lost-update'],
          isKept,
          () => `the store lost a change of ${entry.kind} ${entry.name}`,
        );
      }
    });
    store.onRemoval = (id) => {
      if (id === 'lost' && !run.exemptions.grant('exempt-unrecorded-removal', id, this.#isUnrecorded(id)))
        this.#due.add('server lost');
    };
  }

  async start(instance: Instance, signal: AbortSignal): Promise<void> {
    const {
      client,
      host: { name, index },
    } = instance;
    const platform = withResponder(this.#run, instance, (to, request) => this.#respond(to, request));
    const [host, agentHost] = await Promise.all(
      [this.#serverDirectory, '/agent'].map((path) => HostRevocations.open(platform, path)),
    ).catch((error: unknown) => (isStepFailure(error) ? [] : Promise.reject(error)));
    if (host === undefined || agentHost === undefined) return instance.host.kill();
    this.#hosts.set(name, host).set(`node-${index}`, agentHost);
    this.#checkConfirmed();
    const apiServers = this.#run.hosts.map((each) => ({ host: each.name, port: 6443 }));
    const settings = { name, apiServers, apiListen: apiServers[index], nodeName: `node-${index}` } as never;
    const own = { user: adminUser, serial: 'a1' };
    const renewal = { target: 'renewal', verb: 'renew', key: '', isWrite: true };
    const renew = () => this.#run.calls.send(instance, renewal, () => void (own.serial = 'a2'));
    const server = new ServerRevocations(platform, {
      host,
      settings,
      client,
      store: this.#store.connect(instance),
      tokenKeys: differences.tokenKeys.value,
      certificates: [{ read: () => own, renew }],
      knownServers: () => [],
      parseCertificate: (user) => ({ user }),
      async enforceInStore() {},
    });
    const adapters = { host: agentHost, certificates: undefined, readCertificate: () => undefined };
    const agent = new AgentRevocations(platform, {
      ...adapters,
      settings,
      client,
      servers: () => apiServers,
    });
    server.start(signal);
    await Promise.all([agent.run(signal), this.#serving.serve(instance, { server, agent, own }, signal)]);
  }

  *unsettled(): Iterable<string> {
    const { list, removals } = this.#stored;
    if (removals.length > 0) yield 'a removal is pending';
    yield* this.#serving.unsettled();
    for (const [, { server, own }] of this.#serving.live)
      if (server.gate.isRevoked({ user: '', ...own }))
        yield 'a server has not replaced its revoked certificate';
    for (const { id, name } of this.#store.members) {
      const entry = findRevocation(list, { kind: 'server', name });
      if (entry && (entry.isBarred || id === name)) yield `the member ${name} is revoked`;
    }
    for (const [name, host] of this.#hosts) {
      if (host.digest !== digestOf(list)) yield `${name} has another list than the store`;
      for (const target of this.#due) if (!revokes(host, target)) yield `${name} accepts the ${target}`;
    }
  }

  /** Reports whether the removal that is taking effect may lack a record. */
  #isUnrecorded(id: string): boolean {
    const { api, calls } = this.#run;
    const record = this.#records.get(id);
    if (record !== undefined) return api.wallMillis() - record.atMillis >= recordMillis;
    // If the store is full, the removal follows the rejected write at once.
    const { instance, sentAtMillis } = calls.current!;
    return instance.calls.some(
      ({ outcome }) =>
        outcome?.atMillis === sentAtMillis &&
        outcome.error instanceof EtcdError &&
        outcome.error.code === 'resource-exhausted',
    );
  }

  #checkConfirmed(): void {
    for (const [name, target] of this.#confirmed)
      this.#run.check(
        rules['confirmed-is-durable'],
        revokes(this.#hosts.get(name)!, target),
        () => `${name} accepts the ${target}`,
      );
  }

  async #respond(to: string, request: HttpRequest): Promise<HttpResponse> {
    const [, index = to.at(-1), wanted] = /node-(\d).*digest=(.*)/.exec(request.path) ?? [];
    const response = await this.#serving.call(Number(index), async ({ server, agent }) =>
      wanted === undefined
        ? server.handle({ ...request, remoteHost: '' }, { user: '' })
        : jsonResponse(200, { digest: agent.confirm(wanted) }),
    );
    return response ?? Promise.reject(resetError());
  }

  /** Requests a certificate for the node `stolen`. While that is barred, only a new join token may obtain one. */
  async #sign(server: ServerRevocations, user: string): Promise<void> {
    const run = this.#run;
    const entryOf = () => findRevocation(this.#stored.list, { kind: 'node', name: 'stolen' });
    const before = entryOf();
    if (user === 'bootstrap:new')
      run.api.put(secrets, { metadata: { namespace: 'kube-system', name: 'bootstrap-token-new' } });
    const { request } = await createSimulatedRequest({
      commonName: 'system:node:stolen',
      organizations: [],
      hosts: [],
    });
    const requester = { user: `system:${user}`, atMillis: run.api.wallMillis() };
    const terms = { requester, usages: [], notBeforeMillis: 0, notAfterMillis: 0 };
    try {
      await server.guardSigner(async () => '')(decodeBase64(request.split('\n')[1]!)!, terms);
      const hasNewToken =
        run.api.list(secrets).length > 0 && entryOf()?.changedMillis !== before?.changedMillis;
      run.check(
        rules.signer,
        before?.isBarred !== true || hasNewToken,
        () => `${user} obtained a certificate`,
      );
    } catch (error) {
      run.check(
        rules.signer,
        isRequestError(error) || /revoked/.test(`${error}`),
        () => `failed permanently: ${error}`,
      );
    }
  }
}
