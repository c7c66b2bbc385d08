import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { configKeyProblems, dnsLabelProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { eachAt } from './each.ts';
import { checkFieldRef, checkResourceRef, environmentFields } from './field-refs.ts';
import { checkPathInside } from './paths.ts';
import type { PodContext } from './pod-context.ts';

/** Validates environment variables and their sources. */

const variableName = /^[ -<>-~]+$/;

function variableNameProblems(name: string): string[] {
  if (variableName.test(name)) return [];
  return ["a valid environment variable name must consist only of printable ASCII characters other than '='"];
}

/** Validates `env` and `envFrom` of the container at `path`. */
export function checkEnvironment(container: JsonMap, path: string, errors: FieldErrors): void {
  eachAt(container['env'], `${path}.env`, (variable, field) => {
    const name = textOf(variable['name']);
    if (name === '') errors.required(`${field}.name`);
    else errors.problems(`${field}.name`, name, variableNameProblems(name));
    if (isMap(variable['valueFrom'])) {
      checkSource(variable['valueFrom'], variable['value'], `${field}.valueFrom`, errors);
    }
  });
  eachAt(container['envFrom'], `${path}.envFrom`, (source, field) => {
    const prefix = textOf(source['prefix']);
    if (prefix !== '') errors.problems(`${field}.prefix`, prefix, variableNameProblems(prefix));
    let count = 0;
    for (const kind of ['configMapRef', 'secretRef']) {
      const reference = source[kind];
      if (!isMap(reference)) continue;
      count++;
      const name = textOf(reference['name']);
      if (name === '') errors.required(`${field}.${kind}.name`);
      else errors.problems(`${field}.${kind}.name`, name, dnsSubdomainProblems(name));
    }
    if (count === 0)
      errors.invalid(`${path}.envFrom`, 'must specify one of: `configMapRef` or `secretRef`', '');
    else if (count > 1)
      errors.invalid(`${path}.envFrom`, 'may not have more than one field specified at a time', '');
  });
}

function checkSource(source: JsonMap, value: unknown, path: string, errors: FieldErrors): void {
  const { fieldRef, resourceFieldRef, configMapKeyRef, secretKeyRef, fileKeyRef } = source;
  let count = 0;
  if (isMap(fieldRef)) {
    count++;
    checkFieldRef(fieldRef, environmentFields, `${path}.fieldRef`, errors);
  }
  if (isMap(resourceFieldRef)) {
    count++;
    checkResourceRef(resourceFieldRef, `${path}.resourceFieldRef`, false, errors);
  }
  for (const [name, reference] of [
    ['configMapKeyRef', configMapKeyRef],
    ['secretKeyRef', secretKeyRef],
  ] as const) {
    if (!isMap(reference)) continue;
    count++;
    const owner = textOf(reference['name']);
    errors.problems(`${path}.${name}.name`, owner, dnsSubdomainProblems(owner));
    const key = textOf(reference['key']);
    if (key === '') errors.required(`${path}.${name}.key`);
    else errors.problems(`${path}.${name}.key`, key, configKeyProblems(key));
  }
  if (isMap(fileKeyRef)) {
    count++;
    checkFileKey(fileKeyRef, `${path}.fileKeyRef`, errors);
  }
  if (count === 0) {
    errors.invalid(
      path,
      'must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`, `secretKeyRef` or `fileKeyRef`',
      '',
    );
  } else if (value !== undefined) {
    errors.invalid(path, 'may not be specified when `value` is not empty', '');
  } else if (count > 1) {
    errors.invalid(path, 'may not have more than one field specified at a time', '');
  }
}

function checkFileKey(reference: JsonMap, path: string, errors: FieldErrors): void {
  const [volume, file, key] = ['volumeName', 'path', 'key'].map((name) => textOf(reference[name]));
  if (volume === '') errors.required(`${path}.volumeName`);
  else errors.problems(`${path}.volumeName`, volume, dnsLabelProblems(volume!));
  if (file === '') errors.required(`${path}.path`);
  else checkPathInside(file!, `${path}.path`, errors);
  if (key === '') errors.required(`${path}.key`);
  else errors.problems(`${path}.key`, key, variableNameProblems(key!));
}

/** Checks that each `fileKeyRef` refers to an emptyDir volume of the pod. */
export function checkEnvironmentFiles(
  spec: JsonMap,
  path: string,
  podContext: PodContext,
  errors: FieldErrors,
): void {
  for (const list of ['containers', 'initContainers', 'ephemeralContainers']) {
    eachAt(spec[list], `${path}.${list}`, (container, at) => {
      eachAt(container['env'], `${at}.env`, ({ valueFrom }, field) => {
        const reference = isMap(valueFrom) ? valueFrom['fileKeyRef'] : undefined;
        if (!isMap(reference)) return;
        const name = textOf(reference['volumeName']);
        const volume = podContext.volumes.get(name);
        const where = `${field}.valueFrom.fileKeyRef.volumeName`;
        if (volume === undefined) errors.notFound(where, name);
        else if (volume['emptyDir'] === undefined)
          errors.invalid(where, 'referenced volume must be of type emptyDir', name);
      });
    });
  }
}
