import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { parseYaml } from '../../src/api/yaml/document.ts';
import { packageDirectory } from '../../src/host/program.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';

const directory = join(packageDirectory, 'scenarios');

interface ShippedScenario {
  readonly name: string;
  readonly about: string;
  readonly modes: readonly ('sim' | 'real')[];
  readonly path: string;
}

/** Returns the scenarios that ship with the package, sorted by name. */
export function shippedScenarios(): ShippedScenario[] {
  return shippedNames().map((name) => {
    const path = join(directory, `${name}.yaml`);
    const { about = '', modes = ['sim'] } = parseYaml(readFileSync(path, 'utf8'), 'scenario') as RawScenario;
    return { name, about, modes, path };
  });
}

/** Returns the path of the shipped scenario `name`, or undefined if there is none. */
export function shippedScenarioPath(name: string): string | undefined {
  return shippedNames().includes(name) ? join(directory, `${name}.yaml`) : undefined;
}

function shippedNames(): string[] {
  const files = readdirSync(directory).filter((file) => file.endsWith('.yaml'));
  return files.map((file) => file.slice(0, -'.yaml'.length)).toSorted();
}
