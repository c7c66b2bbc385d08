import { hashSync } from 'bcryptjs';

import type { Bcrypt } from '../../../src/platform/credentials.ts';

/**
 * Runs bcrypt synchronously, for tests. Production uses a worker thread. The simulator needs a substitute,
 * because bcryptjs reads the real clock.
 */
export const inlineBcrypt: Bcrypt = (password, salt) =>
  new Promise((resolve) => resolve(hashSync(password, salt)));
