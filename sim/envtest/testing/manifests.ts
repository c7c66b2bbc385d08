import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

import type { JsonMap } from '../../../src/api/formats/json.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { RandomStreams } from '../../engine/core/random-streams.ts';
import { ObjectCatalog, type RawObject } from '../../manifests/object-catalog.ts';
import { fileReader } from '../../runner/rendering/manifest-files.ts';
import { applyManifests } from '../../cluster/admin/apply-manifests.ts';
import { Task } from '../../cluster/admin/task.ts';
import type { TestControlPlane } from '../../test-control-plane/control-plane.ts';

const installMillisMax = 30_000;
/** A CRD is established almost at once, because the server is in the same thread. */
const crdPollMillis = 5;

/**
 * Reads and validates the option `manifests`, and returns the function that applies them.
 *
 * @throws UserError with the file and line, and so does that function
 */
export function readManifests(
  items: readonly (string | JsonMap)[],
): (controlPlane: TestControlPlane) => Promise<void> {
  const catalog = new ObjectCatalog(
    { readFile: fileReader(process.cwd()), directory: '' },
    { isVerbatim: true },
  );
  const added = catalog.add(
    items.map((item, index) => ({ item: rawObjectOf(item), locate: () => `manifests[${index}]` })),
  );
  if (!added.ok) throw new UserError(added.error.map(({ text }) => text).join('\n'));
  return async ({ platform: { clock, logger }, client }) => {
    const operator = {
      api: client,
      sleep: (millis: number) => clock.sleep(millis),
      task: new Task(clock, installMillisMax),
      notice: (notice: string) => logger.warn('manifest not applied as written', { notice }),
      world: { random: new RandomStreams(1), hosts: [] },
    };
    try {
      await applyManifests(added.value, operator, { isInstall: true, crdPollMillis });
    } catch (error) {
      throw error instanceof ScenarioError ? new UserError(error.message, { cause: error }) : error;
    }
  };
}

function rawObjectOf(item: string | JsonMap): RawObject {
  if (typeof item !== 'string') return item as unknown as RawObject;
  const file = item.startsWith('file:') ? fileURLToPath(item) : item;
  if (existsSync(file)) return { file };
  throw new UserError(`cannot read ${file}: it does not exist; paths are relative to ${process.cwd()}`);
}
