import type { Ciphers } from '../../platform/credentials.ts';
import type { Random } from '../../platform/random.ts';
import type { EncryptionRules, ResourceEncryption } from './encrypting-client.ts';
import { ValueTransformer, type Provider } from './transformer.ts';

/**
 * The providers of each resource, in order. A key is `RESOURCE.GROUP`, where the core group is empty and `*`
 * is a wildcard: `secrets.`, `*.apps` or `*.*`.
 */
export type EncryptionConfiguration = ReadonlyMap<string, readonly [Provider, ...Provider[]]>;

/**
 * Returns the rules of a configuration. As in kube-apiserver, a resource's own entry comes before its
 * group's wildcard, and that before `*.*`. Other resources are stored unencrypted.
 */
export function configuredRules(
  configuration: EncryptionConfiguration,
  ciphers: Ciphers,
  random: Random,
): EncryptionRules {
  const byPattern = new Map<string, ResourceEncryption>();
  for (const [pattern, providers] of configuration)
    byPattern.set(pattern, { transformer: new ValueTransformer(providers, ciphers, random) });
  // Unlisted resources are examined too, so that an encrypted value gives an error that names its key.
  const unencrypted = { transformer: new ValueTransformer(['identity'], ciphers, random) };
  return (resources) => {
    if (resources.length === 0) return undefined;
    if (byPattern.size === 0) return unencrypted;
    const pattern = [
      ...resources.map(({ group, resource }) => `${resource}.${group}`),
      ...resources.map(({ group }) => `*.${group}`),
    ].find((one) => byPattern.has(one));
    return byPattern.get(pattern ?? '*.*') ?? unencrypted;
  };
}
