/** The version constraints of Helm (https://github.com/Masterminds/semver#checking-version-constraints). */

/** Returns the numbers before the first wildcard or suffix. */
function numbersOf(version: string): readonly number[] {
  return /^v?(\d+(?:\.\d+)*)/.exec(version)?.[1]!.split('.').map(Number) ?? [];
}

/** Compares the first `length` numbers of two versions. */
export function compareVersions(a: string, b: string, length = 3): number {
  const [left, right] = [numbersOf(a), numbersOf(b)];
  return Array.from({ length }, (_, i) => (left[i] ?? 0) - (right[i] ?? 0)).find((one) => one !== 0) ?? 0;
}

export function satisfies(version: string, range: string): boolean {
  const prereleaseOf = (text: string) => /^[^+]*?-([^+]+)/.exec(text)?.[1];
  const holds = ([, operator = '', bound = '']: readonly string[]): boolean => {
    const numbers = numbersOf(bound);
    const order = compareVersions(version, bound, numbers.length);
    const keeps = (length: number) =>
      order >= 0 && compareVersions(version, bound, Math.min(length, numbers.length)) === 0;
    if (operator === '^') return keeps(numbers.findIndex((one) => one > 0) + 1 || 3);
    if (operator.startsWith('~')) return keeps(2);
    if (operator === '!=') return order !== 0;
    if (/[<>]/.test(operator)) return operator.includes('<=>'[Math.sign(order) + 1]!);
    return order === 0 && /^v?[\dxX*]/.test(bound) && prereleaseOf(version) === prereleaseOf(bound);
  };
  return range
    .replaceAll(/(\S+) - (\S+)/g, '>=$1 <=$2')
    .split('||')
    .filter((all) => prereleaseOf(version) === undefined || all.includes('-'))
    .some((all) => [...all.matchAll(/([<>=!~^]*)\s*([\w*.+-]+)/g)].every(holds));
}
