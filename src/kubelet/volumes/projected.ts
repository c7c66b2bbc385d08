import type { VolumeProjection } from '../../api/types/volumes.ts';
import { configMapFiles, defaultMode, downwardFiles, secretFiles, tokenFiles } from './projections.ts';
import { VolumeError } from './volume.ts';
import type { Payload, PayloadFile, VolumeKind, VolumeContext } from './volume.ts';

/** A volume that combines the files of several sources, most often the credentials for the API server. */
export const projected: VolumeKind = {
  source: 'projected',
  async prepare({ projected: { sources, defaultMode: mode = defaultMode } = {} }, context) {
    const payload = new Map<string, PayloadFile>();
    // The API stores an absent list as null.
    for (const source of sources ?? []) {
      for (const [path, file] of await filesOf(source, mode, context)) payload.set(path, file);
    }
    return { payload, isSecret: true };
  },
};

async function filesOf(source: VolumeProjection, mode: number, context: VolumeContext): Promise<Payload> {
  if (source.configMap !== undefined) return configMapFiles(source.configMap, mode, context);
  if (source.secret !== undefined) return secretFiles(source.secret, mode, context);
  if (source.downwardAPI !== undefined) return downwardFiles(source.downwardAPI, mode, context);
  if (source.serviceAccountToken !== undefined) return tokenFiles(source.serviceAccountToken, mode, context);
  throw new VolumeError(
    `this kubelet cannot project ${Object.keys(source).join(', ') || 'an empty or disabled source'}: use configMap, secret, downwardAPI or serviceAccountToken`,
  );
}
