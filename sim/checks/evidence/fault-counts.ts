/** Counts what each fault has hit, and which clients ran during it. */

import { sum } from '../../../src/base/lists.ts';
import { applicationOf, callersOf } from './application.ts';
import type { Observations, ObservedClient, ObservedFault, ProcessEvent } from './observations.ts';

export interface ClientCounts {
  readonly workload: string;
  /** The clients that had a command during the fault. */
  readonly ran: number;
  /** Those that had none, but whose pod was down for a part of it. */
  readonly down: number;
  /** The names of the others. */
  readonly idle: readonly string[];
}

export interface FaultCounts extends Pick<
  ObservedFault,
  'index' | 'action' | 'line' | 'kind' | 'fromMillis' | 'untilMillis'
> {
  /** The application's packets and processes that it has hit. */
  readonly packets: number;
  readonly processes: number;
  /** The containers of those processes, as POD/CONTAINER. */
  readonly containers: readonly string[];
  /** Set if it has hit a server that a workload for the store or the API uses. */
  readonly hitsServers?: true;
  readonly clients: readonly ClientCounts[];
}

/** A fault that stops a client also tests the commands that were sent this long before. */
const leadMillis = 1000;
/** The time that a client needs to start in a new container. */
const clientStartMillis = 3000;

export function countFaults(observed: Observations): readonly FaultCounts[] {
  const { faults, clients, servers, testsServers } = observed;
  const isApplication = applicationOf(observed);
  const isCaller = callersOf(observed);
  const hits = hitsOf(observed);
  return faults.map((fault) => {
    const { hosts, flows, fromMillis, untilMillis, ...step } = fault;
    // A failed command shows that the clients may depend on a caller, such as a synchronous replica.
    const countsCallers = hasFailedCommand(clients, fault);
    const own = flows.filter(
      ({ from, to }) => [from, to].some(isApplication) && (countsCallers || ![from, to].some(isCaller)),
    );
    const caused = hits.filter((event) => causesOf(event, faults).includes(fault));
    return {
      ...step,
      fromMillis: Math.round(fromMillis),
      untilMillis: Math.round(untilMillis),
      packets: sum(own.map(({ packets }) => packets)),
      processes: caused.length,
      containers: [...new Set(caused.flatMap(({ container }) => container ?? []))],
      ...(testsServers && hosts.some((host) => servers.includes(host)) && { hitsServers: true as const }),
      clients: [...Map.groupBy(clients, ({ workload }) => workload)].map(([workload, all]) => {
        const absent = all.filter((client) => !hasRun(client, fault));
        const idle = absent.filter((client) => couldRun(client, fault, observed)).map(({ name }) => name);
        // A pod that replaces another has its name, and the two count as one client.
        const count = (some: readonly ObservedClient[]): number => new Set(some.map(({ name }) => name)).size;
        return { workload, ran: count(all) - count(absent), down: count(absent) - new Set(idle).size, idle };
      }),
    };
  });
}

/** Reports whether a process of the application was hit at any time, or a client's command failed during a fault. */
export function hasDisturbed(observed: Observations): boolean {
  const { faults, clients } = observed;
  return hitsOf(observed).length > 0 || faults.some((fault) => hasFailedCommand(clients, fault));
}

function hitsOf(observed: Observations): readonly ProcessEvent[] {
  const isApplication = applicationOf(observed);
  return observed.events.filter(
    ({ pod, peers }) => isApplication(pod) && (peers?.some(isApplication) ?? true),
  );
}

function hasFailedCommand(
  clients: readonly ObservedClient[],
  { fromMillis, untilMillis }: ObservedFault,
): boolean {
  return clients.some(({ commands }) =>
    commands.some(
      ({ error, invokedMillis, completedMillis }) =>
        error !== undefined && invokedMillis <= untilMillis && completedMillis >= fromMillis,
    ),
  );
}

/** An operation goes on in the background. Of the other steps, only the latest that reaches the node has caused the event. */
function causesOf(event: ProcessEvent, faults: readonly ObservedFault[]): readonly ObservedFault[] {
  const possible = faults.filter(
    ({ kind, hosts, fromMillis, untilMillis }) =>
      kind !== 'links' &&
      fromMillis <= event.atMillis &&
      event.atMillis <= untilMillis &&
      (hosts.length === 0 || hosts.includes(event.node)),
  );
  // A command that follows a fault at once is more often a check than the cause.
  const latest = event.isCreation
    ? undefined
    : (possible.findLast(({ kind }) => kind !== 'command') ?? possible.at(-1));
  return possible.filter((fault) => fault.kind === 'operation' || fault === latest);
}

function hasRun({ commands }: ObservedClient, { kind, fromMillis, untilMillis }: ObservedFault): boolean {
  const sinceMillis = kind === 'links' ? fromMillis : fromMillis - leadMillis;
  return commands.some(
    ({ invokedMillis, completedMillis }) => invokedMillis <= untilMillis && completedMillis >= sinceMillis,
  );
}

function couldRun({ podUid }: ObservedClient, fault: ObservedFault, { uptimes }: Observations): boolean {
  if (podUid === undefined) return true;
  return (uptimes.get(podUid) ?? []).some(
    ({ fromMillis, untilMillis }) =>
      (fromMillis <= 0 || fromMillis + clientStartMillis <= fault.fromMillis) &&
      untilMillis >= fault.untilMillis,
  );
}
