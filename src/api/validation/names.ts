import { memoized } from '../../base/memo.ts';

/**
 * Name validation (RFC 1123 and RFC 1035) with the messages of Kubernetes. Each function returns an empty
 * list for a valid name.
 */

const label1123 = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/;
const subdomain1123 = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;
const label1035 = /^[a-z]([-a-z0-9]*[a-z0-9])?$/;
const qualifiedName = /^([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]$/;
const labelValue = /^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$/;

const labelMaxLength = 63;
const subdomainMaxLength = 253;

function tooLong(max: number): string {
  return `must be no more than ${max} characters`;
}

/** Validates an RFC 1123 label such as `web-1`. */
export function dnsLabelProblems(name: string): string[] {
  const problems: string[] = [];
  if (name.length > labelMaxLength) problems.push(tooLong(labelMaxLength));
  if (!label1123.test(name)) {
    problems.push(
      name.length === 0 || subdomain1123.test(name) === false || !name.includes('.')
        ? "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start and end with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?')"
        : 'must not contain dots',
    );
  }
  return problems;
}

/** Validates an RFC 1123 subdomain such as `web-1.example.com`. */
export function dnsSubdomainProblems(name: string): string[] {
  const problems: string[] = [];
  if (name.length > subdomainMaxLength) problems.push(tooLong(subdomainMaxLength));
  if (!subdomain1123.test(name)) {
    problems.push(
      "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character (e.g. 'example.com', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')",
    );
  }
  return problems;
}

const searchDomain = /^_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?(\._?[a-z0-9]([-_a-z0-9]*[a-z0-9])?)*$/;

/** Validates a DNS search domain, which is a subdomain that may contain underscores. */
export function searchDomainProblems(name: string): string[] {
  const problems: string[] = [];
  if (name.length > subdomainMaxLength) problems.push(tooLong(subdomainMaxLength));
  if (!searchDomain.test(name)) {
    problems.push(
      "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '_', '-' or '.', and must start and end with an alphanumeric character (e.g. 'example.com', regex used for validation is '_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?(\\._?[a-z0-9]([-_a-z0-9]*[a-z0-9])?)*')",
    );
  }
  return problems;
}

/** Validates an RFC 1035 label, which must start with a letter. Used for Service names. */
export function dns1035LabelProblems(name: string): string[] {
  const problems: string[] = [];
  if (name.length > labelMaxLength) problems.push(tooLong(labelMaxLength));
  if (!label1035.test(name)) {
    problems.push(
      "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or 'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')",
    );
  }
  return problems;
}

/**
 * Validates a qualified name (`example.com/name` or `name`), as used for label keys, annotation keys and
 * resource names.
 */
export const qualifiedNameProblems = memoized({ lengthMax: 256 }, (key): readonly string[] => {
  const shapeProblem =
    "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')";
  const parts = key.split('/');
  if (parts.length > 2) {
    return [
      `a qualified name ${shapeProblem} with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')`,
    ];
  }
  const problems: string[] = [];
  const name = parts.at(-1) ?? '';
  if (parts.length === 2) {
    const prefix = parts[0] ?? '';
    if (prefix === '') problems.push('prefix part must be non-empty');
    else problems.push(...dnsSubdomainProblems(prefix).map((problem) => `prefix part ${problem}`));
  }
  if (name === '') problems.push('name part must be non-empty');
  else if (name.length > labelMaxLength) problems.push(`name part ${tooLong(labelMaxLength)}`);
  if (!qualifiedName.test(name)) problems.push(`name part ${shapeProblem}`);
  return problems;
});

export function labelValueProblems(value: string): string[] {
  const problems: string[] = [];
  if (value.length > labelMaxLength) problems.push(tooLong(labelMaxLength));
  if (!labelValue.test(value)) {
    problems.push(
      "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used for validation is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')",
    );
  }
  return problems;
}

/**
 * Validates a name that only has to be usable as a URL path segment, such as that of a role or role binding.
 */
export function pathSegmentProblems(name: string): string[] {
  if (name === '.' || name === '..') return [`may not be '${name}'`];
  return ['/', '%'].filter((part) => name.includes(part)).map((part) => `may not contain '${part}'`);
}

/**
 * The characters of generated name suffixes. It has no vowels or look-alike digits, so that suffixes cannot
 * spell words.
 */
export const suffixAlphabet = 'bcdfghjklmnpqrstvwxz2456789';
const suffixLength = 5;
const baseMaxLength = labelMaxLength - suffixLength;

/** Returns `base` with a random 5-character suffix. `randomBelow(n)` must return an integer in [0, n). */
export function generateName(base: string, randomBelow: (below: number) => number): string {
  let suffix = '';
  for (let i = 0; i < suffixLength; i++) suffix += suffixAlphabet[randomBelow(suffixAlphabet.length)]!;
  return base.slice(0, baseMaxLength) + suffix;
}

const portNameMaxLength = 15;

/** Validates a port name, which is an IANA service name (RFC 6335). */
export function portNameProblems(name: string): string[] {
  const problems: string[] = [];
  if (name.length > portNameMaxLength) problems.push(`must be no more than ${portNameMaxLength} characters`);
  if (!/^[-a-z0-9]+$/.test(name))
    problems.push('must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)');
  if (!/[a-z]/.test(name)) problems.push('must contain at least one letter (a-z)');
  if (name.includes('--')) problems.push('must not contain consecutive hyphens');
  if (name.startsWith('-') || name.endsWith('-')) problems.push('must not begin or end with a hyphen');
  return problems;
}

/** Validates a ConfigMap or Secret key, which must be usable as a file name. */
export function configKeyProblems(key: string): string[] {
  const problems: string[] = [];
  if (key.length > subdomainMaxLength) problems.push(tooLong(subdomainMaxLength));
  if (!/^[-._a-zA-Z0-9]+$/.test(key)) {
    problems.push(
      "a valid config key must consist of alphanumeric characters, '-', '_' or '.' (e.g. 'key.name',  or 'KEY_NAME',  or 'key-name', regex used for validation is '[-._a-zA-Z0-9]+')",
    );
  }
  if (key === '.' || key === '..') problems.push(`must not be '${key}'`);
  else if (key.startsWith('..')) problems.push("must not start with '..'");
  return problems;
}

/** Validates a wildcard domain such as `*.example.com`. */
export function wildcardDomainProblems(name: string): string[] {
  const problems: string[] = [];
  if (name.length > subdomainMaxLength) problems.push(tooLong(subdomainMaxLength));
  if (!name.startsWith('*.') || !subdomain1123.test(name.slice(2))) {
    problems.push(
      "a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain, which must consist of lower case alphanumeric characters, '-' or '.' and end with an alphanumeric character (e.g. '*.example.com', regex used for validation is '\\*\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')",
    );
  }
  return problems;
}
