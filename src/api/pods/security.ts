import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { internalForm } from '../schema/internal-form.ts';
import { eachAt } from './each.ts';
import { checkRelativePath } from './paths.ts';
import { checkWindowsOptions } from './windows.ts';

/** Validates the security contexts of pods and containers. */

const idMax = 2 ** 31 - 1;

/** Validates a user or group ID. */
export function checkId(field: string, id: unknown, errors: FieldErrors): void {
  if (typeof id === 'number' && (id < 0 || id > idMax))
    errors.invalid(field, `must be between 0 and ${idMax}, inclusive`, id);
}

/**
 * Validates the security context at `path`, and its consistency with the host namespace settings of the spec.
 */
export function checkPodSecurityContext(spec: JsonMap, path: string, errors: FieldErrors): void {
  const context = spec['securityContext'];
  if (!isMap(context)) return;
  for (const field of ['fsGroup', 'runAsUser', 'runAsGroup'])
    checkId(`${path}.${field}`, context[field], errors);
  for (const [index, id] of listOf(context['supplementalGroups']).entries())
    checkId(`${path}.supplementalGroups[${index}]`, id, errors);
  if (spec['shareProcessNamespace'] === true && spec['hostPID'] === true) {
    const detail = 'ShareProcessNamespace and HostPID cannot both be enabled';
    errors.invalid(`${path}.shareProcessNamespace`, detail, true);
  }
  checkSysctls(spec, context['sysctls'], `${path}.sysctls`, errors);
  const choices = {
    fsGroupChangePolicy: ['Always', 'OnRootMismatch'],
    supplementalGroupsPolicy: ['Merge', 'Strict'],
    // `MountOption` needs the feature gate SELinuxMount, which is off in 1.36.
    seLinuxChangePolicy: ['Recursive'],
  };
  choose('fsGroupChangePolicy');
  checkSeccomp(context['seccompProfile'], `${path}.seccompProfile`, errors);
  checkWindowsOptions(context['windowsOptions'], `${path}.windowsOptions`, errors);
  checkAppArmor(context['appArmorProfile'], `${path}.appArmorProfile`, errors);
  choose('supplementalGroupsPolicy');
  errors.ratcheted(() => choose('seLinuxChangePolicy'));

  function choose(field: keyof typeof choices): void {
    const value = mapOf(context)[field];
    if (value !== undefined && !choices[field].includes(textOf(value)))
      errors.notSupported(`${path}.${field}`, value, choices[field]);
  }
}

const sysctlMaxLength = 253;
const sysctlPattern = '^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$';
const sysctlName = new RegExp(sysctlPattern);
const ipcSysctl = /^(?:kernel[./](?:sem$|shm|msg)|fs[./]mqueue[./])/;

function checkSysctls(spec: JsonMap, sysctls: unknown, path: string, errors: FieldErrors): void {
  if (sysctls === undefined) return;
  const names = new Set<string>();
  eachAt(sysctls, path, (sysctl, at) => {
    const name = textOf(sysctl['name']);
    const field = `${at}.name`;
    if (name === '') {
      errors.required(field);
    } else if (name.length > sysctlMaxLength || !sysctlName.test(name)) {
      const detail = `must have at most ${sysctlMaxLength} characters and match regex ${sysctlPattern}`;
      errors.invalid(field, detail, name);
    } else if (names.has(name)) {
      errors.duplicate(field, name);
    }
    if (spec['hostNetwork'] === true && /^net[./]/.test(name))
      errors.invalid(field, "may not be specified when 'hostNetwork' is true", name);
    else if (spec['hostIPC'] === true && ipcSysctl.test(name))
      errors.invalid(field, "may not be specified when 'hostIPC' is true", name);
    names.add(name);
  });
}

/**
 * Validates the security context of a container. `hostUsers` is true if the pod has no user namespace of its
 * own.
 */
