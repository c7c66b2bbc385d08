import { logDamageKinds } from '../../engine/disk/log-damage.ts';
import type { RawStep } from '../../scenario/read-timeline.ts';
import { pickHost, step, type SwarmContext, type SwarmFault } from '../fault.ts';

function damage({ random }: SwarmContext, atMillis: number, host: string): RawStep {
  return step(atMillis, { disk: { host, 'damage-log': random.pick(logDamageKinds) } });
}

/** The leader or a follower returns while the others run, or during the election that its failure has caused. */
function besideRunningPeers(context: SwarmContext): readonly RawStep[] {
  const { random, atMillis } = context;
  const host = pickHost(context);
  const as = `damaged-${Math.round(atMillis * 1000)}`;
  return [
    ...(random.chance(0.3)
      ? [{ ...step(atMillis, { crash: host }), as }, damage(context, atMillis, as)]
      : [{ ...damage(context, atMillis, host), as }]),
    step(atMillis + random.between(1, 1500), { restart: as }),
  ];
}

/** The damaged member and one that lacks its newest entries are then the only majority. It must not elect a leader. */
function besideLaggingMember(context: SwarmContext): readonly RawStep[] {
  const { random, servers, atMillis, electionMillis = 1000 } = context;
  const first = random.integer(servers.length);
  const [damaged, ...rest] = [...servers.slice(first), ...servers.slice(0, first)];
  const lagging = rest.slice(0, Math.floor(servers.length / 2));
  const others = rest.slice(lagging.length);
  if (others.length === 0) return besideRunningPeers(context);
  const lossMillis = atMillis + random.pick([0, random.between(1, 30), random.between(1, 200)]);
  const againMillis = lossMillis + random.between(200, 500);
  return [
    step(atMillis, { crash: lagging }),
    step(lossMillis, { crash: others }),
    damage(context, lossMillis, damaged!),
    step(lossMillis + random.between(1, 100), { restart: [damaged, ...lagging] }),
    ...(random.chance(0.5) ? [step(againMillis, { restart: damaged })] : []),
    step(againMillis + electionMillis * random.between(2, 3), { restart: others }),
  ];
}

/** Damages the newest write in a member's log. The member must repair itself. */
export const damagedLog: SwarmFault = {
  name: 'damaged log',
  destroysData: true,
  generate: (context) => (context.random.chance(0.6) ? besideLaggingMember : besideRunningPeers)(context),
};
