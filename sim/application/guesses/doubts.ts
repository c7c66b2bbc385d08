/** The findings that the guesses and the manifests show without a run. */

import type { Service } from '../../../src/api/types/service.ts';
import { excessHeap } from '../../cluster/containers/infer-behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import type { Manifest } from '../../manifests/manifest.ts';
import type { Workload } from '../../manifests/workloads.ts';
import type { Cause, Explanation } from '../../cluster/service-report.ts';
import { servicesIn, type ContainerFacts } from '../container-facts.ts';
import { portClashOf, wrongProbePorts } from './ports.ts';
import { fatalStartOf, probesOtherHost } from './probes.ts';
import { omittedPullSecret } from './registries.ts';
import { unitSlipOf } from './resource-units.ts';
import { subjectOf, type Trait } from './trait.ts';
import { whyDataStore } from './workload-traits.ts';

function doubt({ kind, namespace, manifest }: Workload, isCertain: boolean, explanation: Explanation): Cause {
  const { name = '' } = manifest.object.metadata;
  return {
    ...explanation,
    severity: isCertain ? 'error' : 'warning',
    objects: [`${kind} ${namespace}/${name}`],
    culprit: { kind, namespace, name },
  };
}

export function* containerDoubts(
  all: readonly ContainerFacts[],
  manifests: readonly Manifest[],
  traits: readonly Trait[],
): Iterable<Cause> {
  for (const [i, facts] of all.entries()) {
    const { workload, stated, references, calls } = facts;
    const container = facts.container.name;
    const subject = subjectOf({ workload, container });
    for (const port of wrongProbePorts(facts, all).slice(0, 1))
      yield doubt(workload, stated.port !== undefined, {
        reason: 'probe-port',
        basis: 'static',
        cause: `a probe or hook of ${subject} uses port ${port}, ${stated.port === undefined ? 'but its ports and settings name only others; the runs assumed that it also listens there' : 'on which it does not listen'}`,
        remedy: 'use the port of the server, or declare this one',
        details: { container, port, assumed: stated.port === undefined },
      });
    const start = fatalStartOf(facts);
    if (start !== undefined)
      yield doubt(workload, false, {
        reason: 'probe-kills-start',
        cause: `the ${start.probe} probe kills ${subject} unless it starts within ${start.limitSeconds} s, but its readiness probe waits ${start.seconds} s; the runs assumed a quick start`,
        remedy: 'use a startupProbe that allows for the start',
        details: { container, probe: start.probe, startMillis: 1000 * start.seconds, assumed: true },
      });
    const heap = stated.memory === undefined && excessHeap(workload, facts.container, facts.settings);
    if (heap)
      yield doubt(workload, false, {
        reason: 'memory-limit',
        cause: `${subject} is OOMKilled if it fills its heap, which takes ${Math.ceil(heap.bytes / 1024 ** 2)}Mi in all; the runs assumed that it stays within its limit`,
        remedy: 'raise the memory limit, or configure the process to use less',
        details: { container, bytes: heap.bytes },
      });
    if (
      workload.manifest.hook &&
      traits.some(
        (one) => one.workload === workload && one.container === container && one.statement.exit === 'never',
      )
    )
      yield doubt(workload, false, {
        reason: 'job-sidecar',
        cause: `${subject} keeps running, so the hook never completes; the runs assumed that it exits`,
        remedy: 'make it a sidecar: an init container with restartPolicy Always',
        details: { container },
      });
    for (const { service, prefix } of clashingLinks(facts, servicesIn(manifests)))
      yield doubt(workload, false, {
        reason: 'service-link',
        cause: `${subject} seems to read the variables ${prefix}*, and for Service ${service} Kubernetes sets ${prefix}PORT to a URL instead of a number`,
        remedy: `set enableServiceLinks: false, or set ${prefix}PORT`,
        details: { container, service },
      });
    if (probesOtherHost(facts, servicesIn(manifests)))
      yield doubt(workload, false, {
        reason: 'liveness-dependency',
        cause: `the liveness probe of ${subject} checks another host, so an outage of that dependency restarts all replicas`,
        remedy: 'check only the process itself, if it reconnects without a restart',
        details: { container },
      });
    const slip = unitSlipOf(facts.container);
    if (slip !== undefined)
      yield doubt(workload, false, {
        reason: 'resource-unit',
        cause: `${subject} ${slip}`,
        remedy: 'check the unit: millicores are written as 500m, and mebibytes as 512Mi',
        details: { container },
      });
    const secret = omittedPullSecret(facts, all, manifests);
    if (secret !== undefined)
      yield doubt(workload, false, {
        reason: 'pull-secret',
        cause: `${subject} pulls ${facts.container.image} without a pull secret, although Secret ${secret} has credentials for that registry`,
        remedy: "list the Secret in imagePullSecrets, and create it in the pod's namespace",
      });
    const { rival, port = 0 } = portClashOf(facts, all) ?? {};
    if (rival !== undefined && all.indexOf(rival) < i)
      yield doubt(workload, stated.port !== undefined && rival.stated.port !== undefined, {
        reason: 'port-clash',
        cause: `container ${rival.container.name} and ${subject} both use port ${port}, but only one of them can listen on it`,
        remedy: 'give each container its own port',
        details: { container, port },
      });
    for (const { service, namespace, similar = service, source } of references)
      if (similar !== service && calls.some((call) => call.service === service))
        yield doubt(workload, stated['depends-on'] !== undefined, {
          reason: 'unknown-host',
          cause: `${subject} names the host ${service} (${source}), but the manifests have no such Service in the namespace ${namespace}; ${similar} is similar`,
          remedy: `use the name ${similar}`,
          details: { container, service, host: similar },
        });
  }
}

/** Returns the pod's own Services whose variables have the same prefix as several of the container's settings. */
function clashingLinks({ workload, settings }: ContainerFacts, services: readonly Service[]) {
  // Data stores usually have a Service of their own name, and their images allow for that.
  if (workload.spec.enableServiceLinks === false || whyDataStore(workload) !== undefined) return [];
  const sources = [...new Set(settings.map(({ source }) => source))];
  return services
    .filter((one) => one.spec.clusterIP !== 'None' && selects(one, { metadata: workload }))
    .map(({ metadata: { name } }) => ({
      service: name,
      prefix: `${name.toUpperCase().replaceAll('-', '_')}_`,
    }))
    .filter(
      ({ prefix }) =>
        !sources.includes(`env ${prefix}PORT`) &&
        sources.filter((one) => one.startsWith(`env ${prefix}`)).length > 1,
    );
}