export function checkSecurityContext(
  context: JsonMap,
  path: string,
  hostUsers: boolean,
  errors: FieldErrors,
): void {
  checkId(`${path}.runAsUser`, context['runAsUser'], errors);
  checkId(`${path}.runAsGroup`, context['runAsGroup'], errors);
  const { procMount } = context;
  if (procMount !== undefined) {
    errors.optionalOneOf(`${path}.procMount`, procMount, ['Default', 'Unmasked']);
    if (hostUsers && procMount === 'Unmasked')
      errors.invalid(`${path}.procMount`, '`hostUsers` must be false to use `Unmasked`', procMount);
  }
  checkSeccomp(context['seccompProfile'], `${path}.seccompProfile`, errors);
  if (context['allowPrivilegeEscalation'] === false) {
    const reject = (what: string): void =>
      errors.invalid(
        path,
        `cannot set \`allowPrivilegeEscalation\` to false and ${what}`,
        internalForm(context, 'v1.SecurityContext'),
      );
    if (context['privileged'] === true) reject('`privileged` to true');
    if (listOf(mapOf(context['capabilities'])['add']).includes('CAP_SYS_ADMIN'))
      reject('`capabilities.Add` CAP_SYS_ADMIN');
  }
  checkWindowsOptions(context['windowsOptions'], `${path}.windowsOptions`, errors);
  checkAppArmor(context['appArmorProfile'], `${path}.appArmorProfile`, errors);
}

const profileTypes = ['Localhost', 'RuntimeDefault', 'Unconfined'];

function checkSeccomp(profile: unknown, path: string, errors: FieldErrors): void {
  if (!isMap(profile)) return;
  const { type, localhostProfile } = profile;
  if (textOf(type) === '') errors.required(`${path}.type`, 'type is required when seccompProfile is set');
  else errors.oneOf(`${path}.type`, type, profileTypes);
  const field = `${path}.localhostProfile`;
  if (type === 'Localhost') {
    if (typeof localhostProfile === 'string') checkRelativePath(localhostProfile, field, errors);
    else errors.required(field, 'must be set when seccomp type is Localhost');
  } else if (localhostProfile !== undefined) {
    errors.invalid(
      field,
      'can only be set when seccomp type is Localhost',
      internalForm(profile, 'v1.SeccompProfile'),
    );
  }
}

const appArmorProfileMaxLength = 4095;

export function checkAppArmor(profile: unknown, path: string, errors: FieldErrors): void {
  if (!isMap(profile)) return;
  const { type, localhostProfile } = profile;
  const field = `${path}.localhostProfile`;
  if (type === 'Localhost') {
    const name = textOf(localhostProfile);
    if (name !== name.trim()) errors.invalid(field, 'must not be padded with whitespace', name);
    else if (name === '') errors.required(field, 'must be set when AppArmor type is Localhost');
    if (name.length > appArmorProfileMaxLength) errors.tooLong(field, appArmorProfileMaxLength);
  } else if (textOf(type) === '') {
    errors.required(`${path}.type`, 'type is required when appArmorProfile is set');
  } else if (!profileTypes.includes(textOf(type))) {
    errors.notSupported(`${path}.type`, type, profileTypes);
  } else if (localhostProfile !== undefined) {
    errors.invalid(field, 'can only be set when AppArmor type is Localhost', localhostProfile);
  }
}

/** A pod in its own user namespace may not share any other namespace with the host. */
export function checkHostUsers(spec: JsonMap, path: string, errors: FieldErrors): void {
  if (spec['hostUsers'] !== false) return;
  const why = 'when `hostUsers` is false';
  if (spec['hostNetwork'] === true) errors.forbidden(`${path}.hostNetwork`, why);
  // kube-apiserver capitalizes these two field names.
  if (spec['hostPID'] === true) errors.forbidden(`${path}.HostPID`, why);
  if (spec['hostIPC'] === true) errors.forbidden(`${path}.HostIPC`, why);
}
