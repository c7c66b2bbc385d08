/** Validates the arguments of `drydock/testing`, whose callers may have no type checker. Throws UserError. */

import { isMap, mapOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { suggestion } from '../../../src/base/nearest.ts';
import { UserError } from '../../../src/base/user-error.ts';
import type { LogLevel } from '../../../src/platform/logger.ts';
import type { Identity } from '../../../src/platform/network.ts';
import type { FakeNodes } from '../../test-control-plane/components.ts';
import { fakeNodesDefault, fakeNodesMax } from '../../test-control-plane/fake-nodes.ts';

const optionNames = ['manifests', 'controllers', 'nodes', 'logLevel'];
const logLevels = ['debug', 'info', 'warn', 'error'] as const;

export function parseOptions(argument: unknown): {
  readonly manifests: readonly (string | JsonMap)[];
  readonly nodes: FakeNodes | undefined;
  readonly logLevel: LogLevel;
} {
  const options = mapOf(argument);
  const unknown = Object.keys(options).find((name) => !optionNames.includes(name));
  if (unknown !== undefined) {
    const expected = optionNames.join(', ');
    throw new UserError(
      `unknown option "${unknown}": expected ${expected}${suggestion(unknown, optionNames)}`,
    );
  }
  const { manifests, nodes: count = fakeNodesDefault, controllers = 'nodes' in options } = options;
  if (!Array.isArray(manifests) || !manifests.every((each) => typeof each === 'string' || isMap(each)))
    throw invalid('manifests', manifests, 'an array of paths and objects');
  if (typeof controllers !== 'boolean') throw invalid('controllers', controllers, 'true or false');
  if (typeof count !== 'number' || !Number.isInteger(count) || count < 0 || count > fakeNodesMax)
    throw invalid('nodes', count, `an integer from 0 to ${fakeNodesMax}`);
  if (!controllers && 'nodes' in options)
    throw new UserError('invalid options: `nodes` needs the controllers; remove it or `controllers: false`');
  const logLevel = logLevels.find((level) => level === (options['logLevel'] ?? 'error'));
  if (logLevel === undefined) throw invalid('logLevel', options['logLevel'], logLevels.join(', '));
  return { manifests, nodes: controllers ? { count } : undefined, logLevel };
}

export function parseSubject(
  argument: unknown,
): Identity | { readonly namespace: string; readonly name: string } {
  const { serviceAccount, user, groups = [] } = mapOf(argument);
  const isName = (value: unknown): value is string => typeof value === 'string' && value !== '';
  if (serviceAccount === undefined && isName(user) && Array.isArray(groups) && groups.every(isName))
    return { user, groups };
  const [, namespace, name] = /^([^/]+)\/([^/]+)$/.exec(isName(serviceAccount) ? serviceAccount : '') ?? [];
  if (user === undefined && namespace !== undefined && name !== undefined) return { namespace, name };
  throw invalid('subject', argument, "{ serviceAccount: 'NAMESPACE/NAME' } or { user: 'NAME', groups: [] }");
}

function invalid(name: string, value: unknown, expected: string): UserError {
  return new UserError(`invalid ${name} ${JSON.stringify(value)}: expected ${expected}`);
}
