import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import { parseYaml } from '../../src/api/yaml/document.ts';
import { packageDirectory } from '../../src/host/program.ts';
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

/** Returns the path of the shipped scenario `name`. */
export function findShippedScenario(name: string): string | undefined {
  return shippedFiles().find((one) => one.name === name)?.path;
}

let shippedTexts: ReadonlySet<string> | undefined;

/** Reports whether a shipped scenario or one of its files has exactly this text. */
export function isShippedText(text: string): boolean {
  shippedTexts ??= new Set(
    readdirSync(join(packageDirectory, 'scenarios'), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8')),
  );
  return shippedTexts.has(text);
}

function shippedFiles(): Pick<ShippedScenario, 'name' | 'path'>[] {
  return directories
    .map((directory) => join(packageDirectory, directory))
    .flatMap((directory) => readdirSync(directory).map((file) => join(directory, file)))
    .filter((path) => path.endsWith('.yaml'))
    .map((path) => ({ name: basename(path, '.yaml'), path }))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}
