/** Guesses on which ports containers listen, where their manifests are incomplete or contradict themselves. */

import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import { probeKinds } from '../../cluster/containers/behaviour.ts';
import { keyWordsOf } from '../../cluster/containers/container-settings.ts';
import { mayListenOn } from '../../cluster/containers/infer-behaviour.ts';
import {
  declaredPorts,
  handlerPorts,
  isPodIdentity,
  lastingContainers,
  selects,
  servedPorts,
  targetPorts,
} from '../../cluster/containers/pod-ports.ts';
import type { Cause } from '../../cluster/service-report.ts';
import { wrongTargetPort } from '../../cluster/traffic/request-failures.ts';
import { podOf, type ContainerFacts } from '../container-facts.ts';
import type { Trait } from './trait.ts';

/** The name of a setting for the main listener, as opposed to that for metrics or of another server. */
const listenKey = /^(?:(?:app|http|web|server|listen|bind) )*(?:port|listen|bind|addr|address)$/;
const ownPort = /(?:[=:]\s*|\s)["']?(?:(?:0\.0\.0\.0|\[::\])?:)?(\d{2,5})["';,]*$/;

function configuredPorts(
  { settings }: ContainerFacts,
  isEligible = (_source: string) => true,
): readonly number[] {
  return settings.flatMap(({ text, source }) => {
    const match = ownPort.exec(text);
    const key = match === null ? '' : text.slice(0, match.index);
    return /^[^=:]+$/.test(key) && listenKey.test(keyWordsOf(key)) && isEligible(source)
      ? Number(match![1])
      : [];
  });
}

/** Returns the ports that a container binds. Containers often share variables and files, so those need a probe. */
function boundPorts(facts: ContainerFacts): readonly number[] {
  const { container, stated } = facts;
  if (stated.port !== undefined) return [stated.port].flat();
  return [
    ...declaredPorts(container),
    ...configuredPorts(facts, (source) => source === 'its command'),
    ...configuredPorts(facts).filter((port) => handlerPorts(container).includes(port)),
  ];
}

/** Returns the containers of the same pod that run together with this one, including itself. */
function podMates(
  { workload, container }: ContainerFacts,
  all: readonly ContainerFacts[],
): readonly ContainerFacts[] {
  const lasting = lastingContainers(workload);
  return lasting.includes(container)
    ? all.filter((one) => one.workload === workload && lasting.includes(one.container))
    : [];
}

export function portClashOf(
  facts: ContainerFacts,
  all: readonly ContainerFacts[],
): { readonly rival: ContainerFacts; readonly port: number } | undefined {
  return podMates(facts, all)
    .filter((one) => one !== facts)
    .flatMap((rival) => boundPorts(rival).map((port) => ({ rival, port })))
    .find(({ port }) => boundPorts(facts).includes(port));
}

/**
 * Returns the ports of probes and hooks on which nothing seems to listen. Many programs have a health port by
 * default, so it is not enough that a port is undeclared: the manifest must also show where the server is.
 */
export function wrongProbePorts(facts: ContainerFacts, all: readonly ContainerFacts[]): readonly number[] {
  const { container, settings, stated } = facts;
  const [declared, configured] = [declaredPorts(container), configuredPorts(facts)];
  const isSingleServer =
    new Set([...declared, ...configured]).size === 1 &&
    (configured.length > 0 || settings.every(({ source }) => source.startsWith('env ')));
  if (stated.port === undefined && !isSingleServer && !hasKnownHealthPort(facts)) return [];
  const mentions = (one: ContainerFacts, port: number): boolean =>
    (one !== facts && handlerPorts(one.container).includes(port)) ||
    one.settings.some(({ text }) => text.split(/\D+/).includes(String(port)));
  const isKnown = (port: number): boolean =>
    podMates(facts, all).some(
      (one) => boundPorts(one).includes(port) || (one.stated.port === undefined && mentions(one, port)),
    );
  return handlerPorts(container).filter((port) => !isKnown(port));
}

/** Reports whether one HTTP probe uses a declared port, and another that seems meant for the same server does not. */
function hasKnownHealthPort({ container, settings }: ContainerFacts): boolean {
  const requests = probeKinds.flatMap((kind) => container[`${kind}Probe`]?.httpGet ?? []);
  const open = requests.filter(
    ({ port }) => typeof port === 'number' && !declaredPorts(container).includes(port),
  );
  const hasOnePrefix = new Set(requests.map(({ path }) => path?.split('/')[1])).size === 1;
  const hasOnlyVariables = settings.every(({ source }) => source.startsWith('env '));
  return open.length > 0 && open.length < requests.length && (hasOnePrefix || hasOnlyVariables);
}

/** Returns a guess only if the declared ports do not settle every request that the container can get. */
export function guessPorts(
  facts: ContainerFacts,
  all: readonly ContainerFacts[],
  services: readonly Service[],
): Pick<Trait, 'statement' | 'evidence' | 'inRuns'> | undefined {
  const { workload, container, settings } = facts;
  const mates = podMates(facts, all);
  const own = services.map(forAllMembers).filter((one) => selects(one, podOf(workload)));
  const targets = container === workload.spec.containers[0] ? own.flatMap(targetPorts) : [];
  const open = [...handlerPorts(container), ...targets].filter(
    (port) => !mates.some((one) => declaredPorts(one.container).includes(port)),
  );
  const clash = portClashOf(facts, all);
  if (open.length === 0 && clash === undefined) return undefined;
  // A worker that a Service selects by accident declares nothing, while the intended pods declare the port.
  const isStray = (port: number): boolean =>
    (container.ports ?? container.readinessProbe) === undefined &&
    all.some(
      (one) =>
        declaredPorts(one.container).includes(port) &&
        own.some((service) => selects(service, podOf(one.workload))),
    );
  const stated = mates.map((one) => ({
    container: one.container.name,
    ...(one.stated.port !== undefined && { port: one.stated.port }),
  }));
  const served = servedPorts(
    podOf(workload),
    container.name,
    stated,
    own,
    (port) => mayListenOn(container, settings, port) && !isStray(port),
  );
  const wrong = wrongProbePorts(facts, all);
  const port = [...new Set(served.concat(clash?.port ?? []))]
    .filter((one) => !wrong.includes(one))
    .toSorted((a, b) => a - b);
  const closed = open.find((one) => !port.includes(one));
  return {
    statement: { port },
    evidence:
      closed === undefined
        ? 'its ports, probes, settings and Services name these'
        : `neither its ports nor its settings name ${closed}`,
    ...((clash !== undefined || wrong.length > 0) && { inRuns: { port: served } }),
  };
}

/** Opens the ports to which clients send, if only a guess closes them, and returns a finding for each. */
export function withTestedPorts(
  guessed: readonly Trait[],
  tested: readonly (readonly [Service, ServicePort])[],
  all: readonly ContainerFacts[],
): { readonly traits: readonly Trait[]; readonly causes: readonly Cause[] } {
  const traits = [...guessed];
  const causes: Cause[] = [];
  for (const [service, servicePort] of tested) {
    const { port, targetPort = port } = servicePort;
    const isBackend = ({ workload }: Trait | ContainerFacts) =>
      selects(forAllMembers(service), podOf(workload));
    const own = guessed.filter((one) => 'port' in one.statement && isBackend(one));
    const open = [
      ...all.filter(isBackend).flatMap(({ stated, container }) => stated.port ?? declaredPorts(container)),
      ...own.flatMap(({ statement, inRuns = statement }) => inRuns.port!),
    ];
    if (typeof targetPort === 'string' || open.includes(targetPort)) continue;
    for (const trait of own.filter((one) => one.container === one.workload.spec.containers[0]?.name)) {
      const index = guessed.indexOf(trait);
      const { statement, inRuns = statement } = traits[index]!;
      traits[index] = { ...trait, inRuns: { port: [...new Set([inRuns.port!, targetPort].flat())] } };
      causes.push({
        ...wrongTargetPort(service, servicePort, trait.workload).diagnosis!,
        severity: 'warning',
      });
    }
  }
  return { traits, causes };
}

function forAllMembers(service: Service): Service {
  const labels = Object.entries(service.spec.selector ?? {}).filter(([key]) => !isPodIdentity(key));
  return { ...service, spec: { ...service.spec, selector: Object.fromEntries(labels) } };
}
