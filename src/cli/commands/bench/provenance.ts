import { packageVersion } from '../../../host/program.ts';
import { quoteAll } from '../../../kubelet/runtime/shell.ts';

/** Returns the fields of a manifest that say how its results were produced. */
export function provenance(): { readonly command: string; readonly drydock: string; readonly node: string } {
  return {
    command: `drydock ${quoteAll(process.argv.slice(2))}`,
    drydock: packageVersion(),
    node: process.version,
  };
}
