import { commandLine } from '../../../host/command-line.ts';
import { packageVersion } from '../../../host/program.ts';

/** Returns the fields of a manifest that say how its results were produced. */
export function provenance(): { readonly command: string; readonly drydock: string; readonly node: string } {
  return {
    command: `drydock ${commandLine(process.argv.slice(2))}`,
    drydock: packageVersion(),
    node: process.version,
  };
}
