import { expect, it } from 'vitest';

import { portMin } from '../src/host/ports.ts';
import { freePort } from './free-port.ts';

it('hands out no port that drydock could choose for a member of its own', async () => {
  const ports = [];
  // This is more than the range of a worker.
  for (let i = 0; i < 600; i++) ports.push(await freePort());
  expect(Math.max(...ports)).toBeLessThan(portMin);
});
