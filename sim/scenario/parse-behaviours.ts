import { readDocument } from '../../src/api/yaml/document.ts';
import { lineOf, type YamlPath } from '../../src/api/yaml/node.ts';
import { mapOf } from '../../src/api/formats/json.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { behavioursFileSchema } from '../cluster/containers/behaviour-schema.ts';
import { validateBehaviours } from '../cluster/containers/validate-behaviours.ts';
import { objectSchema } from '../cluster/input/schema.ts';
import { scopeOf } from '../cluster/input/scenario-scope.ts';
import { compileSchema, schemaErrors } from './schema-errors.ts';
import type { Behaviour } from '../cluster/containers/behaviour.ts';
import type { ObjectCatalog } from '../manifests/object-catalog.ts';
import { formatPath } from '../manifests/fields.ts';

/**
 * Parses a list of behaviours, which may be under the key `behaviours` as in a scenario. Each error has the file
 * and line.
 */
export function parseBehaviours(
  text: string,
  file: string,
  catalog: ObjectCatalog,
): Result<readonly Behaviour[], readonly string[]> {
  const document = readDocument(text, 'core');
  if (!document.ok) return err([`${file}:${document.error.line}: ${document.error.message}`]);
  const { root, value: written } = document.value;
  const hasKey = 'behaviours' in mapOf(written);
  const value = hasKey ? written : { behaviours: written };
  const errors: string[] = [];
  const errorAt = (path: YamlPath, message: string, key?: string): void =>
    void errors.push(`${file}:${lineOf(root, hasKey ? path : path.slice(1), key)}: ${message}`);
  const validate = compileSchema<{ readonly behaviours: readonly Behaviour[] }>(
    objectSchema({ behaviours: behavioursFileSchema }),
  );
  if (!validate(value)) {
    for (const { path, key, message } of schemaErrors(validate.errors ?? [])) errorAt(path, message, key);
    return err(errors);
  }
  // Behaviours do not refer to hosts.
  const scope = scopeOf({ servers: 1, agents: 0, nodes: [], serverZones: [] }, catalog);
  validateBehaviours(value.behaviours, scope, (path, message) =>
    errorAt(path, `${formatPath(path)}${message}`),
  );
  return errors.length > 0 ? err(errors) : ok(value.behaviours);
}
