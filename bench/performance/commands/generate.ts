/** Prints a generated input for a script in cases/. The arguments are its kind and its size. */

import { generateClusterDump } from './cluster-dump.ts';
import { soundApplication } from './sound-application.ts';

const generators: Readonly<Record<string, (size: number) => string>> = {
  dump: generateClusterDump,
  application: soundApplication,
};

const [kind, size] = process.argv.slice(2);
process.stdout.write(generators[kind!]!(Number(size)));
