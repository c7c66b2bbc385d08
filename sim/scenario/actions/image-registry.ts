import type { SimulatedAction } from './action.ts';
import { procedure } from './procedure.ts';
import { pendingEffect } from '../effects.ts';
import { hostFault } from './footprint.ts';
import type { Fault } from './fault.ts';

/** `registry: down` fails every image pull until `registry: up` or `clear-faults: all`. Nodes keep the images that they have. */
export const imageRegistry: SimulatedAction<'down' | 'up'> = {
  ...procedure,
  name: 'registry',
  ...hostFault,
  schema: { enum: ['down', 'up'], description: '`down` or `up`' },
  perform(value, { cloud }) {
    const end = (): true => {
      [cloud.isRegistryDown, cloud.onImageNeeded] = [false, undefined];
      return true;
    };
    if (cloud.isRegistryDown === (value === 'down'))
      return { hosts: [], effect: `the registry was already ${value}`, faults: [] };
    if (value === 'up') return { hosts: [], effect: end(), isHarmless: true };
    const { effect, occur } = pendingEffect('no node needed an image while the registry was down');
    [cloud.isRegistryDown, cloud.onImageNeeded] = [true, occur];
    const fault: Fault = {
      endedBy: 'clear-faults',
      isActive: () => cloud.isRegistryDown,
      end: (scope) => scope === 'all' && end(),
    };
    return { hosts: [], effect, faults: [fault] };
  },
};
