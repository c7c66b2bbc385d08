/** Two servers compete for an address on a modelled subnet. A third server only completes the quorum. */

import { serviceUnavailable } from '../../../src/api/meta/errors.ts';
import { leases } from '../../../src/client/resources.ts';
import { AddressHolder, type AddressAdapters } from '../../../src/cluster/virtual-ip/address-holder.ts';
import { noSpaceError } from '../../../src/etcd/errors.ts';
import { defineRules } from '../../checks/rules/rule.ts';
import { durationMillis } from '../../cluster/input/schema.ts';
import type { Host } from '../../engine/host.ts';
import { createModelClient } from '../api/model-client.ts';
import type { Component } from '../component.ts';
import type { Instance } from '../instance.ts';
import type { Run } from '../run.ts';
import { durationSchema, instanceSchema, keysSchema } from '../value-schemas.ts';

const rules = defineRules('virtual-ip', {
  'address-held':
    'While a server can use the store, an address is without a reachable holder for at most 5 s.',
  'address-stays': 'A stalled or full store alone takes no address from its holder.',
  'address-is-free': 'A server does not take an address at which it has just found another cluster.',
  'one-holder': 'Two hosts have one address for at most 6 s, or 35 s if the store has been full.',
  'holder-gives-way':
    'A holder gives way within 6 s if its member stalls or only another server can serve its Services, and within 20 s if it alone cannot use the store.',
});

/** The first two affect all servers. `half-cut` separates a server from the store's leader and from its rival. */
const troubles = [
  'store-stalled',
  'store-full',
  'member-stalled',
  'no-store',
  'cut-off',
  'half-cut',
  'no-endpoint',
] as const;
type Trouble = (typeof troubles)[number];
const storeTroubles = troubles.filter((kind) => kind !== 'no-endpoint');
const lifetimeSeconds = 5;
const sampleMillis = 250;
/** How long a server may still avoid an address after another cluster has left it. */
const foreignQuietMillis = 25_000;
const leaseKey = 'kube-system/address';

class Subnet {
  /** Until then, another cluster responds at the address while no server of this one does. */
  foreignUntilMillis = -Infinity;
  readonly #run: Run;
  readonly #troubles: { kind: Trouble; instance: number; untilMillis: number }[] = [];
  readonly #assignedUntilMillis = new Map<Host, number>();
  /** When each condition of `#limit` was last false. */
  readonly #falseAtMillis = new Map<string, number>();
  /** When there last was a reason for the address to move. */
  #disturbedAtMillis = 0;
  /** The holder that has renewed its Lease since then. */
  #steadyHolder: Host | undefined;

