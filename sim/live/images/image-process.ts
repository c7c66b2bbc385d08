/** Reads an `ImageOrder` as one line of JSON, and prints an `ImageResult`. It exits when its standard input closes. */

import { once } from 'node:events';
import { createInterface } from 'node:readline';

import { UserError } from '../../../src/base/user-error.ts';
import { DiskError } from '../../../src/platform/errors.ts';
import { ignoreSignals } from '../../../src/platform/os/process/signals.ts';
import { installImages, type ImageOrder, type InstalledImages } from './install-images.ts';

export type ImageResult = InstalledImages | { readonly error: string };

ignoreSignals();
const lines = createInterface({ input: process.stdin }).once('close', () => process.exit(1));
const [line] = (await once(lines, 'line')) as [string];
const result: ImageResult = await installImages(JSON.parse(line) as ImageOrder).catch((error: unknown) => {
  if (!(error instanceof UserError || error instanceof DiskError)) throw error;
  return { error: error.message };
});
// Other pulls may still be running after a failure.
process.stdout.write(JSON.stringify(result), () => process.exit(0));
