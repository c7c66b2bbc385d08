import type { QueuePolicyDefinition } from '../queue-policy.ts';
import { easyBackfilling, easyParameters, type EasyParameters } from './easy.ts';

/**
 * EASY with "shortest job backfilled first" (Tsafrir, Etsion and Feitelson, IEEE TPDS 2007). With
 * `prediction=tsafrir,correction=tsafrir` it is known as EASY++.
 */
export const easySjbf: QueuePolicyDefinition<EasyParameters> = {
  name: 'easy-sjbf',
  about: 'like easy, but tries the shortest jobs first for backfilling',
  parameters: easyParameters,
  create: (parameters) => easyBackfilling(parameters, 'shortest-first'),
};
