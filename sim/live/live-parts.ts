import { dataParts } from './data/live-data.ts';
import { evidenceParts } from './evidence/fault-observer.ts';
import { createFaultParts } from './faults/injected-faults.ts';
import { imageParts } from './images/report-images.ts';
import type { CreateParts } from './live-access.ts';

/** Each creates the parts that a scenario needs of its kind. */
export const liveParts: readonly CreateParts[] = [imageParts, dataParts, createFaultParts, evidenceParts];
