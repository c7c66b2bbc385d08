import { suggestion } from '../../base/nearest.ts';
import type { ParameterValue, PolicyParameters } from '../jobs/queue-policy.ts';

/** Applies the user's values to the defaults, whose types they must have. @throws Error with a message for the user */
export function resolveParameters(
  defaults: PolicyParameters,
  values: Readonly<Record<string, string>>,
): PolicyParameters {
  const names = Object.keys(defaults);
  const given = Object.entries(values).map(([name, text]) => {
    if (names.includes(name)) return [name, parseLike(defaults[name]!, name, text)] as const;
    const known = names.length === 0 ? 'it has no parameters' : `expected one of ${names.join(', ')}`;
    throw new Error(`unknown parameter ${name}: ${known}${suggestion(name, names)}`);
  });
  return { ...defaults, ...Object.fromEntries(given) };
}

/** Validates the defaults that a user's policy declares. @throws Error with a message for the user */
export function checkDefaults(defaults: unknown): PolicyParameters {
  if (typeof defaults !== 'object' || defaults === null || Array.isArray(defaults)) {
    throw new Error('`parameters` must be an object with the default of each parameter');
  }
  for (const [name, value] of Object.entries(defaults)) {
    const isList = Array.isArray(value) && value.every((item) => typeof item === 'number');
    if (isList || ['number', 'string', 'boolean'].includes(typeof value)) continue;
    throw new Error(
      `the default of parameter ${name} must be a number, a string, a boolean or a list of numbers`,
    );
  }
  return defaults as PolicyParameters;
}

/** Formats a value as the user would write it. */
export function formatParameter(value: ParameterValue): string {
  return typeof value === 'object' ? value.join(':') : String(value);
}

function parseLike(example: ParameterValue, name: string, text: string): ParameterValue {
  const fail = (expected: string): never => {
    throw new Error(`invalid parameter ${name}=${text}: expected ${expected}`);
  };
  if (typeof example === 'string') return text;
  if (typeof example === 'boolean')
    return /^(true|false)$/.test(text) ? text === 'true' : fail('true or false');
  if (typeof example === 'number') return parseNumber(text) ?? fail('a number');
  if (text === '') return [];
  return text
    .split(':')
    .map((item) => parseNumber(item) ?? fail('numbers separated by colons, such as 60:3600'));
}

function parseNumber(text: string): number | undefined {
  if (/^inf(inity)?$/i.test(text)) return Infinity;
  return /^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i.test(text) ? Number(text) : undefined;
}
