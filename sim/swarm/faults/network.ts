import { pickHost, pickPair, step, type SwarmFault } from '../fault.ts';
import { formatMillis } from '../../scenario/scenario-text.ts';

/** One member falls behind, while clients that have seen newer data can still reach it. */
export const laggingMember: SwarmFault = {
  name: 'lagging member',
  generate({ random, servers, atMillis }) {
    const host = random.pick(servers);
    const peers = servers.filter((other) => other !== host);
    const millis = random.between(300, 3000);
    return peers.map((peer) =>
      step(atMillis, { clog: { between: [host, peer], for: formatMillis(millis) } }),
    );
  },
};

/** Faults of the network paths between hosts. */
export const networkFaults: readonly SwarmFault[] = [
  {
    name: 'partition',
    generate(context) {
      const kind = context.random.pick(['halves', 'uniform', 'isolate', 'bridge', 'ring', 'random']);
      const oneWay = context.random.chance(0.3) ? { 'one-way': true } : {};
      const heals = step(context.atMillis + context.random.between(100, 5000), { heal: 'all' });
      return [
        step(context.atMillis, { partition: { kind, ...oneWay } }),
        ...(context.random.chance(0.8) ? [heals] : []),
      ];
    },
  },
  {
    name: 'isolation',
    generate(context) {
      const host = context.random.pick(context.servers);
      const heals = step(context.atMillis + context.random.between(100, 5000), { heal: host });
      return [step(context.atMillis, { cut: host }), ...(context.random.chance(0.8) ? [heals] : [])];
    },
  },
  {
    name: 'cut one way',
    generate(context) {
      const [from, to] = pickPair(context);
      return from === to ? [] : [step(context.atMillis, { cut: { from, to } })];
    },
  },
  {
    name: 'flap',
    generate(context) {
      const between = pickPair(context);
      const every = formatMillis(context.random.between(50, 1000));
      const lasts = formatMillis(context.random.between(500, 5000));
      return between[0] === between[1]
        ? []
        : [step(context.atMillis, { flap: { between: [...between], every, for: lasts } })];
    },
  },
  {
    name: 'clog',
    generate: (context) => [
      step(context.atMillis, {
        clog: { host: pickHost(context), for: formatMillis(context.random.between(50, 4000)) },
      }),
    ],
  },
  {
    name: 'swizzle',
    generate: (context) => [
      step(context.atMillis, {
        swizzle: { host: 'servers', for: formatMillis(context.random.between(500, 6000)) },
      }),
    ],
  },
  {
    name: 'bad way',
    generate(context) {
      const { random } = context;
      const fault = random.pick([
        { loss: `${1 + random.integer(30)}%` },
        { latency: `1ms..${formatMillis(random.between(20, 2000))}` },
        { bandwidth: `${64 + random.integer(2000)}kbit` },
        { slow: 2 + random.integer(20) },
      ]);
      const host = pickHost(context);
      return [
        step(context.atMillis, { network: { host, ...fault } }),
        step(context.atMillis + random.between(200, 5000), { heal: host }),
      ];
    },
  },
  {
    name: 'reset',
    generate: (context) => [step(context.atMillis, { reset: { host: pickHost(context) } })],
  },
  {
    name: 'half-open',
    generate(context) {
      const [from, to] = pickPair(context);
      return [step(context.atMillis, { 'half-open': from === to ? { host: from } : { from, to } })];
    },
  },
  { name: 'heal', generate: (context) => [step(context.atMillis, { heal: 'all' })] },
];
