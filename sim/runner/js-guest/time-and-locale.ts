import { Script } from 'node:vm';

import { embedFile } from '../../../src/embed/embed-file.ts';

/** Evaluates to a function that gives a realm the clock `now`, the time zone UTC and the locale en-US. */
export const timeAndLocale = new Script(embedFile(import.meta, 'time-and-locale.cjs'), {
  filename: 'drydock:time-and-locale',
});
