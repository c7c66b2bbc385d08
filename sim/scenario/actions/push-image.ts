/** The action that gives a tag of an image new content. */

import { err, ok } from '../../../src/base/result.ts';
import { containersOf, hasRepository } from '../../cluster/containers/validate-behaviours.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { pendingEffect } from '../effects.ts';
import type { SimulatedAction } from './action.ts';
import { hostFault } from './footprint.ts';
import { procedure } from './procedure.ts';

const name = { type: 'string', minLength: 1 };

/** Moves a tag in the registry to the content of the image `from`. A node keeps the old content until it pulls. */
export const pushImage: SimulatedAction<{ readonly image: string; readonly from: string }> = {
  roles: procedure.roles,
  name: 'push-image',
  ...hostFault,
  schema: {
    ...objectSchema({ image: name, from: name }, ['image', 'from']),
    description: '{image: web:latest, from: web:2}',
  },
  prepare(push, { catalog }) {
    if (!catalog.versions.flatMap(containersOf).some((one) => hasRepository(one, push.image)))
      return err(
        `has no effect, because no container uses the repository of ${push.image}; correct \`image\``,
      );
    catalog.pushes.push(push);
    return ok(push);
  },
  perform({ image, from }, { cloud }) {
    const { effect, occur } = pendingEffect('no container needed the image afterwards');
    cloud.pushes.push({ image, from, onNeeded: occur });
    return { hosts: [], effect, faults: [] };
  },
};
