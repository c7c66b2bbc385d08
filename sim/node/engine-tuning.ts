import { setFlagsFromString } from 'node:v8';

/**
 * Tunes V8 for running many seeds. Call it before the workers start. It affects the whole process, so the
 * `drydock/sim` library does not call it.
 */
export function tuneEngineForSweeps(): void {
  // On a busy machine, V8 takes a worker for idle and shrinks its heap. That discards the hidden classes of
  // finished runs, and with them the optimized code of about 200 functions.
  setFlagsFromString('--no-memory-reducer');
  // A sweep has one worker per core, so helper threads would only wait for each other.
  setFlagsFromString('--no-parallel-scavenge');
}
