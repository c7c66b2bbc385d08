/**
 * An agent probes other nodes over a modelled pod network. Like the prober, the rules count rounds instead of time,
 * so that they also hold during pauses and while its caches are stale.
 */

import { failoverConfigMap } from '../../../../src/api/nodes/failover-settings.ts';
import { isNodeReady } from '../../../../src/api/nodes/node-state.ts';
import { isSuspectEndpoint } from '../../../../src/api/services/suspect-addresses.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import { configMaps, endpointSlices, nodes } from '../../../../src/client/resources.ts';
import { runTogether } from '../../../../src/client/run-together.ts';
import { Informers } from '../../../../src/client/shared-informer.ts';
import type { ProbeLink } from '../../../../src/cluster/agent/probes/probe-link.ts';
import { Prober } from '../../../../src/cluster/agent/probes/prober.ts';
import { probeAnnotations } from '../../../../src/cluster/agent/probes/targets.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Component } from '../component.ts';
import type { Instance } from '../instance.ts';
import { populate } from '../objects/population.ts';
import type { Plan } from '../plan.ts';
import type { Run } from '../run.ts';
import { populateSlices } from '../stand-ins/reported-objects.ts';
import { countSchema, durationSchema, keysSchema } from '../value-schemas.ts';

const rules = defineRules('prober', {
  'avoidance-justified': 'An agent avoids only a node that has responded to it, and has since lost probes.',
  'avoidance-timely':
    'An agent avoids a node after 4 silent rounds or 10 lossy ones, and uses it again after 6 to 24 rounds without a loss.',
  'resets-justified':
    'Connections are reset only to a pod that no Service uses, on a silent node that is not Ready, after the proxy has caught up.',
  'probes-justified': 'Probes go only to the pods of other nodes, and only while suspicion is on.',
});

/** The first two affect the path to one node. A `lossy` path drops every other probe. */
const troubles = ['silent', 'lossy', 'link-fails', 'proxy-behind'] as const;
type Trouble = (typeof troubles)[number];
type Outcome = 'clean' | 'lossy' | 'silent';
/** The prober concludes a round this many rounds after it has sent it. */
const lagRounds = 3;
/** A longer gap between two rounds is a stall, after which the prober discards its open rounds. */
const gapMillisMax = 900;
/** Ten rounds. Each of the at most twelve nodes has its turn in every second round. */
const probeIntervalMillisMax = 5000;
const nameOf = (ip: string): string => `node-${ip.split('.')[2]}`;
const addressOf = (name: string): string => `10.42.${name.slice('node-'.length)}.2`;

interface Path {
  /** The outcome of each round, oldest first. */
  readonly rounds: Outcome[];
  /** The rounds before this index may not have counted, because of a stall or a change of the node. */
  steadyFrom: number;
  isProven: boolean;
  sentAtMillis: number;
}

/** What one instance has sent and decided. */
class ProbedNetwork {
  readonly paths = new Map<string, Path>();
  avoided: readonly string[] = [];
  readonly #run: Run;
  readonly #instance: Instance;
  readonly #has: (trouble: Trouble, node?: string) => boolean;
  readonly #identities = new Map<string, string>();
  #sentAtMillis = 0;

