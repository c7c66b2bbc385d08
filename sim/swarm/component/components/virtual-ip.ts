/** Two servers compete for the API's address on a modelled subnet. A third server only completes the quorum, and shows its clock. */

import { serviceUnavailable } from '../../../../src/api/meta/errors.ts';
import { formatMicroTime } from '../../../../src/api/formats/time.ts';
import { sum } from '../../../../src/base/lists.ts';
import { leases } from '../../../../src/client/resources.ts';
import {
  lifetimesSeconds,
  peerResponseMillisMax,
  type AddressHost,
} from '../../../../src/cluster/virtual-ip/address-host.ts';
import { apiLeaseName, leaseNamespace } from '../../../../src/cluster/virtual-ip/address-leases.ts';
import { AddressManager } from '../../../../src/cluster/virtual-ip/address-manager.ts';
import { ranks } from '../../../../src/cluster/virtual-ip/fitness.ts';
import { noSpaceError } from '../../../../src/etcd/errors.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { durationMillis } from '../../../cluster/input/schema.ts';
import type { Host } from '../../../engine/host.ts';
import { createModelClient } from '../api/model-client.ts';
import type { Component } from '../component.ts';
import type { Instance } from '../instance.ts';
import type { Run } from '../run.ts';
import { durationSchema, instanceSchema, keysSchema } from '../value-schemas.ts';

const rules = defineRules('virtual-ip', {
  'address-held':
    'While a server can use the store, an address is without a reachable holder for at most 5 s.',
  'address-stays':
    'A stalled or full store, peers that are slow for 20 s, or a gateway that fails for all servers, takes no address from its holder.',
  'address-is-free':
    'A server does not take an address at which it has just found another cluster or machine.',
  'address-announced': 'A holder announces its address within 5 s of a change of its hardware address.',
  'one-holder': 'Two hosts have one address for at most 6 s, or 35 s if the store has been full.',
  'holder-gives-way':
    'A holder gives way within 6 s if its member stalls or only another server can serve its Services, and within 20 s if it alone cannot use the store.',
  'unfit-holder-yields':
    'A holder without a carrier, forwarding, large packets, its gateway or a right clock yields to a fit server within 10 s.',
});

const unfitTroubles = ['no-carrier', 'small-packets', 'no-forwarding', 'no-gateway', 'wrong-clock'] as const;
/** The first four affect all servers. `half-cut` separates a server from the store's leader and from its rival. */
const troubles = [
  'store-stalled',
  'store-full',
  'peers-slow',
  'gateway-down',
  'member-stalled',
  'no-store',
  'cut-off',
  'half-cut',
  'no-endpoint',
  ...unfitTroubles,
] as const;
type Trouble = (typeof troubles)[number];
const [commonTroubles, ownTroubles] = [troubles.slice(0, 4), troubles.slice(4)];
const lostStoreTroubles = [
  'store-stalled',
  'peers-slow',
  'member-stalled',
  'no-store',
  'cut-off',
  'half-cut',
  'no-carrier',
  'small-packets',
] as const;
const storeTroubles = [...lostStoreTroubles, 'store-full'] as const;
const sampleMillis = 250;
/**
 * How long a server may still avoid an address after another cluster has left it: the guard's 20 s and a
 * margin.
 */
const foreignQuietMillis = 25_000;
const address = '192.0.2.100';
const thirdServer = 'third';
/**
 * The second server notices a change of the common gateway this much later than the first. It is within the 4
 * s for which an impaired holder keeps the address.
 */
const gatewayLagMillis = 1500;
/** Far above the minute that the servers tolerate. */
const clockErrorMillis = 3_600_000;

class Subnet {
  /** Until then, a stranger responds at the address while no server of this one does. */
  foreignUntilMillis = -Infinity;
  readonly #run: Run;
  readonly #troubles: { kind: Trouble; instance: number; fromMillis: number; untilMillis: number }[] = [];
  readonly #assignedUntilMillis = new Map<Host, number>();
  /** How often each host's hardware address has changed, in total and at its last announcement. */
  readonly #macVersions = [0, 0];
  readonly #announcedVersions = [0, 0];
  /** When each condition of `#limit` was last false. */
  readonly #falseAtMillis = new Map<string, number>();
  /** When there last was a reason for the address to move. */
  #disturbedAtMillis = 0;
  /** The holder that has renewed its Lease since then. */
  #steadyHolder: Host | undefined;

