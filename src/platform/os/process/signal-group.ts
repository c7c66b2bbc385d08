import { systemCode } from '../system-errors.ts';

/** Signals a process group. Does nothing if the group is empty, or if `id` is 0 because its program did not start. */
export function signalGroup(id: number, signal: NodeJS.Signals): void {
  try {
    // Windows has no process groups, so only the leader is signalled there.
    if (id > 0) process.kill(process.platform === 'win32' ? id : -id, signal);
  } catch (error) {
    if (systemCode(error) !== 'ESRCH') throw error;
  }
}
