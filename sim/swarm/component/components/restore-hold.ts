import { agentRevocationsPath } from '../../../../src/apiserver/authorization/node/node-paths.ts';
import { nodes } from '../../../../src/client/resources.ts';
import { isStepFailure } from '../../../../src/cluster/ca-rotation/rotation-context.ts';
import { HostRevocations } from '../../../../src/cluster/revocation/host-revocations.ts';
import { ListExchange } from '../../../../src/cluster/revocation/list-exchange.ts';
import { beginRestoreHold } from '../../../../src/cluster/revocation/restore-hold.ts';
import { revocationsPath } from '../../../../src/cluster/revocation/revocation-api.ts';
import {
  emptyList,
  findRevocation,
  parseObject,
  withRevocation,
  type RevocationList,
} from '../../../../src/cluster/revocation/revocation-list.ts';
import { ServerRevocations } from '../../../../src/cluster/revocation/server-revocations.ts';
import { agentIdAnnotation } from '../../../../src/controllers/nodes/node-ownership.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { differences } from '../../../cluster/differences.ts';
import type { Component, Contract } from '../component.ts';
import type { Instance } from '../instance.ts';
import type { Run } from '../run.ts';
import { httpRequestOf, resetError, Serving, withResponder } from '../stand-ins/remote-calls.ts';
import { StoreModel } from '../stand-ins/store-model.ts';
import { countSchema } from '../value-schemas.ts';

const rules = defineRules('restore-hold', {
  'hold-awaits-revocations':
    'A hold ends only with each revocation that an agent knows, unless the operator has given up on that agent.',
});

/** The time of the restore. Everything before it is the history of the lost cluster. */
const restoreMillis = 2000;
const pollMillis = 4000;

interface Settings {
  /** For each agent of the snapshot, how many of the later revocations it has received. */
  readonly received: readonly number[];
  /** The agents that were revoked after the snapshot, in order. */
  readonly revoked: readonly number[];
}

/** A server that was restored on an empty host, and agents that return their lists in any order. */
export const restoreHoldComponent: Component<Settings> = {
  name: 'restore-hold',
  calls: ['store', 'store:txn', 'nodes'],
  watches: ['revocations'],
  limits: ['cluster.revocation'],
  durationsMillis: [30_000, 60_000],
  settings: {
    received: { type: 'array', items: countSchema, minItems: 1 },
    revoked: { type: 'array', items: countSchema },
  },
  actions: { 'start-agent': countSchema, 'delete-node': countSchema, 'stop-waiting': { const: true } },
  generate(plan) {
    const { random, durationMillis } = plan;
    const agents = Array.from({ length: random.pick([1, 2, 3, 3, 4, 4]) }, (_, i) => i);
    const revoked = agents.filter(() => random.chance(0.5));
    // A node does not receive its own revocation or a later one, and an agent that was down has missed some.
    const received = agents.map((agent) => {
      const count = revoked.includes(agent) ? revoked.indexOf(agent) : revoked.length;
      return random.chance(0.7) ? count : random.integer(count + 1);
    });
    const time = (): number => random.pick([0, random.integer(durationMillis)]);
    // The hold matters most if the agents that know the most return last.
    const isLate = (agent: number): boolean =>
      random.chance(received[agent] === Math.max(...received) ? 0.8 : 0.2);
    for (const agent of agents)
      if (random.chance(0.9))
        plan.add(isLate(agent) ? random.between(0.3, 1) * durationMillis : 0, 'start-agent', agent);
    for (const agent of agents) if (random.chance(0.15)) plan.add(time(), 'delete-node', agent);
    if (random.chance(0.1)) plan.add(time(), 'stop-waiting', true);
    return { received, revoked };
  },
  async setUp(run, settings) {
    const cluster = new RestoredCluster(run, settings);
    await cluster.restore();
    return cluster;
  },
};

const nameOf = (agent: number): string => `agent-${agent}`;

class RestoredCluster implements Contract {
  readonly quietMillis = 5000;
  readonly backoffMillisMax = 5000;
  readonly settleMillis = () => 30_000;
  readonly #run: Run;
  readonly #settings: Settings;
  readonly #store: StoreModel;
  readonly #serving: Serving<ServerRevocations>;
  /** The signed list after each number of revocations. */
  readonly #signed: string[] = [];
  readonly #started = new Set<number>();
  #isHeld = false;
  #hasStoppedWaiting = false;

