import type { SimulatedAction } from './action.ts';
import { procedure } from './procedure.ts';
import { pendingEffect } from '../effects.ts';
import { hostFault } from './footprint.ts';

/** `registry: down` fails every image pull until `registry: up`. Nodes keep the images that they have. */
export const imageRegistry: SimulatedAction<'down' | 'up'> = {
  ...procedure,
  name: 'registry',
  ...hostFault,
  schema: { enum: ['down', 'up'], description: '`down` or `up`' },
  perform(value, { cloud }) {
    const isDown = value === 'down';
    if (cloud.isRegistryDown === isDown) return { hosts: [], effect: `the registry was already ${value}` };
    const { effect, occur } = pendingEffect('no node needed an image while the registry was down');
    cloud.isRegistryDown = isDown;
    cloud.onImageNeeded = isDown ? occur : undefined;
    return { hosts: [], effect: !isDown || effect, isHarmless: !isDown };
  },
};
