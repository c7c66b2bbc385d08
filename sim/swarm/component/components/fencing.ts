import { formatTime } from '../../../../src/api/formats/time.ts';
import {
  isNodeLost,
  isNodeReady,
  isOutOfService,
  outOfServiceTaint,
} from '../../../../src/api/nodes/node-state.ts';
import { plannedStopAnnotation } from '../../../../src/api/nodes/planned-stop.ts';
import type { Lease } from '../../../../src/api/types/coordination.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { leases, nodes, pods } from '../../../../src/client/resources.ts';
import { createInformer } from '../../../../src/client/shared-informer.ts';
import { Fencer } from '../../../../src/cluster/fencing/fencer.ts';
import type { PeerContact } from '../../../../src/cluster/server/store.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Component, Contract } from '../component.ts';
import type { Instance } from '../instance.ts';
import type { Run } from '../run.ts';
import { storeErrorOf } from '../stand-ins/store-model.ts';
import { countSchema, instanceSchema, positiveSchema, tupleSchema } from '../value-schemas.ts';

const rules = defineRules('fencing', {
  'fences-only-lost-hosts':
    'Only the leader powers off a host, which it has read to be lost as one of a minority.',
  'marks-only-fenced-boots':
    'A node is marked out of service only while it reports a boot that a fence has ended.',
  'returns-after-reboot':
    'A mark is removed only from a node that is ready after a later boot, and has no old pod.',
});

const hostEvents = ['lose', 'stop', 'return', 'reboot', 'replace', 'mark', 'label', 'drain'] as const;
type HostEvent = (typeof hostEvents)[number];

interface Contacts {
  readonly isLeader: boolean;
  readonly peers: readonly PeerContact[];
}

/** The servers' fencer. Each instance is a server on the host of the node with its index. */
export const fencingComponent: Component<{ readonly nodes: number }> = {
  name: 'fencing',
  calls: ['fence', 'fence', 'nodes', 'nodes:get', 'nodes:patch', 'leases', 'pods', 'store'],
  watches: ['nodes'],
  limits: ['cluster.concurrent-fence', 'cluster.fence'],
  twoInstancesShare: 0.5,
  durationsMillis: [10_000, 30_000, 90_000],
  settings: { nodes: { ...positiveSchema, minimum: 2 } },
  actions: { host: tupleSchema({ node: countSchema, event: { enum: hostEvents } }), lead: instanceSchema },
  generate(plan) {
    const { random } = plan;
    const count = 3 + random.integer(5);
    /** The events follow each other closely, so that some fall between a read, the command and the mark. */
    const series =
      (...events: readonly HostEvent[]) =>
      (at: number) => {
        const node = random.integer(count);
        let time = at;
        for (const event of events) plan.add((time += plan.magnitude(1, 4000)), 'host', [node, event]);
      };
    plan.mix(4, [
      series('lose'),
      series('lose', 'reboot', 'lose'),
      series('lose', 'label', 'drain', 'reboot'),
    ]);
    if (random.chance(0.5)) series('lose', 'reboot', 'lose')(plan.time());
    plan.mix(6, [
      ...hostEvents.map((event) => series(event)),
      series('lose', 'return'),
      series('lose', 'replace', 'lose'),
      series('mark', 'drain', 'reboot'),
      (at) => plan.add(at, 'lead', random.integer(2)),
    ]);
    return { nodes: count };
  },
  setUp: (run, settings) => new Hosts(run, settings.nodes),
};

function bootOf({ status }: Node): number {
  return Number(status?.nodeInfo?.['bootID']);
}

/** Returns the result of an instance's latest call that has succeeded. */
function lastResult<T>({ calls }: Instance, target: string, verb: string): T {
  return calls.findLast((one) => one.target === target && one.verb === verb && one.outcome?.result)!.outcome!
    .result as T;
}

class Hosts implements Contract {
  readonly quietMillis = 5000;
  readonly backoffMillisMax = 0;
  /** Covers the pause after a failed command, and the longest backoff of an informer. */
  readonly settleMillis = () => 100_000;
  readonly #run: Run;
  /** Boots are numbered across all hosts. By node: the current boot, the last that a fence has ended, and the marked one. */
  readonly #boots = new Map<string, { current: number; fenced: number; marked: number }>();
  #bootCount = 0;
  #leaderIndex = 0;

