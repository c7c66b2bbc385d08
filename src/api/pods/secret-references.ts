import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

export interface SecretReference {
  readonly secretName: string;
  /**
   * The location as error messages describe it: `container c with envVar E referencing secret.secretName`.
   */
  readonly where: string;
  /** True for an image pull secret, which the pod itself cannot read. */
  readonly isForPulling: boolean;
}

const containerLists = [
  ['initContainers', 'init container'],
  ['containers', 'container'],
  ['ephemeralContainers', 'ephemeral container'],
] as const;

/**
 * Returns the Secrets that a pod spec references in volumes, container environments and `imagePullSecrets`.
 */
export function secretReferences(spec: JsonMap): readonly SecretReference[] {
  const found: SecretReference[] = [];
  const addReference = (name: unknown, where: string, isForPulling = false): void => {
    if (typeof name === 'string') found.push({ secretName: name, where, isForPulling });
  };
  for (const volume of listOf(spec['volumes']).map(mapOf)) {
    addReference(mapOf(volume['secret'])['secretName'], 'volume with secret.secretName');
    for (const source of listOf(mapOf(volume['projected'])['sources']))
      addReference(mapOf(mapOf(source)['secret'])['name'], 'volume with secret.secretName');
  }
  for (const [list, what] of containerLists) {
    for (const container of listOf(spec[list]).map(mapOf)) {
      const subject = `${what} ${textOf(container['name'])}`;
      for (const variable of listOf(container['env']).map(mapOf)) {
        const { name } = mapOf(mapOf(variable['valueFrom'])['secretKeyRef']);
        addReference(
          name,
          `${subject} with envVar ${textOf(variable['name'])} referencing secret.secretName`,
        );
      }
      for (const source of listOf(container['envFrom']))
        addReference(
          mapOf(mapOf(source)['secretRef'])['name'],
          `${subject} with envFrom referencing secret.secretName`,
        );
    }
  }
  for (const [index, secret] of listOf(spec['imagePullSecrets']).entries())
    addReference(mapOf(secret)['name'], `imagePullSecrets[${index}].name`, true);
  return found;
}
