import { Ajv } from 'ajv';
import { LineCounter, parseDocument } from 'yaml';

import { mapOf } from '../../src/api/formats/json.ts';
import { lineOf, toPlain, yamlErrorMessage, type YamlPath } from '../../src/api/manifests/yaml-positions.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { objectSchema } from '../actions/action.ts';
import { behavioursSchema } from '../cluster/containers/behaviour-schema.ts';
import { validateBehaviours } from '../cluster/containers/validate-behaviours.ts';
import { scopeOf } from '../scenario/scenario-scope.ts';
import { formatPath, schemaErrors } from '../scenario/schema-errors.ts';
import type { Behaviour } from '../cluster/containers/behaviour.ts';
import type { ObjectCatalog } from '../manifests/object-catalog.ts';

/**
 * Parses a list of behaviours, which may be under the key `behaviours` as in a scenario. Each error has the file
 * and line.
 */
export function parseBehaviours(
  text: string,
  file: string,
  catalog: ObjectCatalog,
): Result<readonly Behaviour[], readonly string[]> {
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, logLevel: 'error' });
  const [syntax] = document.errors;
  if (syntax !== undefined)
    return err([`${file}:${lines.linePos(syntax.pos[0]).line}: ${yamlErrorMessage(syntax)}`]);
  const plain = toPlain(document);
  if (!plain.ok) return err([`${file}:${lines.linePos(plain.error.offset).line}: ${plain.error.message}`]);
  const hasKey = 'behaviours' in mapOf(plain.value);
  const value = hasKey ? plain.value : { behaviours: plain.value };
  const errors: string[] = [];
  const errorAt = (path: YamlPath, message: string, key?: string): void =>
    void errors.push(`${file}:${lineOf(document, lines, hasKey ? path : path.slice(1), key)}: ${message}`);
  const ajv = new Ajv({ allErrors: true, verbose: true, allowUnionTypes: true });
  const validate = ajv.compile<{ readonly behaviours: readonly Behaviour[] }>(
    objectSchema({ behaviours: behavioursSchema }),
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
