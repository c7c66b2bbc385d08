import type { Engine } from '../../../sim/engine/core/event-loop.ts';
import { nodeEngine } from '../../../sim/runner/node-engine.ts';

/** The Node.js engine. */
export const engine: Engine = nodeEngine;

const { drainMicrotasks: _, ...withoutDrain } = nodeEngine;

/** An engine like a browser worker's, which uses one macrotask per event. */
export const slowEngine: Engine = withoutDrain;
