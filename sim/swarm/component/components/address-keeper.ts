/** The keepers of two hosts share the address of a load balancer on a modelled subnet, with and without the store. */

import { serviceUnavailable } from '../../../../src/api/meta/errors.ts';
import { leases } from '../../../../src/client/resources.ts';
import { lifetimesSeconds, type KeeperHost } from '../../../../src/cluster/virtual-ip/address-host.ts';
import { AddressKeeper } from '../../../../src/cluster/virtual-ip/address-keeper.ts';
import { ranks } from '../../../../src/cluster/virtual-ip/fitness.ts';
import { noSpaceError } from '../../../../src/etcd/errors.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Host } from '../../../engine/host.ts';
import { createModelClient } from '../api/model-client.ts';
import type { Component } from '../component.ts';
import type { Instance } from '../instance.ts';
import type { Run } from '../run.ts';
import { durationSchema, instanceSchema, keysSchema } from '../value-schemas.ts';

const rules = defineRules('address-keeper', {
  'site-reachable':
    'With or without the store, a host that can serve an address reaches a holder within 12 s.',
  'site-stays': 'Stopped servers and a full store take no address from its holder.',
  'site-is-silent':
    'A host takes an address only if no holder responded to its last probe, or if the cluster has lost that holder.',
  'site-has-one-holder': 'Of two holders that reach each other, one remains within 5 s.',
  'site-announced': 'A holder announces its address within 2 s of a change of its hardware address.',
  'site-follows-fitness':
    'A holder yields to a fit host within 10 s if it is unfit, and within 25 s if it alone cannot use the store.',
});

/** The first two affect both hosts. `cut-off` separates a host from the store and from its rival. */
const troubles = [
  'servers-stopped',
  'store-full',
  'no-store',
  'cut-off',
  'no-carrier',
  'no-endpoint',
  'no-gateway',
] as const;
type Trouble = (typeof troubles)[number];
const [commonTroubles, ownTroubles] = [troubles.slice(0, 2), troubles.slice(2)];
const lostStoreTroubles = ['servers-stopped', 'no-store', 'cut-off', 'no-carrier'] as const;
const rankOfTrouble = [
  ['no-carrier', ranks.unable],
  ['no-endpoint', ranks.noCandidate],
  ['no-gateway', ranks.impaired],
] as const;
const address = '192.0.2.200';
const shared = 'both hosts had the address';
const sampleMillis = 250;
/** The times after `configure` at which the kernel records the response of another holder. */
const searchesMillis = [1010, 2020];
/** An address has settled after this time without a reason to move. */
const calmMillis = 15_000;
/** The shortest time for which a keeper must be silent before it is displaced, less the interval of its renewals. */
const lostMillisMin = 4000;

interface Kernel {
  assignedUntilMillis: number;
  mac: string;
  announcedMac: string;
  rivalMac: string | undefined;
  /** Counts the calls of `configure`, each of which ends the previous search for other holders. */
  searches: number;
  /** The other host, if it responded to the last probe. */
  responder: Host | undefined;
  /** When the host last wrote a Lease. */
  wroteAtMillis: number;
  /** For how long the responder had not written a Lease at that probe. */
  responderSilenceMillis: number;
}

class Subnet {
  readonly #run: Run;
  readonly #kernels: readonly Kernel[];
  readonly #troubles: { kind: Trouble; instance: number; untilMillis: number }[] = [];
  /** When each condition of `#limit` was last false. */
  readonly #falseAtMillis = new Map<string, number>();
  #disturbedAtMillis = 0;
  #steadyHolder: Host | undefined;
  /** A holder whose Lease a fitter host has taken. An outage can delay that move for any time. */
  #outgoingHolder: Host | undefined;

