import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import { parseYaml } from '../../src/api/yaml/document.ts';
import { packageDirectory } from '../../src/host/program.ts';
import type { PairRun } from '../scenario/remedy/pair.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';

/** The scenarios of the first directory pass. The second has public outages, each with its remedy. */
const directories = ['scenarios', 'scenarios/pairs'];

interface ShippedScenario {
  readonly name: string;
  readonly about: string;
  readonly modes: readonly ('sim' | 'real')[];
  readonly path: string;
}

/** Returns the scenarios that ship with the package, sorted by name. */
export function shippedScenarios(): ShippedScenario[] {
  return shippedFiles().map(({ name, path }) => {
    const { about = '', modes = ['sim'] } = parseYaml(readFileSync(path, 'utf8'), 'scenario') as RawScenario;
    return { name, about, modes, path };
  });
}

/**
 * Finds the shipped scenario `name`. The file `outage-NAME.yaml` is the pair `pair-NAME`, because releases have
 * `outage-NAME` as the name of its first run, and `outage-NAME-remedy` as that of its second.
 */
export function findShippedScenario(
  name: string,
): { readonly path: string; readonly only?: PairRun } | undefined {
  const [, outage, suffix] = /^outage-(.*?)(-remedy)?$/.exec(name) ?? [];
  const file = shippedFiles().find((one) => one.name === (outage === undefined ? name : `pair-${outage}`));
  const only = suffix === undefined ? 'outage' : 'remedy';
  return file && { path: file.path, ...(outage !== undefined && { only }) };
}

function shippedFiles(): Pick<ShippedScenario, 'name' | 'path'>[] {
  return directories
    .map((directory) => join(packageDirectory, directory))
    .flatMap((directory) => readdirSync(directory).map((file) => join(directory, file)))
    .filter((path) => path.endsWith('.yaml'))
    .map((path) => ({ name: basename(path, '.yaml').replace(/^outage-/, 'pair-'), path }))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}