  constructor(run: Run, instance: Instance, has: (trouble: Trouble, node?: string) => boolean) {
    this.#run = run;
    this.#instance = instance;
    this.#has = has;
    run.onSeen.add((receiver, { object, via }) => {
      if (receiver !== instance || object.kind === 'EndpointSlice') return;
      const { metadata, spec, status } = object as Node;
      const identity = JSON.stringify([metadata.uid, metadata.annotations, spec?.podCIDR, status?.nodeInfo]);
      if (object.kind === 'Node' && via === 'MODIFIED' && this.#identities.get(metadata.name) === identity)
        return;
      this.#identities.set(metadata.name, identity);
      this.#interrupt();
      for (const path of this.paths.values()) path.isProven = false;
    });
  }

  readonly link: ProbeLink = {
    address: addressOf('node-0'),
    fullSizeBytes: 1402,
    open: async (receive) => {
      await this.#useLink();
      this.#interrupt();
      const send = (payload: Uint8Array, to: { host: string; port: number }): void => {
        if (this.#carries(to.host, to.port))
          this.#instance.platform.clock.setTimer(1 + (to.port % 40), () => receive(payload, to));
      };
      return { send, close: () => Promise.resolve() };
    },
    resetConnections: (pod) => {
      const { seen } = this.#instance;
      const name = nameOf(pod);
      const node = seen.objects.get(nodes, undefined, name);
      const isUsed = seen
        .cached(endpointSlices)
        .some((slice) =>
          slice.endpoints
            ?.filter(({ addresses, nodeName }) => addresses[0] === pod && nodeName === name)
            .some(
              (one) =>
                one.conditions?.ready !== false || one.conditions.serving || isSuspectEndpoint(slice, one),
            ),
        );
      const isLost = node !== undefined && !isNodeReady(node) && this.avoided.includes(name);
      const isJustified =
        isLost && this.#countRecent(name, 'silent') >= 4 && !isUsed && !this.#has('proxy-behind');
      this.#run.check(rules['resets-justified'], isJustified, () => `reset the connections to ${pod}`);
      return this.#useLink();
    },
  };

  avoidNodes(names: readonly string[]): void {
    for (const name of names.filter((one) => !this.avoided.includes(one))) {
      const hasResponded = this.paths.get(name)?.rounds.some((one) => one !== 'silent') === true;
      const [silent, lossy] = [this.#countRecent(name, 'silent'), this.#countRecent(name, 'lossy')];
      const isJustified = hasResponded && (silent >= 4 || silent + lossy >= 6);
      this.#run.check(rules['avoidance-justified'], isJustified, () => `avoided ${name}`);
    }
    for (const name of this.avoided.filter((one) => !names.includes(one))) {
      const { rounds, isProven } = this.paths.get(name)!;
      // A list reports a deletion without a sighting.
      const exists = this.#instance.seen.objects.get(nodes, undefined, name) !== undefined;
      const isEarly = exists && isProven && !this.#has('link-fails') && this.#countRecent(name, 'clean') < 6;
      this.#run.check(
        rules['avoidance-timely'],
        !isEarly,
        () => `used ${name} after ${rounds.slice(-8).join()}`,
      );
    }
    this.avoided = names;
  }

  #countRecent(name: string, outcome: Outcome): number {
    return (this.paths.get(name)?.rounds ?? []).slice(-10 - lagRounds).filter((one) => one === outcome)
      .length;
  }

  async #useLink(): Promise<void> {
    // Other events can happen during an operation on a real link.
    await this.#instance.platform.clock.sleep(20);
    if (this.#has('link-fails')) throw new NetworkError('ECONNREFUSED', 'injected failure of the link');
  }

  #interrupt(): void {
    for (const path of this.paths.values()) path.steadyFrom = path.rounds.length;
  }

  /** Records a probe, and reports whether it gets a response. */
  #carries(host: string, port: number): boolean {
    const { now } = this.#run.world;
    const name = nameOf(host);
    const isAllowed = host === addressOf(name) && name !== 'node-0';
    const isOff = this.#instance.seen.cached(configMaps)[0]?.data?.['suspicion'] === 'off';
    this.#run.check(rules['probes-justified'], isAllowed && !isOff, () => `probed ${host}`);
    if (now - this.#sentAtMillis > gapMillisMax) this.#interrupt();
    this.#sentAtMillis = now;
    const path = this.paths.getOrInsertComputed(name, () => ({
      rounds: [],
      steadyFrom: 0,
      isProven: false,
      sentAtMillis: -1,
    }));
    const isLost = this.#has('silent', name) || (this.#has('lossy', name) && port % 2 === 0);
    const outcome = isLost ? 'silent' : 'clean';
    if (path.sentAtMillis < now) {
      this.#checkVerdict(name, path);
      path.rounds.push(outcome);
    } else if (path.rounds.at(-1) !== outcome) path.rounds[path.rounds.length - 1] = 'lossy';
    path.sentAtMillis = now;
    return !isLost;
  }

  #checkVerdict(name: string, path: Path): void {
    const steady = path.rounds.slice(path.steadyFrom).slice(-24 - lagRounds);
    const endsWith = (count: number, outcome: Outcome): boolean =>
      steady.length >= count + lagRounds && steady.slice(-count - lagRounds).every((one) => one === outcome);
    const isAvoided = this.avoided.includes(name);
    const isFaulty = path.isProven && (endsWith(4, 'silent') || endsWith(10, 'lossy'));
    this.#run.check(
      rules['avoidance-timely'],
      isAvoided ? !endsWith(24, 'clean') : !isFaulty,
      () => `still ${isAvoided ? 'avoided' : 'used'} ${name} after ${steady.join()}`,
    );
    path.isProven ||= endsWith(1, 'clean');
  }
}

