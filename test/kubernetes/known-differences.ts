/**
 * The exact cases in which drydock is known to respond differently from kube-apiserver. Each suite lists its cases
 * in known-differences.tsv, one per line, with these columns:
 *
 *   group     the test that sends the request
 *   request   the identifier of the request within its group
 *   upstream  the kind and number of statements that only kube-apiserver's response has
 *   drydock   the same for drydock's response
 *   digest    a hash of drydock's statements. Upstream's are only counted, because their text can depend on the
 *             iteration order of Go maps
 *   reason    a key of `reasons`, or of `upstreamChanges` if only drydock accepts the request
 *
 * A test fails for a difference that is not listed, and for a listed case that no longer occurs. To update the lists,
 * run the suite with DRYDOCK_UPDATE_DIFFERENCES=1 (and DRYDOCK_THOROUGH=1 to cover all cases), review the diff, and
 * adjust the totals in known-differences.test.ts. New cases get the reason `unexplained`, which that test rejects.
 */
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect } from 'vitest';

export const reasons = {
  'newer-release':
    'presumed to have changed between Kubernetes 1.34, which is compared, and 1.36, which drydock follows',
  'gated-field':
    'drydock keeps a field that kube-apiserver drops because its feature gate is off or was removed',
  'empty-list': 'Go distinguishes an empty list from a missing one, and drydock does not',
  'dry-run': 'a dry run of kube-apiserver skips checks and allocations that its storage layer makes',
  'upstream-quirk': 'behaviour of kube-apiserver that appears to be accidental',
  wording: 'both servers reject the request, with different causes or messages',
  limitation: 'a known limitation of drydock',
};

/** The statements that only one of the two responses to a request has. Both lists are empty if they are equal. */
export interface Difference {
  /** Identifies the request, for example `update Service spec.ports.0.port = -1`. */
  readonly request: string;
  readonly upstream: readonly string[];
  readonly drydock: readonly string[];
}

export interface KnownCase {
  readonly group: string;
  readonly request: string;
  readonly upstream: string;
  readonly drydock: string;
  readonly digest: string;
  readonly reason: string;
}

export class KnownDifferences {
  readonly #file: URL;
  #cases: readonly KnownCase[];

  constructor(suite: 'responses' | 'histories' | 'custom') {
    this.#file = new URL(`${suite}/known-differences.tsv`, import.meta.url);
    const lines = readFileSync(this.#file, 'utf8').split('\n');
    this.#cases = lines.filter((line) => line !== '').map(parseCase);
  }

  get cases(): readonly KnownCase[] {
    return this.#cases;
  }

  /**
   * Compares the results of a group with its listed cases. `results` includes the requests whose responses were
   * equal. If it is only a sample, cases for other requests are not reported as unused.
   */
  compare(group: string, results: readonly Difference[], { isSample = false } = {}) {
    const sent = new Set(results.map(({ request }) => request));
    const listed = this.#cases.filter((one) => one.group === group && (!isSample || sent.has(one.request)));
    const differences = results.filter(({ upstream, drydock }) => upstream.length + drydock.length > 0);
    const listedKeys = new Set(listed.map(keyOf));
    const foundKeys = new Set(differences.map((difference) => keyOf(toCase(group, difference))));
    return {
      unlisted: differences.filter((difference) => !listedKeys.has(keyOf(toCase(group, difference)))),
      unused: listed.filter((one) => !foundKeys.has(keyOf(one))),
    };
  }

  /** Asserts that a group differs in exactly its listed cases, or updates the list if the environment says so. */
  expectExactly(group: string, results: readonly Difference[], options?: { isSample: boolean }): void {
    const { unlisted, unused } = this.compare(group, results, options);
    if (process.env['DRYDOCK_UPDATE_DIFFERENCES'] !== '1' || process.env['DRYDOCK_STRICT_TESTS'] === '1') {
      expect({ unlisted, unused }, 'see test/kubernetes/known-differences.ts').toEqual({
        unlisted: [],
        unused: [],
      });
      return;
    }
    for (const difference of unlisted) console.log(`new difference in ${group}:`, difference);
    const kept = this.#cases.filter((one) => !unused.includes(one));
    this.#cases = [...kept, ...unlisted.map((difference) => toCase(group, difference))];
    writeFileSync(this.#file, [...new Set(this.#cases.map(formatCase))].toSorted().join(''));
  }
}

export function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 8);
}

export function toCase(group: string, { request, upstream, drydock }: Difference): KnownCase {
  const digest = drydock.length === 0 ? '-' : digestOf(drydock.toSorted().join('\n'));
  return {
    group,
    request,
    upstream: summarize(upstream),
    drydock: summarize(drydock),
    digest,
    reason: 'unexplained',
  };
}

/** Returns `-`, `accepted`, or the kinds of statements and their number, such as `422:2` or `field+warning:5`. */
function summarize(statements: readonly string[]): string {
  if (statements.length === 0) return '-';
  if (statements[0] === 'accepted') return 'accepted';
  const kinds = statements.map((line) =>
    line.startsWith('299 ') ? 'warning' : (/^\d{3}\b/.exec(line)?.[0] ?? 'field'),
  );
  return `${[...new Set(kinds)].toSorted().join('+')}:${statements.length}`;
}

function keyOf({ group, request, upstream, drydock, digest }: KnownCase): string {
  return [group, request, upstream, drydock, digest].join('\t');
}

export function formatCase(one: KnownCase): string {
  return `${keyOf(one)}\t${one.reason}\n`;
}

function parseCase(line: string): KnownCase {
  const [group, request, upstream, drydock, digest, reason] = line.split('\t');
  return { group, request, upstream, drydock, digest, reason };
}