  readonly actions = {
    'start-agent': (agent: number) => {
      if (agent >= this.#settings.received.length || this.#started.has(agent)) return;
      this.#started.add(agent);
      this.#poll(agent);
    },
    'delete-node': (agent: number) => this.#run.api.delete(nodes, nameOf(agent), {}),
    'stop-waiting': () =>
      this.#serving.call(0, (server) => {
        this.#hasStoppedWaiting = true;
        return server.handle(httpRequestOf(`POST ${revocationsPath}`, { action: 'end-hold' }), {
          user: 'operator',
        });
      }),
  };

  constructor(run: Run, settings: Settings) {
    this.#run = run;
    this.#settings = settings;
    this.#store = new StoreModel(run);
    this.#serving = new Serving(run);
  }

  async restore(): Promise<void> {
    const run = this.#run;
    const store = this.#store;
    const { received, revoked } = this.#settings;
    for (const name of received.keys().map(nameOf)) {
      const node = run.api.create(nodes, {
        metadata: { name, annotations: { [agentIdAnnotation]: `id-${name}` } },
      });
      await store.put(`/registry/minions/${name}`, node);
    }
    let list = emptyList;
    for (const agent of [undefined, ...revoked]) {
      if (agent !== undefined)
        list = withRevocation(list, run.api.wallMillis(), {
          kind: 'node',
          name: nameOf(agent),
          isBarred: true,
        });
      const lostServer = new ListExchange(
        { list, digest: '' } as HostRevocations,
        differences.tokenKeys.value,
      );
      this.#signed.push(((await lostServer.exchange(new Uint8Array())) as { signed: string }).signed);
    }
    await run.sleep(restoreMillis);
    store.onRevision.add(([event]) => {
      const record = parseObject(event!.kv.value);
      const wasHeld = this.#isHeld;
      this.#isHeld = record['restoredAtMillis'] !== undefined;
      if (wasHeld && !this.#isHeld && !this.#hasStoppedWaiting)
        this.#checkEnd(record['list'] as RevocationList);
    });
    beginRestoreHold(store.member.store, run.api.wallMillis());
  }

  async start(instance: Instance, signal: AbortSignal): Promise<void> {
    const { name } = instance.host;
    const platform = withResponder(this.#run, instance, () => Promise.reject(resetError()));
    const host = await HostRevocations.open(platform, '/server').catch((error: unknown) =>
      isStepFailure(error) ? undefined : Promise.reject(error),
    );
    if (host === undefined) return instance.host.kill();
    const apiListen = { host: name, port: 6443 };
    const server = new ServerRevocations(platform, {
      host,
      settings: { name, apiListen, apiServers: [apiListen] } as never,
      client: instance.client,
      store: this.#store.connect(instance),
      tokenKeys: differences.tokenKeys.value,
      certificates: [],
      knownServers: () => [],
      parseCertificate: (user) => ({ user }),
      async enforceInStore() {},
    });
    server.start(signal);
    await this.#serving.serve(instance, server, signal);
  }

  *unsettled(): Iterable<string> {
    const { received, revoked } = this.#settings;
    const awaited = this.#awaited();
    const canEnd =
      received.length > 1 && awaited.every((one) => this.#started.has(one) && !revoked.includes(one));
    if (this.#isHeld && canEnd && awaited.length > 0)
      yield 'the hold continues, although every agent has returned its list';
  }

  /** Returns the agents whose Node the operator has not deleted. */
  #awaited(): readonly number[] {
    return [...this.#settings.received.keys()].filter((agent) => this.#run.api.find(nodes, nameOf(agent)));
  }

  #checkEnd(list: RevocationList): void {
    const { received, revoked } = this.#settings;
    for (const agent of this.#awaited()) {
      // No other agent can know of the revocation of the only one.
      const needed = received.length === 1 ? revoked : revoked.slice(0, received[agent]);
      const lost = needed.map(nameOf).find((name) => !findRevocation(list, { kind: 'node', name })?.isBarred);
      this.#run.check(
        rules['hold-awaits-revocations'],
        lost === undefined,
        () => `the hold ended without the revocation of ${lost}, while ${nameOf(agent)} was awaited`,
      );
    }
  }

  /** Offers the agent's list for as long as the run lasts, unless the server rejects its certificate. */
  #poll(agent: number): void {
    const caller = { user: `system:node:${nameOf(agent)}`, issuedAtMillis: 0 };
    const signed = this.#signed[Math.min(this.#settings.received[agent]!, this.#signed.length - 1)];
    void this.#serving.call(0, async (server) => {
      if (!server.gate.isRevoked(caller))
        await server.handle(httpRequestOf(`POST ${agentRevocationsPath}`, { signed }), caller);
    });
    this.#run.after(pollMillis, () => this.#poll(agent));
  }
}
