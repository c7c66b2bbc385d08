/** `npm run generate:api -- KUBERNETES_SOURCE` rewrites src/api/schema/generated. */
import { UserError } from '../../base/user-error.ts';
import { regenerate } from './regenerate.ts';

const args = process.argv.slice(2);
const [source, output = 'src/api/schema/generated'] = args;
if (source === undefined || args.length > 2 || args.some((arg) => arg.startsWith('-'))) {
  process.stderr.write('usage: npm run generate:api -- KUBERNETES_SOURCE [OUTPUT_DIRECTORY]\n');
  process.exit(2);
}
try {
  regenerate(source, output);
} catch (error) {
  if (!(error instanceof UserError)) throw error;
  process.stderr.write(`generate:api: ${error.message}\n`);
  process.exitCode = error.exitCode;
}
