import type { VolumeProjection } from '../../api/types/volumes.ts';
import { configMapFiles, defaultMode, downwardFiles, secretFiles, tokenFiles } from './projections.ts';
import { VolumeError } from './volume.ts';
import type { Payload, PayloadFile, VolumeKind, VolumeContext } from './volume.ts';

/** A volume that combines the files of several sources, most often the credentials for the API server. */
export const projected: VolumeKind = {
  source: 'projected',
  async prepare({ projected: { sources = [], defaultMode: mode = defaultMode } = {} }, setting) {
    const payload = new Map<string, PayloadFile>();
    for (const source of sources) {
      for (const [path, file] of await filesOf(source, mode, setting)) payload.set(path, file);
    }
    return { payload, isSecret: true };
  },
};

async function filesOf(source: VolumeProjection, mode: number, setting: VolumeContext): Promise<Payload> {
  if (source.configMap !== undefined) return configMapFiles(source.configMap, mode, setting);
  if (source.secret !== undefined) return secretFiles(source.secret, mode, setting);
  if (source.downwardAPI !== undefined) return downwardFiles(source.downwardAPI, mode, setting);
  if (source.serviceAccountToken !== undefined) return tokenFiles(source.serviceAccountToken, mode, setting);
  throw new VolumeError(
    `this kubelet cannot project ${Object.keys(source).join(', ')}: use configMap, secret, downwardAPI or serviceAccountToken`,
  );
}
