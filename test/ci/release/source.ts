/** Identifies the source that a result of the release check depends on. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { featureNames, features, featuresOf, type FeatureName } from '../../features.ts';
import type { Check } from './results.ts';

export const defaultResultsFile = '.ci/release-results.tsv';

const manual = /^(docs\/|[^/]+\.md$)/;
/** Every other file belongs to the product, so that a new directory cannot be overlooked. */
const checks = /^(test\/|bench\/(?!scheduling\/|plan\/)|\.|knip\.json$|vitest\.config\.ts$)/;
/** A whole string that is the path of one page. */
const namedPage = /'((?:docs\/[\w/-]+|[\w-]+)\.md)'/g;
/** Any other mention of the manual, such as a computed path. */
const readsManual = /['`/](docs|[\w-]+\.md)['`/]/;

const isProduct = (path: string): boolean => !manual.test(path) && !checks.test(path);

/** The files of the commit that is checked out. */
export class Source {
  readonly commit: string;
  readonly #root: string;
  readonly #blobs = new Map<string, string>();
  #products: ReadonlySet<string> | undefined;

  constructor(root: string) {
    this.#root = root;
    this.commit = this.#git('rev-parse', '--short=12', 'HEAD').trim();
    for (const entry of this.#git('ls-tree', '-rz', 'HEAD').split('\0').slice(0, -1)) {
      const [blob, path] = entry.split('\t') as [string, string];
      if (path !== defaultResultsFile) this.#blobs.set(path, blob);
    }
  }

  /** Returns the digest of the core and of these features. Changes of tests or of the manual leave it the same. */
  productOf(used: readonly FeatureName[]): string {
    return this.#digest((path) => {
      const owners = featuresOf(path);
      const isUsed = owners.length === 0 || owners.some((name) => used.includes(name));
      return isUsed && isProduct(path);
    });
  }

  /** Reports whether `digest` is that of the core with any set of features, because an edit of a test can change its set. */
  hasProduct(digest: string): boolean {
    const sets = featureNames.reduce<FeatureName[][]>(
      (all, name) => all.flatMap((set) => [set, [...set, name]]),
      [[]],
    );
    this.#products ??= new Set(sets.map((set) => this.productOf(set)));
    return this.#products.has(digest);
  }

  hasFile(path: string): boolean {
    return this.#blobs.has(path);
  }

  /** Returns the files of the product that differ from those of `commit`, or undefined if the clone lacks that commit. */
  listProductChanges(commit: string): string[] | undefined {
    try {
      const paths = this.#git('diff', '-z', '--name-only', '--no-renames', commit, this.commit, '--');
      return paths.split('\0').slice(0, -1).filter(isProduct);
    } catch {
      return undefined;
    }
  }

  /** Returns the files that now differ from the commit. A result would not describe the commit if there are any. */
  listChanges(): string[] {
    const changed = this.#git('diff', '--name-only', this.commit);
    const added = this.#git('ls-files', '--others', '--exclude-standard');
    return (changed + added).split('\n').filter((path) => path !== '' && path !== defaultResultsFile);
  }

  /**
   * `inputs` covers the files whose paths start with one of `prefixes`, the test helpers that they import, and the
   * pages that any of them names. A path into the manual that is not one page includes all of it. `product` covers the
   * features in `named`, and those that these files import or mention. A page may run any feature.
   */
  digestsOf(prefixes: readonly string[], named: readonly FeatureName[] = []): Omit<Check, 'name'> {
    const used = new Set(named);
    const paths = [...this.#blobs.keys()];
    const inputs = new Set(paths.filter((path) => prefixes.some((prefix) => path.startsWith(prefix))));
    let needsManual = false;
    for (const path of inputs) {
      if (!checks.test(path) || !path.endsWith('.ts')) continue;
      const text = readFileSync(join(this.#root, path), 'utf8');
      for (const name of featureNames) if (features[name].mention.test(text)) used.add(name);
      for (const [, page] of text.matchAll(namedPage)) {
        if (this.#blobs.has(page!)) inputs.add(page!);
        else needsManual = true;
      }
      needsManual ||= readsManual.test(text.replaceAll(namedPage, '').replaceAll(/'\.[^']+\.ts'/g, ''));
      for (const [, specifier] of text.matchAll(/(?:from |import\(?) ?'(\.[^']+)'/g)) {
        const imported = join(dirname(path), specifier!);
        for (const name of featuresOf(imported)) used.add(name);
        if (checks.test(imported) && this.#blobs.has(imported)) inputs.add(imported);
      }
    }
    const readsPages = needsManual || [...inputs].some((path) => manual.test(path));
    return {
      product: this.productOf(readsPages ? featureNames : [...used]),
      inputs: this.#digest((path) => inputs.has(path) || (needsManual && manual.test(path))),
    };
  }

  /** Returns the digests of a test file, with the data files in and below its directory. */
  digestsOfTest(file: string): Omit<Check, 'name'> {
    const isData = (path: string): boolean => path.startsWith(`${dirname(file)}/`) && !path.endsWith('.ts');
    return this.digestsOf([file, ...[...this.#blobs.keys()].filter(isData)]);
  }

  #digest(isIncluded: (path: string) => boolean): string {
    const entries = [...this.#blobs].filter(([path]) => isIncluded(path));
    return createHash('sha256').update(JSON.stringify(entries)).digest('hex').slice(0, 12);
  }

  #git(...args: readonly string[]): string {
    return execFileSync('git', args, {
      cwd: this.#root,
      encoding: 'utf8',
      stdio: 'pipe',
      maxBuffer: 1 << 26,
    });
  }
}
