import module from 'node:module';
import { dirname } from 'node:path';

/**
 * Returns the directory of this process's compiled code, which the hosts in namespaces use too. They cannot find it
 * themselves, because they are another user there. Nodes get it read-only, so that no pod can change it.
 */
export function hostCompileCache(): string | undefined {
  const own = module.getCompileCacheDir();
  // Node adds a subdirectory for its version and the user.
  return own === undefined ? undefined : dirname(own);
}