  constructor(run: Run) {
    this.#run = run;
    run.onChange(leases, ({ key }, call) => {
      if (key.endsWith(address))
        this.#outgoingHolder = this.holders.find((host) => host !== call?.instance.host);
    });
    this.#kernels = run.hosts.map(({ name }) => ({
      assignedUntilMillis: 0,
      mac: name,
      announcedMac: name,
      rivalMac: undefined,
      searches: 0,
      responder: undefined,
      wroteAtMillis: 0,
      responderSilenceMillis: 0,
    }));
  }

  get holders(): readonly Host[] {
    return this.#run.hosts.filter((host) => this.#kernelOf(host).assignedUntilMillis > this.#run.world.now);
  }

  addTrouble(step: { kind: Trouble; instance: number; for: string }): void {
    this.#troubles.push({ ...step, untilMillis: this.#run.faults.endOf(step.for) });
  }

  /** The new hardware address sorts before or after the other host's, depending on the time. */
  changeMac(instance: number): void {
    const { now } = this.#run.world;
    this.#kernels[instance]!.mac = `${now % 2 === 0 ? 'a' : 'z'}-${now}-${instance}`;
  }

  start(instance: Instance, signal: AbortSignal): Promise<void> {
    const { api, calls, world } = this.#run;
    const { host, incarnation, platform } = instance;
    incarnation.attach({
      incarnationEnded: (reason) => {
        if (reason === 'power' || reason === 'silence') this.#kernelOf(host).assignedUntilMillis = 0;
        this.#disturb();
        // The keeper may run again before the next sample.
        this.#falseAtMillis.set(shared, world.now);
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
        const result = await calls.send(instance, request, perform);
        if (request.isWrite) this.#kernelOf(host).wroteAtMillis = world.now;
        return result;
      },
      awaitDelivery: (resource, deliver) => {
        const attempt = (): void => {
          if (this.#has(host, ...lostStoreTroubles)) platform.clock.setTimer(sampleMillis, attempt);
          else calls.awaitDelivery(instance, resource, deliver);
        };
        attempt();
      },
    });
    const keeper = new AddressKeeper(platform, client, this.#hostOf(instance));
    keeper.setAddresses([address]);
    return keeper.run(signal);
  }

  sample(): void {
    const run = this.#run;
    const { holders } = this;
    const { now } = run.world;
    const running = run.hosts.filter((host) => host.isUp && host.pausedUntilMillis <= now);
    const isHindered = run.calls.faultyUntilMillis > now;
    const isCalm = !isHindered && running.length === run.hosts.length;
    if (!isCalm || run.hosts.some((host) => this.#has(host, ...ownTroubles))) this.#disturb();
    if (!holders.some((host) => host === this.#outgoingHolder)) this.#outgoingHolder = undefined;
    if (now > this.#disturbedAtMillis + calmMillis && this.#outgoingHolder === undefined)
      this.#steadyHolder ??= holders[0];
    const steady = this.#steadyHolder;
    if (steady !== undefined)
      run.check(rules['site-stays'], holders.includes(steady), () => `${steady.name} lost the address`);

    const isShared = running.length > 1 && holders.some((host) => this.#findRival(host) !== undefined);
    this.#limit('site-has-one-holder', shared, isShared, 5000);
    const hasStore = (host: Host): boolean => isCalm && !this.#has(host, ...lostStoreTroubles, 'store-full');
    for (const host of run.hosts) {
      const { mac, announcedMac } = this.#kernelOf(host);
      const [isRunning, isHolder] = [running.includes(host), holders.includes(host)];
      const canServe = isRunning && !isHindered && !this.#has(host, 'no-carrier', 'no-endpoint');
      const isUnheld = canServe && !isHolder && this.#findRival(host) === undefined;
      this.#limit('site-reachable', `${host.name} reached no holder`, isUnheld, 12_000);
      this.#limit(
        'site-announced',
        `${host.name} did not announce`,
        isRunning && isHolder && mac !== announcedMac,
        2000,
      );
      const hasFitRival = run.hosts.some(
        (each) => each !== host && hasStore(each) && !this.#has(each, ...ownTroubles),
      );
      const isUnfit = hasStore(host) && this.#has(host, 'no-endpoint', 'no-gateway');
      const isLost = this.#has(host, 'no-store') && !this.#has(host, 'cut-off');
      this.#limit(
        'site-follows-fitness',
        `the unfit ${host.name} held`,
        isHolder && hasFitRival && isUnfit,
        10_000,
      );
      this.#limit(
        'site-follows-fitness',
        `the lost ${host.name} held`,
        isHolder && hasFitRival && isLost,
        25_000,
      );
    }
    run.after(sampleMillis, () => this.sample());
  }

  #kernelOf(host: Host): Kernel {
    return this.#kernels[host.index]!;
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

  /** Returns the other host, if it has the address and ARP reaches it. */
  #findRival(host: Host): Host | undefined {
    const isSplit = this.#run.hosts.some((each) => this.#has(each, 'cut-off', 'no-carrier'));
    return isSplit ? undefined : this.holders.find((each) => each !== host);
  }

  #hostOf({ host, platform: { clock } }: Instance): KeeperHost {
    const run = this.#run;
    const kernel = this.#kernelOf(host);
    return {
      listServers: () => run.hosts.map(({ name }) => name),
      inspect: () => ({
        macs: [kernel.mac],
        assigned: new Set(this.holders.includes(host) ? [address] : []),
        faultsOf: () => rankOfTrouble.flatMap(([kind, rank]) => (this.#has(host, kind) ? [{ rank }] : [])),
        macOf: () => kernel.mac,
        rivalOf: () => kernel.rivalMac,
      }),
      configure: (held, announced) => {
        if (held.length > 0 && !this.holders.includes(host)) {
          const isFree = kernel.responder === undefined || kernel.responderSilenceMillis >= lostMillisMin;
          run.check(rules['site-is-silent'], isFree, () => `${host.name} took the address`);
        }
        kernel.assignedUntilMillis = held.length > 0 ? run.world.now + lifetimesSeconds.pool * 1000 : 0;
        if (announced.length > 0) kernel.announcedMac = kernel.mac;
        kernel.rivalMac = undefined;
        const search = ++kernel.searches;
        for (const millis of held.length > 0 ? searchesMillis : [])
          run.after(millis, () => {
            const rival = this.#findRival(host);
            if (search === kernel.searches && rival !== undefined)
              kernel.rivalMac = this.#kernelOf(rival).mac;
          });
        return clock.sleep(20);
      },
      probe: async () => {
        kernel.responder = this.#findRival(host);
        const other = kernel.responder && this.#kernelOf(kernel.responder);
        kernel.responderSilenceMillis = run.world.now - (other?.wroteAtMillis ?? 0);
        await clock.sleep(200);
        return [other && { mac: other.mac, isServer: true }];
      },
    };
  }
}

export const addressKeeperComponent: Component = {
  name: 'address-keeper',
  calls: ['leases', 'leases:write'],
  watches: ['leases'],
  limits: [],
  twoInstancesShare: 1,
  durationsMillis: [30_000, 90_000],
  actions: {
    trouble: keysSchema({ kind: { enum: troubles }, instance: instanceSchema, for: durationSchema }),
    'change-mac': instanceSchema,
  },
  generate(plan) {
    const { random } = plan;
    const add = (kind: Trouble) => (at: number) =>
      plan.add(at, 'trouble', {
        kind,
        instance: random.integer(2),
        for: `${plan.magnitude(2000, 90_000)}ms`,
      });
    plan.mix(5, troubles.map(add));
    if (random.chance(0.4)) add('servers-stopped')(plan.timeOfAnyStep());
    if (random.chance(0.3)) plan.add(plan.timeOfAnyStep(), 'change-mac', random.integer(2));
  },
  setUp(run) {
    const subnet = new Subnet(run);
    run.after(sampleMillis, () => subnet.sample());
    return {
      start: (instance, signal) => subnet.start(instance, signal),
      actions: { trouble: subnet.addTrouble.bind(subnet), 'change-mac': subnet.changeMac.bind(subnet) },
      unsettled: () =>
        subnet.holders.length === 1 ? [] : [`${subnet.holders.length} hosts have the address`],
      settleMillis: () => 15_000,
      backoffMillisMax: 1000,
      quietMillis: 5000,
    };
  },
};
