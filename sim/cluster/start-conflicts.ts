import { assert } from '../../src/base/assert.ts';
import type { Address } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';

/**
 * Starts a member while its directory is locked or its peer address is bound, and then without the conflict. The
 * first start must fail, and must release everything that the second one needs.
 */
export async function startAfterConflict<T>(
  { disk, network }: Platform,
  taken: string | Address,
  start: () => Promise<T>,
): Promise<T> {
  const held =
    typeof taken === 'string'
      ? await disk.lock(taken)
      : await network.links.listen(taken, (link) => {
          link.close();
          return { message() {}, closed() {} };
        });
  const hasStarted = await start().then(
    () => true,
    (error: unknown) => (/is locked by|is in use/.test(String(error)) ? false : Promise.reject(error)),
  );
  assert(!hasStarted, 'a member started although its data directory or peer address was in use');
  await ('release' in held ? held.release() : held.close());
  return start();
}
