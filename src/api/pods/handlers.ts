import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { eachAt } from './each.ts';
import { checkPort } from './ports.ts';
import type { PodContext } from './pod-context.ts';

/** Validates probes and lifecycle hooks. */

const counts = [
  'initialDelaySeconds',
  'timeoutSeconds',
  'periodSeconds',
  'successThreshold',
  'failureThreshold',
];

/** Validates the probes of the container at `path`. */
export function checkProbes(container: JsonMap, path: string, errors: FieldErrors): void {
  for (const kind of ['livenessProbe', 'readinessProbe', 'startupProbe']) {
    const probe = container[kind];
    if (!isMap(probe)) continue;
    const field = `${path}.${kind}`;
    checkHandler(probe, field, 0, errors);
    for (const count of counts) errors.notNegative(`${field}.${count}`, probe[count]);
    const { terminationGracePeriodSeconds: grace, successThreshold } = probe;
    if (typeof grace === 'number' && grace <= 0)
      errors.invalid(`${field}.terminationGracePeriodSeconds`, 'must be greater than 0', grace);
    if (kind === 'readinessProbe') {
      if (grace !== undefined)
        errors.invalid(
          `${field}.terminationGracePeriodSeconds`,
          'must not be set for readinessProbes',
          grace,
        );
    } else if (successThreshold !== 1) {
      errors.invalid(`${field}.successThreshold`, 'must be 1', successThreshold ?? 0);
    }
  }
}

export function checkLifecycle(
  lifecycle: JsonMap,
  path: string,
  podContext: PodContext,
  errors: FieldErrors,
): void {
  for (const hook of ['postStart', 'preStop']) {
    const handler = lifecycle[hook];
    if (isMap(handler)) checkHandler(handler, `${path}.${hook}`, podContext.graceSeconds, errors);
  }
}

const headerName = /^[-A-Za-z0-9]+$/;

/** The handler types in lookup order. Only the first one that is set is validated. */
const handlers: Readonly<
  Record<string, (action: JsonMap, path: string, graceSeconds: number, errors: FieldErrors) => void>
> = {
  exec({ command }, path, _grace, errors) {
    if (listOf(command).length === 0) errors.required(`${path}.command`);
  },
  httpGet({ path: target, port, scheme, httpHeaders }, path, _grace, errors) {
    if (target === undefined) errors.required(`${path}.path`);
    checkPort(port, `${path}.port`, errors);
    if (scheme !== 'HTTP' && scheme !== 'HTTPS')
      errors.notSupported(`${path}.scheme`, scheme, ['HTTP', 'HTTPS']);
    eachAt(httpHeaders, path, (header) => {
      const name = textOf(header['name']);
      if (headerName.test(name)) return;
      const detail =
        "a valid HTTP header must consist of alphanumeric characters or '-' (e.g. 'X-Header-Name', regex used for validation is '[-A-Za-z0-9]+')";
      errors.invalid(`${path}.httpHeaders`, detail, name);
    });
  },
  tcpSocket: ({ port }, path, _grace, errors) => checkPort(port, `${path}.port`, errors),
  grpc: ({ port }, path, _grace, errors) => checkPort(port, `${path}.port`, errors),
  sleep({ seconds }, path, graceSeconds, errors) {
    if (Number(seconds) >= 0 && Number(seconds) <= graceSeconds) return;
    const detail = `must be non-negative and less than terminationGracePeriodSeconds (${graceSeconds})`;
    errors.invalid(path, detail, seconds);
  },
};

function checkHandler(handler: JsonMap, path: string, graceSeconds: number, errors: FieldErrors): void {
  let found = false;
  for (const kind in handlers) {
    const action = handler[kind];
    if (!isMap(action)) continue;
    if (found) errors.forbidden(`${path}.${kind}`, 'may not specify more than 1 handler type');
    else handlers[kind]!(action, `${path}.${kind}`, graceSeconds, errors);
    found = true;
  }
  if (!found) errors.required(path, 'must specify a handler type');
}
