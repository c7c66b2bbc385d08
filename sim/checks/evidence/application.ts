/** Decides which pods belong to the application. */

import type { Observations } from './observations.ts';

type PodTest = (pod: string | undefined) => boolean;

/** The application is the pods of the clients and of their Services, and all that are tied to them, directly or not. */
export function applicationOf(observed: Observations): PodTest {
  return findReachable(observed, () => true);
}

/** A caller is a pod of the application that only opens connections to the part that the clients reach, as a monitor does. */
export function callersOf(observed: Observations): PodTest {
  const opened = new Set(observed.connections.map(([from, to]) => `${from} ${to}`));
  const isApplication = applicationOf(observed);
  const isReached = findReachable(
    observed,
    (from, to) => opened.has(`${from} ${to}`) || !opened.has(`${to} ${from}`),
  );
  return (pod) => isApplication(pod) && !isReached(pod);
}

function findReachable(
  { clients, backends, ties }: Observations,
  canFollow: (from: string, to: string) => boolean,
): PodTest {
  const edges = Map.groupBy(
    ties.flatMap(([a, b]) => [[a, b] as const, [b, a] as const]),
    ([from]) => from,
  );
  const reached = new Set([...backends, ...clients.flatMap(({ podUid }) => podUid ?? [])]);
  for (const from of reached)
    for (const [, to] of edges.get(from) ?? []) if (canFollow(from, to)) reached.add(to);
  return (pod) => pod !== undefined && reached.has(pod);
}