  constructor(run: Run) {
    this.#run = run;
    run.onChange(leases, (_change, call) => {
      if (run.world.now > this.#disturbedAtMillis + 2000 && this.holders[0] === call?.instance.host)
        this.#steadyHolder ??= this.holders[0];
    });
  }

  get holders(): readonly Host[] {
    return this.#run.hosts.filter((host) => (this.#assignedUntilMillis.get(host) ?? 0) > this.#run.world.now);
  }

  addTrouble(step: { kind: Trouble; instance: number; for: string }): void {
    const { world, scenario } = this.#run;
    const untilMillis = Math.min(world.now + durationMillis(step.for), durationMillis(scenario.duration));
    this.#troubles.push({ ...step, untilMillis });
  }

  start(instance: Instance, signal: AbortSignal): Promise<void> {
    const { api, calls } = this.#run;
    const { host, incarnation, platform } = instance;
    incarnation.attach({
      incarnationEnded: (reason) => {
        if (reason === 'power' || reason === 'silence') this.#assignedUntilMillis.delete(host);
        this.#disturb();
      },
    });
    signal.addEventListener('abort', () => this.#disturb());
    const client = createModelClient(api, {
      send: async (request, perform) => {
        if (this.#has(host, ...storeTroubles.filter((kind) => kind !== 'store-full'))) {
          await platform.clock.sleep(request.timeoutMillis!);
          throw serviceUnavailable('the request timed out');
        }
        if (request.isWrite && this.#has(host, 'store-full'))
          throw serviceUnavailable(noSpaceError().message);
        return calls.send(instance, request, perform);
      },
      awaitDelivery() {},
    });
    return new AddressHolder(platform, client, this.#adaptersOf(instance)).run(signal);
  }

  sample(): void {
    const run = this.#run;
    const { holders } = this;
    const { now } = run.world;
    const running = run.hosts.filter((host) => host.isUp && host.pausedUntilMillis <= now);
    const isHindered =
      Math.max(run.calls.faultyUntilMillis, this.foreignUntilMillis + foreignQuietMillis) > now;
    const hasOwnTrouble = run.hosts.some((host) => this.#has(host, ...troubles.slice(2)));
    if (isHindered || hasOwnTrouble || running.length < run.hosts.length) this.#disturb();
    const steady = this.#steadyHolder;
    if (steady !== undefined)
      run.check(rules['address-stays'], holders.includes(steady), () => `${steady.name} lost the address`);

    const healthy = isHindered ? [] : running.filter((host) => !this.#has(host, ...storeTroubles));
    const wasFull = this.#troubles.some(({ kind }) => kind === 'store-full');
    this.#limit('one-holder', 'both hosts had the address', holders.length > 1, wasFull ? 35_000 : 6000);
    for (const host of run.hosts) {
      const isUnheld = healthy.includes(host) && !holders.some((each) => this.#reaches(host, each));
      this.#limit('address-held', `${host.name} reached no holder`, isUnheld, 5000);
      const rivals = holders.includes(host) ? healthy.filter((each) => each !== host) : [];
      const isWorse = healthy.includes(host) && rivals.some((each) => !this.#has(each, 'no-endpoint'));
      const limitHolding = (kind: Trouble, applies: boolean, millis: number): void =>
        this.#limit(
          'holder-gives-way',
          `${host.name} held despite ${kind}`,
          applies && this.#has(host, kind),
          millis,
        );
      limitHolding('member-stalled', rivals.length > 0, 6000);
      limitHolding('no-endpoint', isWorse, 6000);
      limitHolding('no-store', rivals.length > 0, 20_000);
    }
    run.after(sampleMillis, () => this.sample());
  }

  #disturb(): void {
    this.#disturbedAtMillis = this.#run.world.now;
    this.#steadyHolder = undefined;
  }

  #limit(rule: keyof typeof rules, condition: string, isTrue: boolean, millisMax: number): void {
    const { now } = this.#run.world;
    if (!isTrue) this.#falseAtMillis.set(condition, now);
    const millis = now - (this.#falseAtMillis.get(condition) ?? 0);
    this.#run.check(rules[rule], millis <= millisMax, () => `${condition} for ${millis} ms`);
  }

  #has(host: Host, ...kinds: readonly Trouble[]): boolean {
    return this.#troubles.some(
      ({ kind, instance, untilMillis }) =>
        kinds.includes(kind) &&
        untilMillis > this.#run.world.now &&
        (instance === host.index || kind.startsWith('store-')),
    );
  }

  #reaches(from: Host, to: Host): boolean {
    return from === to || ![from, to].some((host) => this.#has(host, 'cut-off', 'half-cut'));
  }

  #adaptersOf({ host, platform: { clock } }: Instance): AddressAdapters {
    const { api, world, hosts } = this.#run;
    let foreignAtMillis = -Infinity;
    return {
      address: '192.0.2.100',
      leaseName: 'address',
      lifetimeSeconds,
      assign: () => {
        const isFree = this.holders.includes(host) || world.now > foreignAtMillis + 15_000;
        this.#run.check(rules['address-is-free'], isFree, () => `${host.name} took the address`);
        this.#assignedUntilMillis.set(host, world.now + lifetimeSeconds * 1000);
        return clock.sleep(20);
      },
      remove: () => Promise.resolve(this.#assignedUntilMillis.delete(host)),
      isAssigned: () => this.holders.includes(host),
      probe: async () => {
        const holder = this.holders.find((each) => this.#reaches(host, each));
        await clock.sleep(holder === undefined ? 200 : 10);
        if (holder === undefined && world.now < this.foreignUntilMillis) {
          foreignAtMillis = world.now;
          return 'other-cluster';
        }
        if (holder === undefined) return 'none';
        if (holder.isUp) foreignAtMillis = -Infinity;
        return holder.isUp ? 'this-cluster' : 'unknown';
      },
      surveyPeers: async () => {
        const third = this.#has(host, 'cut-off') ? 'silent' : (api.find(leases, leaseKey) ?? 'no-lease');
        const reachesRival = hosts.every((each) => each.isUp && this.#reaches(host, each));
        await clock.sleep(reachesRival ? 10 : 1200);
        return [third, reachesRival ? 'no-lease' : 'silent'];
      },
      isPreferred: () => !this.#has(host, 'no-endpoint'),
      isStalled: (name) =>
        Promise.resolve(hosts.some((each) => each.name === name && this.#has(each, 'member-stalled'))),
      isStoreLeader: () => Promise.resolve(host === hosts.find(({ isUp }) => isUp)),
    };
  }
}

export const virtualIpComponent: Component = {
  name: 'virtual-ip',
  calls: ['leases', 'leases:write'],
  watches: [],
  limits: [],
  weight: 1.5,
  twoInstancesShare: 1,
  durationsMillis: [20_000, 60_000],
  actions: {
    trouble: keysSchema({ kind: { enum: troubles }, instance: instanceSchema, for: durationSchema }),
    'foreign-host': durationSchema,
  },
  generate(plan) {
    const { random } = plan;
    const add = (kind: Trouble) => (at: number) =>
      plan.add(at, 'trouble', {
        kind,
        instance: random.integer(2),
        for: `${plan.magnitude(1000, 60_000)}ms`,
      });
    plan.mix(5, troubles.map(add));
    if (random.chance(0.15))
      plan.add(plan.timeOfAnyStep(), 'foreign-host', `${plan.magnitude(1000, 20_000)}ms`);
  },
  setUp(run) {
    const subnet = new Subnet(run);
    run.after(sampleMillis, () => subnet.sample());
    return {
      start: (instance, signal) => subnet.start(instance, signal),
      actions: {
        trouble: subnet.addTrouble.bind(subnet),
        'foreign-host': (length: string) => (subnet.foreignUntilMillis = run.faults.endOf(length)),
      },
      unsettled: () =>
        subnet.holders.length === 1 ? [] : [`${subnet.holders.length} hosts have the address`],
      settleMillis: () => 15_000 + (subnet.foreignUntilMillis > 0 ? foreignQuietMillis : 0),
      backoffMillisMax: 1000,
      quietMillis: 5000,
    };
  },
};
