import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { eachAt } from './each.ts';

/** Validates Windows options and `spec.os`. */

const credentialMaxKiB = 64;
const domainMaxLength = 256;
const userMaxLength = 104;

// eslint-disable-next-line no-control-regex
const control = /[\x00-\x1f\x7f]/;
const netBiosName = /^[^\\/:*?"<>|.][^\\/:*?"<>|]{0,14}$/;
const domainName =
  /^[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?(?:\.[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?)*$/;

export function checkWindowsOptions(options: unknown, path: string, errors: FieldErrors): void {
  if (!isMap(options)) return;
  const { gmsaCredentialSpecName: name, gmsaCredentialSpec: credential, runAsUserName: user } = options;
  if (typeof name === 'string')
    errors.problems(`${path}.gmsaCredentialSpecName`, name, dnsSubdomainProblems(name));
  if (typeof credential === 'string') {
    const field = `${path}.gmsaCredentialSpec`;
    if (credential === '') errors.invalid(field, 'gmsaCredentialSpec cannot be an empty string', credential);
    else if (credential.length > credentialMaxKiB * 1024)
      errors.invalid(field, `gmsaCredentialSpec size must be under ${credentialMaxKiB} KiB`, credential);
  }
  if (typeof user !== 'string') return;
  for (const problem of userNameProblems(user))
    errors.invalid(`${path}.runAsUserName`, `runAsUserName${problem}`, user);
}

/** Validates `DOMAIN\user` or `user`. */
function userNameProblems(name: string): string[] {
  if (name === '') return [' cannot be an empty string'];
  if (control.test(name)) return [' cannot contain control characters'];
  const parts = name.split('\\');
  if (parts.length > 2) return [' cannot contain more than one backslash'];
  const user = parts.at(-1) ?? '';
  const domain = parts.length === 2 ? parts[0] : undefined;
  const problems: string[] = [];
  if (domain !== undefined && domain.length >= domainMaxLength)
    problems.push(`'s Domain length must be under ${domainMaxLength} characters`);
  if (domain !== undefined && !netBiosName.test(domain) && !domainName.test(domain))
    problems.push("'s Domain doesn't match the NetBios nor the DNS format");
  if (user === '') problems.push("'s User cannot be empty");
  else if (user.length > userMaxLength)
    problems.push(`'s User length must not be longer than ${userMaxLength} characters`);
  if (/^[. ]+$/.test(user)) problems.push("'s User cannot contain only periods or spaces");
  if (/["/\\:;|=,+*?<>@[\]]/.test(user))
    problems.push('\'s User cannot contain the following characters: "/\\:;|=,+*?<>@[]');
  return problems;
}

const containerLists = ['initContainers', 'containers', 'ephemeralContainers'];

/** Checks that either all containers or none are HostProcess containers. */
export function checkHostProcess(spec: JsonMap, path: string, errors: FieldErrors): void {
  const pods = hostProcessOf(spec);
  let count = 0;
  let onHost = 0;
  for (const list of containerLists) {
    const containers = spec[list];
    if (containers === undefined) continue;
    eachAt(containers, `${path}.${list}`, (container, field) => {
      const own = hostProcessOf(container);
      count++;
      if (own ?? pods ?? false) onHost++;
      if (own === undefined || pods === undefined || own === pods) return;
      const detail = `pod hostProcess value must be identical if both are specified, was ${pods}`;
      errors.invalid(`${field}.securityContext.windowsOptions.hostProcess`, detail, own);
    });
  }
  if (onHost === 0) return;
  if (onHost !== count) {
    const detail =
      'If pod contains any hostProcess containers then all containers must be HostProcess containers';
    errors.invalid(path, detail, '');
  }
  if (spec['hostNetwork'] !== true) {
    const detail = 'hostNetwork must be true if pod contains any hostProcess containers';
    errors.invalid(`${path}.hostNetwork`, detail, false);
  }
}

function hostProcessOf(owner: JsonMap): boolean | undefined {
  const context = owner['securityContext'];
  const options = isMap(context) ? context['windowsOptions'] : undefined;
  const value = isMap(options) ? options['hostProcess'] : undefined;
  return typeof value === 'boolean' ? value : undefined;
}

/**
 * The fields that Windows does not support in the pod spec, the pod security context and a container security
 * context.
 */
const notOnWindows = {
  spec: ['hostUsers', 'hostPID', 'hostIPC', 'shareProcessNamespace'],
  pod: [
    'appArmorProfile',
    'seLinuxOptions',
    'seccompProfile',
    'fsGroup',
    'fsGroupChangePolicy',
    'sysctls',
    'runAsUser',
    'runAsGroup',
    'supplementalGroups',
    'supplementalGroupsPolicy',
    'seLinuxChangePolicy',
  ],
  container: [
    'appArmorProfile',
    'seLinuxOptions',
    'seccompProfile',
    'capabilities',
    'readOnlyRootFilesystem',
    'privileged',
    'allowPrivilegeEscalation',
    'procMount',
    'runAsUser',
    'runAsGroup',
  ],
};

export function checkOperatingSystem(spec: JsonMap, path: string, errors: FieldErrors): void {
  if (!isMap(spec['os'])) return;
  const { name } = spec['os'];
  if (name === '') return errors.required(`${path}.os.name`);
  if (name !== 'linux' && name !== 'windows')
    return errors.notSupported(`${path}.os`, name, ['linux', 'windows']);
  const isWindows = name === 'windows';
  const why = isWindows ? 'cannot be set for a windows pod' : 'windows options cannot be set for a linux pod';
  const forbid = (owner: JsonMap, fields: readonly string[], at: string): void => {
    for (const field of fields) if (owner[field] !== undefined) errors.forbidden(`${at}.${field}`, why);
  };
  if (isWindows) forbid(spec, notOnWindows.spec, path);
  forbid(
    mapOf(spec['securityContext']),
    isWindows ? notOnWindows.pod : ['windowsOptions'],
    `${path}.securityContext`,
  );
  for (const list of containerLists) {
    eachAt(listOf(spec[list]), `${path}.${list}`, (container, field) => {
      const fields = isWindows ? notOnWindows.container : ['windowsOptions'];
      forbid(mapOf(container['securityContext']), fields, `${field}.securityContext`);
    });
  }
}
