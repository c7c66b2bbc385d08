import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems } from '../validation/names.ts';
import { isSidecar } from './all-containers.ts';
import { eachAt } from './each.ts';
import { checkEnvironment } from './environment.ts';
import { checkLifecycle, checkProbes } from './handlers.ts';
import { checkMounts } from './mounts.ts';
import { checkHostPortConflicts, checkPorts } from './ports.ts';
import { checkResources } from './resources.ts';
import { checkSecurityContext } from './security.ts';
import type { PodContext } from './pod-context.ts';

/** Validates containers, init containers and ephemeral containers. */

const restartRulesMax = 20;
const exitCodesMax = 255;

export function checkContainers(
  spec: JsonMap,
  path: string,
  podContext: PodContext,
  errors: FieldErrors,
): void {
  const containers = listOf(spec['containers']);
  if (containers.length === 0) return errors.required(`${path}.containers`);
  const names = new Set<string>();
  eachAt(containers, `${path}.containers`, (container, field) => {
    checkContainer(container, field, podContext, errors);
    checkUnique(container, field, names, errors);
    if (isMap(container['lifecycle']))
      checkLifecycle(container['lifecycle'], `${field}.lifecycle`, podContext, errors);
    checkProbes(container, field, errors);
    checkRestartPolicy(container, field, errors);
  });
  checkHostPortConflicts(containers, `${path}.containers`, errors);
}

export function checkInitContainers(
  spec: JsonMap,
  path: string,
  podContext: PodContext,
  errors: FieldErrors,
): void {
  if (spec['initContainers'] === undefined) return;
  const names = new Set(listOf(spec['containers']).map((one) => textOf(mapOf(one)['name'])));
  eachAt(spec['initContainers'], `${path}.initContainers`, (container, field) => {
    checkContainer(container, field, podContext, errors);
    checkRestartPolicy(container, field, errors);
    checkUnique(container, field, names, errors);
    checkHostPortConflicts([container], `${path}.initContainers`, errors);
    if (isSidecar(container)) {
      if (isMap(container['lifecycle']))
        checkLifecycle(container['lifecycle'], `${field}.lifecycle`, podContext, errors);
      checkProbes(container, field, errors);
      return;
    }
    for (const name of ['lifecycle', 'livenessProbe', 'readinessProbe', 'startupProbe']) {
      if (container[name] !== undefined)
        errors.forbidden(
          `${field}.${name}`,
          'may not be set for init containers without restartPolicy=Always',
        );
    }
    eachAt(container['resizePolicy'], `${field}.resizePolicy`, ({ restartPolicy }, at) => {
      if (restartPolicy !== 'RestartContainer') return;
      const detail = "must not be set to 'RestartContainer' for non-sidecar initContainers";
      errors.ratcheted(() => errors.invalid(`${at}.restartPolicy`, detail, restartPolicy));
    });
  });
}

/** Fields that an ephemeral container may not have, because it is meant only for debugging. */
const notEphemeral = [
  'ports',
  'resizePolicy',
  'restartPolicy',
  'restartPolicyRules',
  'livenessProbe',
  'readinessProbe',
  'startupProbe',
  'lifecycle',
];

export function checkEphemeralContainers(
  spec: JsonMap,
  path: string,
  podContext: PodContext,
  errors: FieldErrors,
): void {
  if (spec['ephemeralContainers'] === undefined) return;
  const others = new Set(
    [...listOf(spec['containers']), ...listOf(spec['initContainers'])].map((one) =>
      textOf(mapOf(one)['name']),
    ),
  );
  const names = new Set(others);
  const why = 'cannot be set for an Ephemeral Container';
  eachAt(spec['ephemeralContainers'], `${path}.ephemeralContainers`, (container, field) => {
    checkContainer(container, field, podContext, errors);
    checkImageSpace(container, field, errors);
    checkUnique(container, field, names, errors);
    const target = textOf(container['targetContainerName']);
    if (target !== '' && !others.has(target)) errors.notFound(`${field}.targetContainerName`, target);
    for (const name of notEphemeral)
      if (container[name] !== undefined) errors.forbidden(`${field}.${name}`, why);
    if (Object.keys(mapOf(container['resources'])).length > 0) errors.forbidden(`${field}.resources`, why);
    eachAt(container['volumeMounts'], `${field}.volumeMounts`, (mount, at) => {
      for (const name of ['subPath', 'subPathExpr'])
        if (mount[name] !== undefined) errors.forbidden(`${at}.${name}`, why);
    });
  });
}

