import type { FieldErrors } from '../validation/field-errors.ts';
import { listOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { portNameProblems } from '../validation/names.ts';
import { eachAt } from './each.ts';
import type { SpecOwner } from './pod-context.ts';

/** Validates container ports and host ports. */

const portMax = 65_535;

export function checkPorts(ports: unknown, path: string, errors: FieldErrors): void {
  if (ports === undefined) return;
  const names = new Set<string>();
  eachAt(ports, path, (port, field) => {
    const { name, containerPort, hostPort, protocol } = port;
    if (typeof name === 'string') {
      const problems = portNameProblems(name);
      if (problems.length > 0) errors.problems(`${field}.name`, name, problems);
      else if (names.has(name)) errors.duplicate(`${field}.name`, name);
      else names.add(name);
    }
    if (containerPort === 0) errors.required(`${field}.containerPort`);
    else checkPort(containerPort, `${field}.containerPort`, errors);
    if (hostPort !== undefined) checkPort(hostPort, `${field}.hostPort`, errors);
    errors.oneOf(`${field}.protocol`, protocol, ['SCTP', 'TCP', 'UDP']);
  });
}

/** Validates a port number or port name. */
export function checkPort(port: unknown, field: string, errors: FieldErrors): void {
  if (typeof port === 'string') errors.problems(field, port, portNameProblems(port));
  else if (!(Number(port) >= 1 && Number(port) <= portMax))
    errors.invalid(field, `must be between 1 and ${portMax}, inclusive`, port ?? 0);
}

/** Checks that containers that run at the same time do not share a host port. */
export function checkHostPortConflicts(
  containers: readonly unknown[],
  path: string,
  errors: FieldErrors,
): void {
  let taken: Set<string> | undefined;
  eachAt(containers, path, (container, field) => {
    if (container['ports'] === undefined) return;
    eachAt(container['ports'], `${field}.ports`, ({ hostPort, hostIP, protocol }, at) => {
      if (hostPort === undefined) return;
      const key = `${textOf(protocol)}/${textOf(hostIP)}/${String(hostPort)}`;
      taken ??= new Set();
      if (taken.has(key)) errors.duplicate(`${at}.hostPort`, key);
      taken.add(key);
    });
  });
}

/**
 * On the host network, `hostPort` must equal `containerPort`. Templates may omit it, because it is defaulted
 * in their pods.
 */
export function checkHostNetworkPorts(
  spec: JsonMap,
  path: string,
  owner: SpecOwner,
  errors: FieldErrors,
): void {
  if (spec['hostNetwork'] !== true) return;
  for (const [at, container] of listOf(spec['containers']).entries()) {
    for (const [index, port] of listOf((container as JsonMap)['ports']).entries()) {
      const { hostPort = 0, containerPort } = port as JsonMap;
      if ((owner.isPod || hostPort !== 0) && hostPort !== containerPort) {
        const field = `${path}.containers[${at}].ports[${index}].hostPort`;
        errors.invalid(field, 'must match `containerPort` when `hostNetwork` is true', hostPort);
      }
    }
  }
}
