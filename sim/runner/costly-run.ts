/** What `drydock sim` shows on standard error for a long or large scenario. */

import { SingleBar } from 'cli-progress';

import { canBeLean } from '../scenario/lean-control-plane.ts';
import type { ParsedScenario } from '../scenario/parse-scenario.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { progressIntervalMillis } from './sweep-progress.ts';

const costlyFrom = { millis: 600_000, agents: 20 };

/** Returns the simulated time that a run takes even if none of its steps has to wait. */
function leastMillisOf({ durationMillis, timeline }: Scenario): number {
  let millis = 0;
  for (const { trigger } of timeline) {
    if (trigger.type === 'at') millis = Math.max(millis, trigger.millis);
    else if (trigger.type === 'after') millis += trigger.millis;
  }
  return Math.max(durationMillis, millis);
}

export function isCostly(scenario: Scenario): boolean {
  return leastMillisOf(scenario) >= costlyFrom.millis || (scenario.cluster.agents ?? 0) >= costlyFrom.agents;
}

/** Returns a line that names the cheaper settings, or '' if the scenario is cheap or cannot use any. */
export function costHint(scenario: ParsedScenario): string {
  const { raw, cluster, expect, guests, trustsCluster } = scenario;
  if (!isCostly(scenario) || cluster.agents === undefined || touchesServers(scenario)) return '';
  if (!canBeLean({ ...raw, cluster: { ...raw.cluster, servers: 1 } })) return '';
  const needsRules = expect.always.length > 0 || guests.length > 0;
  const settings = [
    ...(cluster.controlPlane === 'lean' ? [] : ['`servers: 1` and `control-plane: lean` in cluster']),
    ...(trustsCluster === true || needsRules ? [] : ['`internal-rules: false` in expect']),
  ];
  return settings.length === 0
    ? ''
    : `hint: no step targets the servers, so this scenario can run faster with ${settings.join('; ')}\n`;
}

function touchesServers({ cluster, timeline }: Scenario): boolean {
  // A name from `as` counts at the step that defines it.
  const harmless = new Set([...cluster.nodes.map(({ name }) => name), ...timeline.map((step) => step.as)]);
  return timeline.some(
    ({ action, written }) =>
      action.touches(written).servers === true ||
      action
        .roles(written)
        .some((role) =>
          typeof role === 'string'
            ? !role.includes('agent') && !harmless.has(role)
            : role.zone !== undefined && cluster.serverZones.includes(role.zone),
        ),
  );
}

/** Starts a bar whose value is in simulated seconds. Without a terminal, it prints periodic lines. */
export function startProgressBar(scenario: Scenario): SingleBar {
  const bar = new SingleBar({
    format: `${process.stderr.isTTY ? '{bar} ' : ''}simulated {value} s of at least {total} s`,
    noTTYOutput: true,
    notTTYSchedule: progressIntervalMillis,
    clearOnComplete: true,
    // Otherwise an interrupted run leaves the terminal without line wrapping.
    linewrap: true,
  });
  bar.start(Math.floor(leastMillisOf(scenario) / 1000), 0);
  return bar;
}
