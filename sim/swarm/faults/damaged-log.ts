import { logDamageKinds } from '../../engine/disk/log-damage.ts';
import type { RawStep } from '../../scenario/read-timeline.ts';
import { step, type SwarmContext, type SwarmFault } from '../fault.ts';

/** A sector holds several frames, so its loss is the most likely to leave the member behind another one. */
const kinds = [...logDamageKinds, 'sector', 'sector'];

/** Only a minority may be damaged in a run, so a choice among all servers would make most steps be skipped. */
function pickDamaged({ random, servers }: SwarmContext): string {
  return random.pick(servers.slice(0, Math.max(1, Math.floor((servers.length - 1) / 2))));
}

function damage({ random }: SwarmContext, atMillis: number, host: string): RawStep {
  return step(atMillis, { disk: { host, 'damage-log': random.pick(kinds) } });
}

/** The leader or a follower returns while the others run, or during the election that its failure has caused. */
function besideRunningPeers(context: SwarmContext): readonly RawStep[] {
  const { random, atMillis } = context;
  const host = pickDamaged(context);
  return [
    ...(random.chance(0.3) ? [step(atMillis, { crash: host })] : []),
    damage(context, atMillis, host),
    step(atMillis + random.between(1, 600), { restart: host }),
  ];
}

/** The damaged member and one that lacks its newest entries are then the only majority. It must not elect a leader. */
function besideLaggingMember(context: SwarmContext): readonly RawStep[] {
  const { random, servers, atMillis, electionMillis = 1000 } = context;
  const damaged = pickDamaged(context);
  const first = random.integer(servers.length);
  const rest = [...servers.slice(first), ...servers.slice(0, first)].filter((host) => host !== damaged);
  const lagging = rest.slice(0, Math.floor(servers.length / 2));
  const others = rest.slice(lagging.length);
  if (others.length === 0) return besideRunningPeers(context);
  const lossMillis = atMillis + random.between(0, random.pick([30, 150, 400]));
  const againMillis = lossMillis + random.between(200, 500);
  return [
    step(atMillis, { crash: lagging }),
    step(lossMillis, { crash: others }),
    damage(context, lossMillis, damaged),
    step(lossMillis + random.between(1, 100), { restart: [damaged, ...lagging] }),
    ...(random.chance(0.5) ? [step(againMillis, { restart: damaged })] : []),
    step(againMillis + electionMillis * random.between(2, 3), { restart: others }),
  ];
}

/** Damages the newest write in a member's log. The member must repair itself. */
export const damagedLog: SwarmFault = {
  name: 'damaged log',
  destroysData: true,
  generate: (context) => (context.random.chance(0.5) ? besideLaggingMember : besideRunningPeers)(context),
};
