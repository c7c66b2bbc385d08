/** The worker thread, with the global function that guards the bugs of a blind set. */

import { getEnvironmentData } from 'node:worker_threads';

import { switchesKey, type Switches } from './switches.ts';

const switches = getEnvironmentData(switchesKey) as Switches | undefined;
const indexes = new Map(switches?.names.map((name, i) => [name, i]));
let effects = 0;

function plantedBug(name: string): boolean {
  const i = indexes.get(name);
  if (switches === undefined || i === undefined) return false;
  switches.lastEffects[i] = ++effects;
  return switches.enabled[i] === 1;
}

Object.assign(globalThis, { plantedBug });
await import('../../../sim/dispatch/worker.ts');
