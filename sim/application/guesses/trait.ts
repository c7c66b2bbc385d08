/** sim/application/guesses decides, before the runs, what the manifests leave open about an application. */

import { allContainers } from '../../../src/api/pods/all-containers.ts';
import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import { workloadId, type Behaviour } from '../../cluster/containers/behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import type { Workload } from '../../manifests/workloads.ts';

type Statement = Pick<
  Behaviour,
  'depends-on' | 'memory' | 'exit' | 'start' | 'stop' | 'port' | 'quorum' | 'singleton' | 'metrics'
>;

/** One property of a workload or container. It is one line of a behaviours file. */
export interface Trait {
  readonly workload: Workload;
  readonly container?: string;
  /** Has exactly one key. */
  readonly statement: Statement;
  /** Whether the user states it, the manifests enforce it, or it is a guess. */
  readonly basis: 'stated' | 'manifest' | 'inferred';
  /** A clause that can follow "because". It never has the value of a setting, which may be a secret. */
  readonly evidence: string;
  /** What the runs use instead, if the guess would keep the pods from serving and so hide all other findings. */
  readonly inRuns?: Statement;
}

/** Returns the selectors of the trait's entry in a behaviours file. */
export function selectorOf({ workload, container }: Pick<Trait, 'workload' | 'container'>): Behaviour {
  return { workload: workloadId(workload.manifest.object), ...(container !== undefined && { container }) };
}

export function subjectOf({ workload, container }: Pick<Trait, 'workload' | 'container'>): string {
  const { name, generateName } = workload.manifest.object.metadata;
  return `${container === undefined ? '' : `container ${container} of `}${name ?? generateName}`;
}

/** Returns the reason for which two pods of the workload must not run at once, if there is one. */
export function singletonOf(workload: Workload, traits: readonly Trait[]): Trait | undefined {
  return traits.find((one) => one.workload === workload && one.statement.singleton === true);
}

/** Reports whether only a metrics scraper uses this port of a Service. */
export function isMetricsPort(
  service: Service,
  { port, targetPort = port }: ServicePort,
  traits: readonly Trait[],
): boolean {
  return traits.some(
    ({ workload, statement: { metrics = [] } }) =>
      selects(service, { metadata: workload }) &&
      metrics.some((one) => portNumber(workload, one) === portNumber(workload, targetPort)),
  );
}

/** Resolves the name of a container's port. An unknown name is returned unchanged. */
export function portNumber({ spec }: Workload, port: number | string): number | string {
  const declared = allContainers(spec).flatMap(({ ports = [] }) => ports);
  return declared.find(({ name }) => name === port)?.containerPort ?? port;
}
