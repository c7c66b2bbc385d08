/** Separate from config-file.ts, so that commands that validate no file start without loading Ajv. */

import { Ajv, type JSONSchemaType } from 'ajv';

import { isMap, type JsonMap } from '../../api/formats/json.ts';
import { UserError } from '../../base/user-error.ts';
import { readTextIfExists } from './config-file.ts';

/**
 * The compiler has already checked the schemas. Validating them at run time would add 50 ms to every start.
 * A validator runs only a few times, so optimizing its code costs more than it saves.
 */
const ajv = new Ajv({ meta: false, validateSchema: false, code: { optimize: false } });

/**
 * Reads, migrates and validates a JSON file that drydock wrote. Returns undefined if it does not exist.
 *
 * @throws UserError naming the file, the problem and `remedy`
 */
export function readConfig<T>(
  path: string,
  schema: JSONSchemaType<T>,
  remedy: string,
  migrate = (stored: JsonMap): JsonMap => stored,
): T | undefined {
  const text = readTextIfExists(path);
  if (text === undefined) return undefined;
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    const [reason] = String((error as Error).message).split('\n');
    throw new UserError(`${path} is corrupt (${reason}): ${remedy}`, { cause: error });
  }
  if (isMap(value)) value = migrate(value);
  const validate = ajv.compile(schema);
  if (validate(value)) return value;
  const [problem] = validate.errors ?? [];
  const location =
    problem?.instancePath === ''
      ? 'the top-level value'
      : problem?.instancePath.slice(1).replaceAll('/', '.');
  throw new UserError(`${path} is corrupt (${location} ${problem?.message}): ${remedy}`);
}
