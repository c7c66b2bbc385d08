/** Distinguishes DaemonSets that serve clients, such as an ingress, from agents that serve only their own nodes. */

import { listOf, mapOf, textOf, type JsonMap } from '../../src/api/formats/json.ts';
import { matchesLabelSelector, type Labels } from '../../src/api/meta/selector.ts';
import type { Inventory, PlanPod } from './inventory.ts';

const metricsName = /metric|prom(etheus|\b)|exporter|monitor|telemetry|health/;
/** The default metrics ports of Fluent Bit, node_exporter, dcgm-exporter and Fluentd, whose names vary. */
const metricsPorts = new Set<unknown>([2020, 2021, 9100, 9400, 24_231]);
const observedHostPath = /^\/(var\/log|proc)(\/(pods|containers)?)?$/;

export function servesClients({ dump }: Inventory, { object: { metadata, spec } }: PlanPod): boolean {
  const hostPorts = spec.containers.flatMap(({ ports = [] }) => ports.map(({ hostPort }) => hostPort));
  if (hostPorts.some((port) => port === 80 || port === 443)) return true;
  const observesNode = spec.volumes?.some((volume) =>
    observedHostPath.test(textOf(mapOf(mapOf(volume)['hostPath'])['path'])),
  );
  return dump.list('Service').some((service) => {
    const { selector, clusterIP, ports, type, externalIPs, internalTrafficPolicy } = mapOf(
      mapOf(service)['spec'],
    );
    // Headless Services mostly exist for metrics.
    if (service.metadata.namespace !== metadata.namespace || !selector || clusterIP === 'None') return false;
    if (!matchesLabelSelector({ matchLabels: selector as Labels }, metadata.labels)) return false;
    if (listOf(ports).length > 0 && listOf(ports).map(mapOf).every(isMetricsPort)) return false;
    if (type === 'NodePort' || type === 'LoadBalancer' || listOf(externalIPs).length > 0) return true;
    return !observesNode && internalTrafficPolicy !== 'Local' && !metricsName.test(service.metadata.name);
  });
}

function isMetricsPort({ name, port, targetPort }: JsonMap): boolean {
  return [name, port, targetPort].some((each) => metricsPorts.has(each) || metricsName.test(textOf(each)));
}