  readonly actions = {
    host: ([index, event]: [number, HostEvent]) => this.#perform(`node-${index % this.#boots.size}`, event),
    lead: (index: number) => (this.#leaderIndex = index % this.#run.hosts.length),
  };

  constructor(run: Run, count: number) {
    this.#run = run;
    for (let i = 0; i < count; i++) {
      const name = `node-${i}`;
      this.#boots.set(name, { current: 0, fenced: 0, marked: 0 });
      this.#perform(name, 'replace');
      run.api.create(pods, {
        metadata: { name },
        spec: { nodeName: name, containers: [{ name: 'main', image: 'app:1' }] },
      });
    }
    run.onChange(nodes, ({ key, before, after }, call) => {
      if (before === undefined || after === undefined || isOutOfService(before) === isOutOfService(after))
        return;
      const boots = this.#boots.get(key)!;
      if (isOutOfService(after)) boots.marked = bootOf(after);
      if (call === undefined) return;
      if (isOutOfService(after))
        run.check(
          rules['marks-only-fenced-boots'],
          bootOf(after) <= boots.fenced,
          () => `${key} was marked in boot ${bootOf(after)}, but the last fence ended boot ${boots.fenced}`,
        );
      else
        run.check(
          rules['returns-after-reboot'],
          isNodeReady(after) && bootOf(after) > boots.marked && !run.api.find(pods, `default/${key}`),
          () =>
            `${key}, which was marked in boot ${boots.marked}, returned to service in boot ${bootOf(after)}`,
        );
    });
  }

  async start(instance: Instance, signal: AbortSignal): Promise<void> {
    const { calls } = this.#run;
    const { platform, client, host } = instance;
    const informer = createInformer(client, platform, nodes);
    const contacts = { target: 'store', verb: 'contacts', key: '', isWrite: false, timeoutMillis: 7000 };
    const fencer = new Fencer(platform, {
      settings: { name: `node-${host.index}`, apiListen: { host: host.name, port: 6443 } },
      membership: {
        contacts: () => calls.send(instance, contacts, () => this.#contactsOf(host.index), storeErrorOf),
      },
      client,
      objects: { list: async () => informer.lister.list() as never },
      fence: (name) => this.#fence(instance, name),
    });
    await Promise.all([informer.run(signal), fencer.run(signal)]);
  }

  #contactsOf(index: number): Contacts {
    const peers = this.#run.hosts
      .filter((host) => host.index !== index)
      .map((host) => ({ name: `node-${host.index}`, host: host.name, silentMillis: host.isUp ? 0 : 60_000 }));
    return { isLeader: index === this.#leaderIndex, peers };
  }

  #fence(instance: Instance, name: string): Promise<string | undefined> {
    const run = this.#run;
    const obstacle = this.#findObstacle(instance, name);
    run.check(
      rules['fences-only-lost-hosts'],
      obstacle === undefined,
      () => `${name} was fenced, but ${obstacle}`,
    );
    const boots = this.#boots.get(name)!;
    const request = { target: 'fence', verb: 'power-off', key: name, isWrite: true, timeoutMillis: 20_000 };
    return run.calls
      .send(instance, request, () => void (boots.fenced = boots.current))
      // The command takes a while to confirm that the host is off.
      .then(() => instance.platform.clock.sleep(2000))
      .then(() => undefined, String);
  }

  /** Returns what the instance has read that forbids the command. */
  #findObstacle(instance: Instance, name: string): string | undefined {
    const { isLeader, peers } = lastResult<Contacts>(instance, 'store', 'contacts');
    // The informer lists too, and any list since the command was last allowed is good evidence.
    const since = instance.calls.findLastIndex(({ target }) => target === 'leases');
    const lists = instance.calls
      .slice(since)
      .filter(({ target, verb, outcome }) => target === 'nodes' && verb === 'list' && outcome?.result)
      .map(({ outcome }) => (outcome!.result as { items: readonly Node[] }).items);
    const isOfMinority = (all: readonly Node[]): boolean =>
      all.some((node) => keyOf(node) === name && isNodeLost(node)) &&
      2 * all.filter((node) => isNodeLost(node) || isOutOfService(node)).length < all.length;
    if (!isLeader) return 'the server does not lead';
    if (!lists.some(isOfMinority)) return 'it is not one of a lost minority';
    if (
      name === `node-${instance.host.index}` ||
      peers.some((one) => one.name === name && one.silentMillis === 0)
    )
      return 'its server responds';
    const { items } = lastResult<{ items: readonly Lease[] }>(instance, 'leases', 'list');
    const isStopped = items.some(({ metadata }) => metadata.name === name && metadata.annotations);
    return isStopped ? 'its agent was stopped on purpose' : undefined;
  }

  #perform(name: string, event: HostEvent): void {
    const { api } = this.#run;
    const boots = this.#boots.get(name)!;
    const report = (status: string): void => {
      const nodeInfo = { bootID: `${boots.current}` };
      api.patch(nodes, name, { status: { conditions: [{ type: 'Ready', status }], nodeInfo } }, 'status');
    };
    const renew = (isLast: boolean): void => {
      const renewTime = formatTime(api.wallMillis());
      const stop = isLast && { annotations: { [plannedStopAnnotation]: renewTime } };
      api.put(leases, { metadata: { name, namespace: 'kube-node-lease', ...stop }, spec: { renewTime } });
    };
    switch (event) {
      case 'stop':
      case 'lose':
        if (event === 'stop') renew(true);
        return report('Unknown');
      case 'replace':
      case 'reboot':
      case 'return':
        if (event === 'replace' && api.find(nodes, name)) api.delete(nodes, name, {});
        if (event === 'replace') api.create(nodes, { metadata: { name } });
        if (event !== 'return') boots.current = ++this.#bootCount;
        if (boots.current === boots.fenced) return;
        renew(false);
        return report('True');
      case 'mark':
        return void api.patch(nodes, name, { spec: { taints: [outOfServiceTaint] } });
      case 'label':
        return void api.patch(nodes, name, {
          metadata: { labels: { at: `${Math.floor(this.#run.world.now)}` } },
        });
      case 'drain':
        return void api.delete(pods, `default/${name}`, { gracePeriodSeconds: 0 });
    }
  }
}
