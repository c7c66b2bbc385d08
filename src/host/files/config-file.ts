import { readFileSync } from 'node:fs';

import { Ajv, type JSONSchemaType } from 'ajv';

import { diskError, systemCode } from '../../platform/os/system-errors.ts';
import { writeFileAtomically } from './atomic-file.ts';
import { UserError } from '../../base/user-error.ts';

/**
 * The compiler has already checked the schemas. Validating them at run time would add 50 ms to every start.
 */
const ajv = new Ajv({ meta: false, validateSchema: false });

/** Reads a text file. Returns undefined if it does not exist. @throws DiskError */
export function readTextIfExists(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(systemCode(error))) return undefined;
    throw diskError(error, 'read', path);
  }
}

/**
 * Reads and validates a JSON file that drydock wrote. Returns undefined if it does not exist.
 *
 * @throws UserError naming the file, the problem and `remedy`
 */
export function readConfig<T>(path: string, schema: JSONSchemaType<T>, remedy: string): T | undefined {
  const text = readTextIfExists(path);
  if (text === undefined) return undefined;
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    const [reason] = String((error as Error).message).split('\n');
    throw new UserError(`${path} is corrupt (${reason}): ${remedy}`, { cause: error });
  }
  const validate = ajv.compile(schema);
  if (validate(value)) return value;
  const [problem] = validate.errors ?? [];
  const location =
    problem?.instancePath === ''
      ? 'the top-level value'
      : problem?.instancePath.slice(1).replaceAll('/', '.');
  throw new UserError(`${path} is corrupt (${location} ${problem?.message}): ${remedy}`);
}

/**
 * Writes `value` as JSON with mode 0600. The write is atomic, so a crash leaves either the old or the new
 * file.
 */
export function writeConfig(path: string, value: unknown): void {
  writeFileAtomically(path, `${JSON.stringify(value, null, 2)}\n`);
}