export const proberComponent: Component<void> = {
  name: 'prober',
  weight: 1.5,
  calls: ['nodes', 'endpointslices', 'configmaps'],
  watches: ['nodes', 'endpointslices', 'configmaps'],
  limits: ['client.'],
  // Long enough for an avoidance to begin and to end, which takes up to 24 clean rounds.
  durationsMillis: [30_000, 60_000],
  actions: { trouble: keysSchema({ kind: { enum: troubles }, node: countSchema, for: durationSchema }) },
  generate,
  setUp(run) {
    const untilMillis = new Map<string, number>();
    const has = (trouble: Trouble, node = 'node-0'): boolean =>
      (untilMillis.get(`${trouble} ${node}`) ?? 0) > run.world.now;
    let network: ProbedNetwork | undefined;
    return {
      start(instance, signal) {
        const { client, platform } = instance;
        const own = (network = new ProbedNetwork(run, instance, has));
        const informers = new Informers(client, platform);
        const prober = new Prober(platform, {
          nodeName: 'node-0',
          link: own.link,
          client,
          nodes: informers.get(nodes),
          slices: informers.get(endpointSlices),
          proxy: {
            avoidNodes: (names) => own.avoidNodes(names),
            get behindMillis() {
              return Number(has('proxy-behind'));
            },
          },
        });
        return runTogether([(each) => informers.run(each), (each) => prober.run(each)], signal);
      },
      actions: {
        trouble: (step: { kind: Trouble; node: number; for: string }) =>
          untilMillis.set(`${step.kind} node-${step.node}`, run.faults.endOf(step.for)),
      },
      *unsettled() {
        for (const name of network?.avoided ?? []) yield `${name} is still avoided`;
        for (const name of findUsedNodes(run))
          if ((network?.paths.get(name)?.sentAtMillis ?? -Infinity) < run.world.now - probeIntervalMillisMax)
            yield `${name} has endpoints, but is not probed`;
      },
      // A link that has failed is opened again after at most two minutes.
      settleMillis: () => 150_000,
      backoffMillisMax: 30_000,
      quietMillis: 5000,
      settlesEarly: true,
    };
  },
};

/** Returns the nodes that have endpoints and return probes. */
function findUsedNodes({ api }: Run): string[] {
  if (
    api
      .list(configMaps)
      .some(
        ({ metadata, data }) =>
          metadata.namespace === failoverConfigMap.namespace && data?.['suspicion'] === 'off',
      )
  )
    return [];
  const used = new Set(
    api.list(endpointSlices).flatMap(({ endpoints }) => (endpoints ?? []).map((one) => one.nodeName)),
  );
  return api.list(nodes).flatMap(({ metadata: { name, annotations = {} }, spec, status }) => {
    const expected = Object.entries(probeAnnotations(addressOf(name), status?.nodeInfo?.['bootID']));
    const responds =
      spec.podCIDR === podCidrOf(name) && expected.every(([key, value]) => annotations[key] === value);
    return responds && name !== 'node-0' && used.has(name) ? name : [];
  });
}

function podCidrOf(name: string): string {
  return addressOf(name).replace(/2$/, '0/24');
}

function generate(plan: Plan): void {
  const { random } = plan;
  // Twelve nodes are more than one round probes.
  const names = Array.from({ length: random.pick([3, 3, 3, 12]) }, (_, i) => `node-${i}`);
  const readiness = (share: number) => [{ type: 'Ready', status: random.chance(share) ? 'True' : 'Unknown' }];
  const node = (name: string) => ({
    metadata: { annotations: probeAnnotations(random.chance(0.9) ? addressOf(name) : '192.0.2.1', 'a') },
    spec: { podCIDR: podCidrOf(name) },
    status: { conditions: readiness(0.8), nodeInfo: { bootID: name ? 'a' : random.pick(['a', 'b']) } },
  });
  const settings = () => ({ data: { suspicion: random.pick(['on', 'off']) } });
  const key = `${failoverConfigMap.namespace}/${failoverConfigMap.name}`;
  plan.mix(8, [
    ...populate(plan, { ref: nodes, names, base: node, edits: ['status'], isStable: true, isSparse: true }),
    ...populateSlices(plan, ['10.42.1.7', '10.42.2.7', '10.42.1.8']),
    ...(random.chance(0.2)
      ? populate(plan, { ref: configMaps, names: [key], base: settings, edits: ['data'] })
      : []),
  ]);
  const endpoints = names.map((nodeName) => ({
    addresses: [addressOf(nodeName).replace(/2$/, '9')],
    nodeName,
  }));
  const slice = { metadata: { name: 'all' }, addressType: 'IPv4', endpoints };
  if (random.chance(0.7)) plan.create(0, endpointSlices, slice);
  for (let left = 1 + random.integer(6); left > 0; left--) {
    const [at, kind] = [
      random.between(2000, plan.durationMillis),
      random.pick(['silent', 'silent', ...troubles]),
    ];
    const index = kind === 'silent' || kind === 'lossy' ? random.pick([1, 2, names.length - 1]) : 0;
    plan.add(at, 'trouble', { kind, node: index, for: `${plan.magnitude(1000, 60_000)}ms` });
    if (kind !== 'silent' || random.chance(0.5)) continue;
    // The control plane reacts to the same silence.
    const soon = (): number => at + plan.magnitude(500, 10_000);
    plan.patch(soon(), nodes, `node-${index}`, { status: { conditions: readiness(0) } }, 'status');
    plan.patch(soon(), endpointSlices, 'default/all', { endpoints: endpoints.toSpliced(index, 1) });
  }
}
