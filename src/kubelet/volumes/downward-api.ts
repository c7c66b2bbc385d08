import { defaultMode, downwardFiles } from './projections.ts';
import type { VolumeKind } from './volume.ts';

/** A volume with files that expose the pod's own fields. */
export const downwardApi: VolumeKind = {
  source: 'downwardAPI',
  async prepare({ downwardAPI: source = {} }, context) {
    const payload = downwardFiles(source, source.defaultMode ?? defaultMode, context);
    return { payload, isSecret: false };
  },
};
