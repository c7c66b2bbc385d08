import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

/** ServiceAccounts are identities for pods and controllers. */
export const serviceAccounts: Resource = define('v1', 'serviceaccounts', {
  subresources: ['token'],
  cells: (object, nowMillis) => [nameOf(object), ageOf(object, nowMillis)],
  nameProblems: dnsSubdomainProblems,
  prepareForCreate: withSecretsByName,
  prepareForUpdate: withSecretsByName,
  warnings: (object, old) =>
    isRestricted(object) && (old === undefined || !isRestricted(old))
      ? [
          `metadata.annotations[${restriction}]: deprecated in v1.32+; prefer separate namespaces to isolate access to mounted secrets`,
        ]
      : [],
});

/** Reduces secret references to their names, because they can refer only to Secrets in the same namespace. */
function withSecretsByName(account: JsonMap): JsonMap {
  if (account['secrets'] === undefined) return account;
  return {
    ...account,
    secrets: listOf(account['secrets']).map((secret) => ({ name: textOf(mapOf(secret)['name']) })),
  };
}

const restriction = 'kubernetes.io/enforce-mountable-secrets';

function isRestricted(object: JsonMap): boolean {
  return mapOf(mapOf(object['metadata'])['annotations'])[restriction] !== undefined;
}
