import { readFileSync } from 'node:fs';
import { cpus } from 'node:os';

/** Describes the machine and its current load, for saving with the results. */
export function machine(): Record<string, unknown> {
  const load = readFileSync('/proc/loadavg', 'latin1').split(' ')[0];
  return {
    node: process.version,
    cpu: cpus()[0]?.model ?? 'unknown',
    cores: cpus().length,
    loadAverage: Number(load),
  };
}