  constructor(run: Run) {
    this.#run = run;
    run.onChange(leases, (_change, call) => {
      // A server that stands in renews its own Lease too, but does not have that of the address.
      const lease = run.api.find(leases, `${leaseNamespace}/${apiLeaseName}`);
      if (lease?.spec.holderIdentity !== call?.instance.host.name) return;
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
    this.#troubles.push({ ...step, fromMillis: world.now, untilMillis });
  }

  changeMac(instance: number): void {
    this.#macVersions[instance]!++;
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
        if (this.#has(host, ...lostStoreTroubles)) {
          await platform.clock.sleep(request.timeoutMillis ?? 1000);
          throw serviceUnavailable('the request timed out');
        }
        if (request.isWrite && this.#has(host, 'store-full'))
          throw serviceUnavailable(noSpaceError().message);
        return calls.send(instance, request, perform);
      },
      awaitDelivery: (resource, deliver) => {
        const attempt = (): void => {
          if (this.#has(host, ...lostStoreTroubles)) platform.clock.setTimer(sampleMillis, attempt);
          else calls.awaitDelivery(instance, resource, deliver);
        };
        attempt();
      },
    });
    const clock = {
      wallMillis: () => platform.clock.wallMillis() - (this.#has(host, 'wrong-clock') ? clockErrorMillis : 0),
      monotonicMillis: platform.clock.monotonicMillis.bind(platform.clock),
      setTimer: platform.clock.setTimer.bind(platform.clock),
      sleep: platform.clock.sleep.bind(platform.clock),
    };
    return new AddressManager({ ...platform, clock }, client, this.#hostOf(instance), address).run(signal);
  }

  renewThirdServer(): void {
    const { api } = this.#run;
    const annotations = { 'drydock.dev/hardware-addresses': '' };
    const metadata = { namespace: leaseNamespace, name: `drydock-addresses-${thirdServer}`, annotations };
    const spec = { holderIdentity: thirdServer, renewTime: formatMicroTime(api.wallMillis()) };
    const stored = api.find(leases, `${leaseNamespace}/${metadata.name}`);
    if (stored === undefined)
      api.create(leases, { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec });
    else api.update(leases, { ...stored, spec });
    // Well within the 30 s for which the others use a sample of its clock.
    this.#run.after(2000, () => this.renewThirdServer());
  }

  sample(): void {
    const run = this.#run;
    const { holders } = this;
    const { now } = run.world;
    const running = run.hosts.filter((host) => host.isUp && host.pausedUntilMillis <= now);
    const isHindered =
      Math.max(run.calls.faultyUntilMillis, this.foreignUntilMillis + foreignQuietMillis) > now;
    const hasOwnTrouble = run.hosts.some((host) => this.#has(host, ...ownTroubles));
    if (isHindered || hasOwnTrouble || running.length < run.hosts.length) this.#disturb();
    const slow = this.#troubles.filter(({ kind }) => kind === 'peers-slow');
    const slowMillis = sum(
      slow.map(({ fromMillis, untilMillis }) => Math.min(now, untilMillis) - fromMillis),
    );
    if (slowMillis > 20_000 && slow.some(({ untilMillis }) => untilMillis > now)) this.#disturb();
    const steady = this.#steadyHolder;
    if (steady !== undefined)
      run.check(rules['address-stays'], holders.includes(steady), () => `${steady.name} lost the address`);

    const healthy = isHindered ? [] : running.filter((host) => !this.#has(host, ...storeTroubles));
    const wasFull = this.#troubles.some(({ kind }) => kind === 'store-full');
    this.#limit('one-holder', 'both hosts had the address', holders.length > 1, wasFull ? 35_000 : 6000);
    for (const host of run.hosts) {
      const isUnheld = healthy.includes(host) && !holders.some((each) => this.#reaches(host, each));
      this.#limit('address-held', `${host.name} reached no holder`, isUnheld, 5000);
      const isOutdated = this.#announcedVersions[host.index] !== this.#macVersions[host.index];
      const mustAnnounce = isOutdated && holders.includes(host) && healthy.includes(host);
      this.#limit('address-announced', `${host.name} did not announce`, mustAnnounce, 5000);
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
      const hasFitRival = rivals.some(
        (each) => !this.#has(each, ...ownTroubles) && !this.#isGatewayDown(each),
      );
      for (const kind of unfitTroubles) {
        // A holder declares the faults that leave it in the cluster through the store.
        const canYield = healthy.includes(host) || kind === 'no-carrier' || kind === 'small-packets';
        const isHolding = hasFitRival && canYield && this.#has(host, kind);
        // An impaired holder yields after 4 s, and a cut-off one after a survey of up to 4 s. The rest is a
        // margin.
        this.#limit('unfit-holder-yields', `${host.name} held despite ${kind}`, isHolding, 10_000);
      }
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
        (instance === host.index || commonTroubles.includes(kind)),
    );
  }

  #reaches(from: Host, to: Host): boolean {
    return from === to || ![from, to].some((host) => this.#has(host, 'cut-off', 'half-cut', 'no-carrier'));
  }

  #isGatewayDown(host: Host): boolean {
    const atMillis = this.#run.world.now - host.index * gatewayLagMillis;
    return this.#troubles.some(
      ({ kind, fromMillis, untilMillis }) =>
        kind === 'gateway-down' && fromMillis <= atMillis && atMillis < untilMillis,
    );
  }

  #hostOf({ host, platform: { clock } }: Instance): AddressHost {
    const { api, world, hosts } = this.#run;
    const named = (name: string): Host | undefined => hosts.find((each) => each.name === name);
    let foreignAtMillis = -Infinity;
    return {
      listPeers: () => [thirdServer, ...hosts.filter((each) => each !== host).map(({ name }) => name)],
      inspect: () => ({
        macs: [`${host.name}-${this.#macVersions[host.index]}`],
        assigned: new Set(this.holders.includes(host) ? [address] : []),
        faultsOf: () => [
          ...(this.#has(host, 'no-carrier') ? [{ rank: ranks.unable }] : []),
          ...(this.#has(host, 'no-endpoint') ? [{ rank: ranks.noCandidate }] : []),
          ...(this.#has(host, 'no-forwarding', 'no-gateway') || this.#isGatewayDown(host)
            ? [{ rank: ranks.impaired }]
            : []),
        ],
      }),
      configure: (held, announced) => {
        if (announced.length > 0) this.#announcedVersions[host.index] = this.#macVersions[host.index]!;
        if (held.length === 0) this.#assignedUntilMillis.delete(host);
        else {
          // The guard waits 20 s after a stranger's last response, so a correct server is well beyond this.
          const isFree = this.holders.includes(host) || world.now > foreignAtMillis + 15_000;
          this.#run.check(rules['address-is-free'], isFree, () => `${host.name} took the address`);
          this.#assignedUntilMillis.set(host, world.now + lifetimesSeconds.api * 1000);
        }
        return clock.sleep(20);
      },
      probe: async () => {
        const holder = this.holders.find((each) => this.#reaches(host, each));
        await clock.sleep(holder === undefined ? 200 : 10);
        if (holder === undefined && world.now >= this.foreignUntilMillis) return 'none';
        foreignAtMillis = holder === undefined ? world.now : -Infinity;
        if (holder !== undefined) return 'this-cluster';
        // The stranger's firewall lets only the first server see its certificate.
        return host.index === 0 ? 'other-cluster' : 'unknown';
      },
      survey: async (name) => {
        const peer = named(name);
        const isReached =
          peer === undefined
            ? !this.#has(host, 'cut-off', 'no-carrier')
            : peer.isUp && this.#reaches(host, peer);
        const isMute = isReached && [host, peer ?? host].some((each) => this.#has(each, 'small-packets'));
        const isSlow = isReached && this.#has(host, 'peers-slow');
        await clock.sleep(isMute || isSlow ? peerResponseMillisMax : 200);
        if (isMute || !isReached) return 'silent';
        if (isSlow) return 'slow';
        return peer === undefined ? api.list(leases) : [];
      },
      isStalled: (name) =>
        Promise.resolve(hosts.some((each) => each === named(name) && this.#has(each, 'member-stalled'))),
      isStoreLeader: () => Promise.resolve(host === hosts.find(({ isUp }) => isUp)),
    };
  }
}

export const virtualIpComponent: Component = {
  name: 'virtual-ip',
  calls: ['leases', 'leases:write'],
  watches: ['leases'],
  limits: [],
  weight: 1.5,
  twoInstancesShare: 1,
  durationsMillis: [20_000, 60_000],
  actions: {
    trouble: keysSchema({ kind: { enum: troubles }, instance: instanceSchema, for: durationSchema }),
    'foreign-host': durationSchema,
    'change-mac': instanceSchema,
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
    if (random.chance(0.3)) plan.add(plan.timeOfAnyStep(), 'change-mac', random.integer(2));
  },
  setUp(run) {
    const subnet = new Subnet(run);
    run.after(sampleMillis, () => subnet.sample());
    subnet.renewThirdServer();
    return {
      start: (instance, signal) => subnet.start(instance, signal),
      actions: {
        trouble: subnet.addTrouble.bind(subnet),
        'change-mac': subnet.changeMac.bind(subnet),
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
