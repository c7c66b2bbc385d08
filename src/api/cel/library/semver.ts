import { compareStrings } from '../../../base/order.ts';
import { traversal } from '../cost.ts';
import { characterEffort, spend } from '../effort.ts';
import { EvaluationError } from '../failure.ts';
import { global, member } from '../functions.ts';
import type { Library } from '../functions.ts';
import { uintMax } from '../lexer.ts';
import { bool, int, opaque, string } from '../types.ts';
import type { TypeOf } from '../types.ts';
import { Foreign } from '../values.ts';

/** A semantic version (semver.org). */
class Semver extends Foreign {
  readonly typeName = 'kubernetes.Semver';
  /** The major, minor and patch numbers. */
  readonly numbers: readonly bigint[];
  readonly prerelease: readonly string[];
  constructor(numbers: readonly bigint[], prerelease: readonly string[]) {
    super();
    this.numbers = numbers;
    this.prerelease = prerelease;
  }
  equals(other: Foreign): boolean {
    return other instanceof Semver && compare(this, other) === 0n;
  }
}

const semverType: TypeOf<Semver> = opaque('kubernetes.Semver');
const readCost = traversal(0);
const both = [semverType, semverType] as const;

export const semverLibrary: Library = {
  semver: [
    global([string], semverType, semverOf, readCost),
    global(
      [string, bool],
      semverType,
      (text, isLoose) => semverOf(isLoose ? normalizeVersion(text) : text),
      readCost,
    ),
  ],
  isSemver: [
    global([string], bool, (text) => parseSemver(text) !== undefined, readCost),
    global(
      [string, bool],
      bool,
      (text, isLoose) => parseSemver(isLoose ? normalizeVersion(text) : text) !== undefined,
      readCost,
    ),
  ],
  major: [member([semverType], int, ({ numbers }) => numbers[0]!)],
  minor: [member([semverType], int, ({ numbers }) => numbers[1]!)],
  patch: [member([semverType], int, ({ numbers }) => numbers[2]!)],
  isGreaterThan: [member(both, bool, (x, y) => compare(x, y) > 0n)],
  isLessThan: [member(both, bool, (x, y) => compare(x, y) < 0n)],
  compareTo: [member(both, int, compare)],
};

const number = '(0|[1-9]\\d{0,19})';
const shape = new RegExp(
  `^${number}\\.${number}\\.${number}(?:-([-0-9A-Za-z]+(?:\\.[-0-9A-Za-z]+)*))?(?:\\+[-0-9A-Za-z]+(?:\\.[-0-9A-Za-z]+)*)?$`,
);

function parseSemver(text: string): Semver | undefined {
  const match = shape.exec(text);
  const prerelease = match?.[4]?.split('.') ?? [];
  if (match === null || prerelease.some((part) => /^0\d+$/.test(part))) return undefined;
  const numbers = match.slice(1, 4).map(BigInt);
  return numbers.some((one) => one > uintMax) ? undefined : new Semver(numbers, prerelease);
}

function semverOf(text: string): Semver {
  const version = parseSemver(text);
  if (version !== undefined) return version;
  const parts = text.split('.', 3);
  throw new EvaluationError(
    text === ''
      ? 'Version string empty'
      : parts.length < 3
        ? 'No Major.Minor.Patch elements found'
        : `Invalid character(s) found in version ${JSON.stringify(text)}`,
  );
}

/**
 * Normalizes a version such as `v1.0` to `1.0.0`: drops the `v` and leading zeros, and adds missing parts.
 */
function normalizeVersion(text: string): string {
  const [major = '', minor, ...rest] = text.replace(/^v/, '').split('.');
  const parts = [
    major,
    ...(minor === undefined ? [] : [minor]),
    ...(rest.length === 0 ? [] : [rest.join('.')]),
  ];
  if (parts.length < 3 && /[-+]/.test(parts.at(-1)!)) return text;
  while (parts.length < 3) parts.push('0');
  return parts.map((part) => part.replace(/^0+(?=\d)/, '')).join('.');
}

function compare(x: Semver, y: Semver): bigint {
  for (const [index, value] of x.numbers.entries()) {
    const other = y.numbers[index]!;
    if (value !== other) return value < other ? -1n : 1n;
  }
  return BigInt(comparePrereleases(x.prerelease, y.prerelease));
}

/** A prerelease sorts before its release. Numeric identifiers sort before alphanumeric ones. */
function comparePrereleases(x: readonly string[], y: readonly string[]): number {
  if (x.length === 0 || y.length === 0) return Math.sign(y.length - x.length);
  for (const [index, part] of x.entries()) {
    spend(1 + part.length * characterEffort);
    const other = y[index];
    if (other === undefined) return 1;
    if (part === other) continue;
    const [isNumber, isOtherNumber] = [/^\d+$/.test(part), /^\d+$/.test(other)];
    if (isNumber !== isOtherNumber) return isNumber ? -1 : 1;
    return isNumber ? (BigInt(part) < BigInt(other) ? -1 : 1) : compareStrings(part, other);
  }
  return x.length < y.length ? -1 : 0;
}
