/** Prints the result of `findDigests` for the query in its argument. Reading a scenario is synchronous, so it needs a process. */

import { UserError } from '../../../src/base/user-error.ts';
import type { DigestQuery } from '../../manifests/read-files.ts';
import { findDigests } from '../../../src/host/images/find-digests.ts';

try {
  const found = await findDigests(JSON.parse(process.argv[2]!) as DigestQuery);
  process.stdout.write(JSON.stringify([...found].map(([image, { digest }]) => [image, digest])));
} catch (error) {
  if (!(error instanceof UserError)) throw error;
  process.stderr.write(error.message);
  process.exitCode = 2;
}
