import { pickHost, step, type SwarmFault } from '../fault.ts';

/** The share of backups whose server loses power while it saves. */
const cutShare = 0.3;

export const backupFaults: readonly SwarmFault[] = [
  {
    name: 'backup and restore',
    generate(context) {
      const { random, servers, atMillis } = context;
      const host = random.pick(servers);
      const restore = {
        ...(random.chance(0.7) && { host: pickHost(context) }),
        interruptions: random.integer(6),
      };
      return [
        step(atMillis, { backup: host }),
        ...(random.chance(cutShare)
          ? [
              step(atMillis, { crash: { host, 'after-events': '1..40' } }),
              step(atMillis + 200, { restart: host }),
            ]
          : []),
        ...(random.chance(0.5) ? [step(atMillis + 300, { 'test-restore': restore })] : []),
      ];
    },
  },
  {
    name: 'quorum recovery',
    generate: (context) => [
      step(context.atMillis, {
        'test-recovery': { host: pickHost(context), interruptions: context.random.integer(6) },
      }),
    ],
  },
];

export const gracefulRestart: SwarmFault = {
  name: 'graceful restart',
  generate({ random, servers, atMillis }) {
    const host = random.pick(servers);
    return [step(atMillis, { terminate: host }), step(atMillis + random.between(1, 1000), { restart: host })];
  },
};
