/** Reads what a container's probes reveal about its start and its dependencies. */

import type { Service } from '../../../src/api/types/service.ts';
import { repeatsReadinessProbe } from '../../cluster/containers/probe-targets.ts';
import { findReferences } from '../../cluster/traffic/dependencies.ts';
import { podOf, type ContainerFacts } from '../container-facts.ts';

/** Returns the readiness probe's delay, if another probe would kill a container that starts so slowly. */
export function fatalStartOf({ container, stated }: ContainerFacts) {
  const probe = container.startupProbe === undefined ? 'liveness' : 'startup';
  const killer = container[`${probe}Probe`];
  if (killer === undefined || (stated.start ?? stated.ready) !== undefined) return undefined;
  // A command such as `pgrep` passes before the server listens.
  if (killer.exec !== undefined && !repeatsReadinessProbe(container, probe)) return undefined;
  const { initialDelaySeconds = 0, periodSeconds = 10, failureThreshold = 3 } = killer;
  const limitSeconds = initialDelaySeconds + periodSeconds * failureThreshold;
  const seconds = container.readinessProbe?.initialDelaySeconds ?? 0;
  return seconds > limitSeconds ? { probe, seconds, limitSeconds } : undefined;
}

/** Reports whether the command of the liveness probe fails if a host outside the workload is down. */
export function probesOtherHost(facts: ContainerFacts, services: readonly Service[]): boolean {
  const { workload, container, settings } = facts;
  const script = container.livenessProbe?.exec?.command?.join(' ') ?? '';
  if (/\|\|(?!\s*exit [1-9])/.test(script)) return false;
  const valueOf = (all: string, name: string): string =>
    settings.find(({ source }) => source === `env ${name}`)?.text.slice(name.length + 1) ?? all;
  // A request to the pod itself can name another host, in a header or for TLS.
  const commands = script
    .replaceAll(/\$[({]?(\w+)[)}]?/g, valueOf)
    .split(/&&|[;\n]/)
    .filter((text) => !/localhost|127\.0\.0\.1|::1|hostname|pod_ip|^\s*(?:#|echo )/i.test(text))
    .map((text) => ({ text: text.replaceAll(/["']/g, ''), source: 'its liveness probe' }));
  const named = (name: string) => services.filter(({ metadata }) => metadata.name === name);
  return findReferences(podOf(workload), container, commands, named).some(
    ({ ignored, peers }) => (ignored ?? peers) === undefined,
  );
}
