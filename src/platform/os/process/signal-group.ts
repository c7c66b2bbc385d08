import { systemCode } from '../system-errors.ts';

/** Signals a process group. Does nothing if the group is empty, or if `id` is 0 because its program did not start. */
export function signalGroup(id: number, signal: NodeJS.Signals): void {
  try {
    if (id > 0) process.kill(-id, signal);
  } catch (error) {
    if (systemCode(error) !== 'ESRCH') throw error;
  }
}