/** Rejects white space around an image name. This applies to pods, but not to templates. */
export function checkImageSpace(container: JsonMap, path: string, errors: FieldErrors): void {
  const image = textOf(container['image']);
  if (image.trim().length !== image.length)
    errors.invalid(`${path}.image`, 'must not have leading or trailing whitespace', image);
}

function checkUnique(container: JsonMap, path: string, names: Set<string>, errors: FieldErrors): void {
  const name = textOf(container['name']);
  if (names.has(name)) errors.duplicate(`${path}.name`, name);
  else if (name !== '') names.add(name);
}

const messagePolicies = ['File', 'FallbackToLogsOnError'];
const pullPolicies = ['Always', 'IfNotPresent', 'Never'];

/** Validates the fields that all kinds of containers have. */
function checkContainer(container: JsonMap, path: string, podContext: PodContext, errors: FieldErrors): void {
  const name = textOf(container['name']);
  if (name === '') errors.required(`${path}.name`);
  else errors.problems(`${path}.name`, name, dnsLabelProblems(name));
  if (container['image'] === undefined) errors.required(`${path}.image`);
  errors.oneOf(`${path}.terminationMessagePolicy`, container['terminationMessagePolicy'], messagePolicies);
  checkPorts(container['ports'], `${path}.ports`, errors);
  checkEnvironment(container, path, errors);
  checkMounts(container, path, podContext.volumes, errors);
  errors.oneOf(`${path}.imagePullPolicy`, container['imagePullPolicy'], pullPolicies);
  checkResources(mapOf(container['resources']), `${path}.resources`, podContext.claims, errors);
  checkResizePolicy(container['resizePolicy'], `${path}.resizePolicy`, podContext, errors);
  if (isMap(container['securityContext']))
    checkSecurityContext(
      container['securityContext'],
      `${path}.securityContext`,
      podContext.hostUsers,
      errors,
    );
}

function checkResizePolicy(
  policies: unknown,
  path: string,
  podContext: PodContext,
  errors: FieldErrors,
): void {
  if (policies === undefined) return;
  const seen = new Set<unknown>();
  eachAt(policies, path, ({ resourceName, restartPolicy }, field) => {
    if (seen.has(resourceName)) errors.duplicate(field, resourceName);
    seen.add(resourceName);
    errors.oneOf(path, resourceName, ['cpu', 'memory']);
    errors.oneOf(path, restartPolicy, ['NotRequired', 'RestartContainer']);
    if (podContext.restartPolicy === 'Never' && restartPolicy !== 'NotRequired')
      errors.invalid(
        path,
        "must be 'NotRequired' when pod `restartPolicy` is 'Never'",
        textOf(restartPolicy),
      );
  });
}

/** Validates the restart policy and rules with which a container overrides those of its pod. */
function checkRestartPolicy(container: JsonMap, path: string, errors: FieldErrors): void {
  const { restartPolicy, restartPolicyRules } = container;
  const rules = listOf(restartPolicyRules);
  if (restartPolicy === undefined) {
    if (rules.length === 0) return;
    errors.required(`${path}.restartPolicy`, 'must specify restartPolicy when restart rules are used');
  } else {
    errors.optionalOneOf(`${path}.restartPolicy`, restartPolicy, ['Always', 'Never', 'OnFailure']);
  }
  if (rules.length > restartRulesMax)
    errors.tooMany(`${path}.restartPolicyRules`, rules.length, restartRulesMax);
  eachAt(rules, `${path}.restartPolicyRules`, ({ action, exitCodes }, field) => {
    errors.optionalOneOf(`${field}.action`, textOf(action), ['Restart', 'RestartAllContainers']);
    if (!isMap(exitCodes)) return errors.required(`${field}.exitCodes`, 'must be specified');
    const { operator, values } = exitCodes;
    errors.optionalOneOf(`${field}.exitCodes.operator`, textOf(operator), ['In', 'NotIn']);
    const count = listOf(values).length;
    if (count > exitCodesMax) errors.tooMany(`${field}.exitCodes.values`, count, exitCodesMax);
  });
}
