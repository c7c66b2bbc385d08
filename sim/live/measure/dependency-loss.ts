/** Takes one Service away from one workload, and observes its probes, its containers and the clients' requests. */

import { isPodActive } from '../../../src/api/pods/state.ts';
import type { Probe } from '../../../src/api/types/pod.ts';
import { pods } from '../../../src/client/resources.ts';
import type { ServiceTarget } from '../../checks/availability/service-workload.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { canRun, holdsWithin, repetitions, type Application, type Subject } from './application.ts';
import type { Edge } from './call-graph.ts';
import { setBlock, type Block } from './pod-traffic.ts';
import { Replacement } from './replacement.ts';

/** What has happened without the Service. */
export interface Loss {
  /** Undefined if no client's request reaches the workload. */
  readonly failsRequests: boolean | undefined;
  readonly failsReadiness: boolean;
  readonly failsLiveness: boolean;
  readonly hasExited: boolean;
  /** Whether a new pod stays unready. Undefined if the workload does not replace its pods. */
  readonly blocksStart: boolean | undefined;
  /** Whether requests fail if the Service is silent instead of refusing connections. */
  readonly failsRequestsIfSilent: boolean;
  /** The time after which it then gives up, if that is within `lossMillis`. */
  readonly timeoutMillis: number | undefined;
}

/** A reaction that takes longer is not seen. */
export const lossMillis = 4000;
/** A new pod has this many times its usual start, and `lossMillis` more. */
const startFactor = 2;

export interface LossOptions {
  readonly edge: Edge;
  /** The clients whose requests can reach the workload. */
  readonly clients: readonly ServiceTarget[];
  readonly port: number | undefined;
  /** The longest time that a pod has needed until it was ready. Undefined if the workload does not replace its pods. */
  readonly startMillis: number | undefined;
}

export async function observeLoss(
  application: Application,
  subject: Subject,
  options: LossOptions,
): Promise<Loss> {
  const { edge, clients, port, startMillis } = options;
  const block = (how: Block['how']) => setBlock(application.nodes, blockOf(application, subject, edge, how));
  const recover = async (): Promise<void> => {
    await setBlock(application.nodes, undefined);
    const { readinessProbe } = subject.main;
    // The status of a pod shows a failing probe only after several periods.
    await holdsWithin(lossMillis, async () => !(await fails(application, subject, readinessProbe, 'some')));
    await application.recover(`the loss of Service ${edge.service.metadata.name} for ${subject.id}`);
  };

  await block('reset');
  const refused = await observeRunning(application, subject, clients);
  let blocksStart: boolean | undefined;
  if (startMillis !== undefined) {
    const replacement = new Replacement(application, subject, port);
    await replacement.stop(true);
    blocksStart = (await replacement.start(startFactor * startMillis + lossMillis)) === undefined;
    await setBlock(application.nodes, undefined);
    if (blocksStart) await replacement.discard();
  }
  await recover();
  if (clients.length === 0)
    return { ...refused, blocksStart, failsRequestsIfSilent: false, timeoutMillis: undefined };

  await block('drop');
  // This request is alone, because others would add their wait in a queue.
  const timeoutMillis = await measureTimeout(application, clients[0]!);
  const failsRequestsIfSilent = await failsRequests(application, clients);
  await recover();
  return { ...refused, blocksStart, failsRequestsIfSilent, timeoutMillis };
}

async function observeRunning(application: Application, subject: Subject, clients: readonly ServiceTarget[]) {
  const { readinessProbe, livenessProbe } = subject.main;
  const processes = (): string =>
    application
      .podsOf(subject)
      .flatMap(({ metadata }) =>
        application.state.containers(metadata.uid).map(({ podUid, pid }) => `${podUid}/${pid}`),
      )
      .toSorted()
      .join();
  const before = processes();
  // A probe that only the kubelet can run needs its whole threshold.
  const { periodSeconds = 10, failureThreshold = 3 } = readinessProbe ?? {};
  const kubeletMillis =
    readinessProbe && !canRun(readinessProbe) ? 1000 * periodSeconds * failureThreshold : 0;
  let failing = false;
  const failsReadiness = await holdsWithin(lossMillis + kubeletMillis, async () => {
    failing = await failsRequests(application, clients);
    return await fails(application, subject, readinessProbe, 'every');
  });
  return {
    failsRequests: clients.length === 0 ? undefined : failing,
    failsReadiness,
    failsLiveness:
      livenessProbe !== undefined &&
      canRun(livenessProbe) &&
      (await fails(application, subject, livenessProbe, 'every')),
    hasExited: processes() !== before,
  };
}

/** Reports whether a probe fails twice, in some or in all pods. */
async function fails(
  application: Application,
  subject: Subject,
  probe: Probe | undefined,
  which: 'some' | 'every',
): Promise<boolean> {
  if (probe === undefined) return false;
  const results = await Promise.all(
    application.podsOf(subject).map(async (pod) => {
      const passes = () => application.passes(pod, subject.main, probe);
      return !(await passes()) && !(await passes());
    }),
  );
  return results[which](Boolean);
}

async function failsRequests(application: Application, clients: readonly ServiceTarget[]): Promise<boolean> {
  const counts = await Promise.all(clients.map((client) => application.countFailures(client)));
  return counts.some((count) => 2 * count > repetitions);
}

/** Returns the time until a request gets an error, or undefined if it succeeds or gets no response. */
async function measureTimeout(application: Application, client: ServiceTarget): Promise<number | undefined> {
  const startMillis = performance.now();
  const failure = await application.request(client, lossMillis);
  const millis = performance.now() - startMillis;
  return failure !== undefined && millis < 0.95 * lossMillis ? millis : undefined;
}

/** It spares all other pods instead of naming those of the workload, so that it also applies to a new one. */
function blockOf(
  application: Application,
  subject: Subject,
  { service, port, podPorts }: Edge,
  how: Block['how'],
): Block {
  const others = application.state
    .list(pods)
    .filter((pod) => isPodActive(pod) && application.idOf(pod) !== subject.id);
  return {
    spared: others.flatMap(({ status }) => status?.podIP ?? []),
    addresses:
      port === undefined
        ? others.flatMap((pod) => (selects(service, pod) ? (pod.status?.podIP ?? []) : []))
        : [service.spec.clusterIP!],
    ports: port === undefined ? [...podPorts] : [port],
    how,
  };
}
