/** Orders the versions of OCI runtimes, and lists their published container escapes. */

export interface Escape {
  readonly id: string;
  readonly program: string;
  /** Whether the runtime's maintainers rate its severity as high. */
  readonly isSevere: boolean;
  /** The first fixed version of each release branch that got the fix, in ascending order. */
  readonly fixedIn: readonly string[];
}

/**
 * From runc's CHANGELOG.md and crun's NEWS. Earlier escapes are left out, because every version that has one of them
 * has these too.
 */
const escapes: readonly Escape[] = [
  { id: 'CVE-2025-31133', program: 'runc', isSevere: true, fixedIn: ['1.2.8', '1.3.3', '1.4.0-rc.3'] },
  { id: 'CVE-2025-52565', program: 'runc', isSevere: true, fixedIn: ['1.2.8', '1.3.3', '1.4.0-rc.3'] },
  { id: 'CVE-2025-52881', program: 'runc', isSevere: true, fixedIn: ['1.2.8', '1.3.3', '1.4.0-rc.3'] },
  { id: 'CVE-2026-41579', program: 'runc', isSevere: false, fixedIn: ['1.3.6', '1.4.3', '1.5.0-rc.3'] },
  { id: 'CVE-2026-47766', program: 'crun', isSevere: false, fixedIn: ['1.28'] },
];

/**
 * Returns the major, minor and patch numbers and that of the release candidate. A distribution's suffix is ignored.
 * A version that cannot be parsed counts as the oldest.
 */
function parseVersion(version: string): readonly number[] {
  const [, major = 0, minor = 0, patch = 0, candidate = Number.MAX_SAFE_INTEGER] =
    /^v?(\d+)\.(\d+)(?:\.(\d+))?(?:[-~]rc\.?(\d+))?/.exec(version) ?? [];
  return [major, minor, patch, candidate].map(Number);
}

/** Returns a negative number if `a` is older than `b`, and a positive one if it is newer. */
export function compareRuntimeVersions(a: string, b: string): number {
  const others = parseVersion(b);
  const differences = parseVersion(a).map((part, i) => part - others[i]!);
  return differences.find((difference) => difference !== 0) ?? 0;
}

const branchOf = (version: string): string => parseVersion(version).slice(0, 2).join('.');

/** Returns the escapes of a version. A fix that a distribution has backported is not detected. */
export function findEscapes(name: string, version: string): readonly Escape[] {
  return escapes.filter(({ program, fixedIn }) => {
    const fixed = fixedIn.find((each) => branchOf(each) === branchOf(version)) ?? fixedIn.at(-1)!;
    return program === name && compareRuntimeVersions(version, fixed) < 0;
  });
}

/** Lists one or more escapes of a runtime, with the versions that have none of them. */
export function describeEscapes(found: readonly Escape[]): string {
  const names = found.map(({ id, isSevere }) => (isSevere ? `${id} (high severity)` : id));
  const subject = found.length === 1 ? 'a known container escape' : 'known container escapes';
  return `${subject}: ${names.join(', ')}; fixed in ${found.at(-1)!.fixedIn.join(', ')}`;
}
