import { dnsLabelProblems, dnsSubdomainProblems } from '../../api/validation/names.ts';

const nodePrefix = 'system:node:';
const serviceAccountPrefix = 'system:serviceaccount:';

export interface ServiceAccountName {
  readonly namespace: string;
  readonly name: string;
}

/** The node that a user is; undefined = he is none. */
export function nodeOf(username: string): string | undefined {
  if (!username.startsWith(nodePrefix)) return undefined;
  const name = username.slice(nodePrefix.length);
  return dnsSubdomainProblems(name).length === 0 ? name : undefined;
}

/** The service account that a user is; undefined = he is none. */
export function serviceAccountOf(username: string): ServiceAccountName | undefined {
  if (!username.startsWith(serviceAccountPrefix)) return undefined;
  const [namespace = '', name = '', ...more] = username.slice(serviceAccountPrefix.length).split(':');
  const isValid = dnsLabelProblems(namespace).length + dnsSubdomainProblems(name).length + more.length === 0;
  return isValid ? { namespace, name } : undefined;
}

export function serviceAccountUser({ namespace, name }: ServiceAccountName): string {
  return `${serviceAccountPrefix}${namespace}:${name}`;
}

/** What every service account of a namespace belongs to. */
export function serviceAccountGroups(namespace: string): readonly string[] {
  return ['system:serviceaccounts', `system:serviceaccounts:${namespace}`];
}
