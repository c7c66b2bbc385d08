import { defaultMode, secretFiles } from './projections.ts';
import type { VolumeKind } from './volume.ts';

/** A volume with one file for each key of a Secret. It is stored on tmpfs, never on disk. */
export const secret: VolumeKind = {
  source: 'secret',
  async prepare({ secret: source = {} }, context) {
    const { secretName = '', defaultMode: mode = defaultMode, ...rest } = source;
    const payload = await secretFiles({ ...rest, name: secretName }, mode, context);
    return { payload, isSecret: true };
  },
};
