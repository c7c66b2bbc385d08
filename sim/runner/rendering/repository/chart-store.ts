/** The directory of `--charts`, which has the charts that a repository names but does not contain. */

import { existsSync, mkdirSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';

import semver from 'semver';

import { unpack } from '../../../../src/host/files/chart-archive.ts';
import { quoteArgument } from '../../../../src/host/command-line.ts';
import { confine, readConfined, realPathOf } from '../../../../src/host/files/confined-file.ts';
import { entriesBelow, urlKey } from './checkout.ts';
import { run, SetupError } from './tools.ts';

export interface RemoteChart {
  readonly name: string;
  /** A version or a range. It is empty for the latest. */
  readonly version: string;
  /** It is empty if the input does not define the chart's repository. */
  readonly url: string;
}

interface StoredChart {
  readonly name: string;
  readonly version: string;
  readonly path: string;
}

/** Two repositories may have charts of one name, so each has a directory that starts with this. */
const pulledPrefix = 'pulled-from-';

export class UnavailableChart extends Error {}

/** Returns the charts in or below a directory, without their dependencies. */
export function chartsBelow(directory: string): readonly StoredChart[] {
  if (!existsSync(directory)) return [];
  const isChart = (path: string): boolean => existsSync(join(path, 'Chart.yaml'));
  return (isChart(directory) ? [directory] : entriesBelow(directory, (path) => !isChart(path))).flatMap(
    (path) => {
      const packed = path.endsWith('.tgz') ? [...unpack(readConfined(path))] : [];
      const metadata = isChart(path)
        ? readConfined(join(path, 'Chart.yaml'))
        : packed.find(([file]) => /^[^/]+\/Chart\.yaml$/.test(file))?.[1];
      const [name, version = ''] = ['name', 'version'].map(
        (key) => new RegExp(`^${key}: *["']?([\\w.+-]+)`, 'm').exec(String(metadata))?.[1],
      );
      return name === undefined ? [] : { name, version, path: realPathOf(path) };
    },
  );
}

export class ChartStore {
  readonly directory: string | undefined;
  readonly #pulls: boolean;
  #charts: StoredChart[] | undefined;
  /** The error of each pull so far, which is empty after a success. */
  readonly #pulled = new Map<string, string>();

  constructor(directory: string | undefined, pulls: boolean) {
    this.directory = directory;
    this.#pulls = pulls;
  }

  /**
   * Returns the newest chart in the range. A chart's source often has no release version, so an unpacked chart of
   * another version is returned with the `problem`.
   */
  find(wanted: RemoteChart): StoredChart & { readonly problem?: string } {
    const { name, version, url } = wanted;
    const own = pulledPrefix + urlKey(url).replaceAll(/[^\w.]+/g, '-');
    const charts = (this.#charts ??= this.directory === undefined ? [] : [...chartsBelow(this.directory)]);
    const named = charts
      .filter((one) => one.name === basename(name))
      .filter(
        ({ path }) => basename(dirname(path)) === own || !basename(dirname(path)).startsWith(pulledPrefix),
      )
      .toSorted((a, b) => semver.compare(versionOf(b.version), versionOf(a.version)));
    const found = named.find((one) => satisfies(one.version, version));
    if (found !== undefined) return found;
    const source = url.startsWith('oci://') ? [`${url.replace(/\/$/, '')}/${name}`] : [name, '--repo', url];
    const words = ['pull', ...source, ...(version === '' ? [] : ['--version', version]), '--destination'];
    // Helm passes other schemes to plugins, and would read a name with a leading dash as a flag.
    const isPullable = /^(?:https?|oci):\/\//.test(url) && /^\w[\w./-]*$/.test(name);
    const shown = this.directory === undefined ? 'DIR' : relative('.', this.directory) || '.';
    const command = ['helm', ...words, shown].map((word) => quoteArgument(word)).join(' ');
    if (this.#pulls && this.directory !== undefined && isPullable && !this.#pulled.has(command)) {
      this.#pulled.set(command, pull(words, join(this.directory, own)));
      charts.push(...chartsBelow(join(this.directory, own)));
      return this.find(wanted);
    }
    const versions = [...new Set(named.map((one) => one.version))].join(', ');
    const cause = this.#pulled.get(command) || (versions && `${shown} has only ${versions}`);
    const remedy = [
      isPullable ? `run \`${command}\`` : `copy it to ${shown}`,
      this.directory === undefined ? ' and pass --charts DIR' : '',
      isPullable && !this.#pulls ? ', or let --pull-charts run that command' : '',
    ].join('');
    const problem = `the chart ${`${name} ${version}`.trim()} is unavailable${cause && ` (${cause})`}; ${remedy}`;
    const unpacked = named.find(({ path }) => !path.endsWith('.tgz'));
    if (unpacked === undefined) throw new UnavailableChart(problem);
    return { ...unpacked, problem };
  }
}

function pull(words: readonly string[], directory: string): string {
  try {
    mkdirSync(confine(directory, 'write'), { recursive: true });
    for (const file of entriesBelow(directory, () => false)) confine(file, 'write');
    run('helm', [...words, directory], { needsNetwork: true });
    return '';
  } catch (error) {
    if (error instanceof SetupError) throw error;
    return (error as Error).message;
  }
}

/** Helm also accepts versions such as `1.2` and `2024.01.5`. */
function versionOf(text: string): string {
  return semver.valid(text, true) ?? semver.coerce(text, { loose: true })?.version ?? '0.0.0';
}

/** Unlike npm's ranges, Helm's have commas and `!=`, and one that names a prerelease admits all prereleases. */
export function satisfies(version: string, range: string): boolean {
  return range.split('||').some((all) => {
    const options = { loose: true, includePrerelease: /\w-\w/.test(all) };
    const holds = (part: string): boolean => semver.satisfies(versionOf(version), part, options);
    // The excluded versions are at the odd positions.
    return all
      .replaceAll(',', ' ')
      .split(/!=\s*(\S+)/)
      .every((part, i) => holds(part) === (i % 2 === 0));
  });
}
