import { configMapFiles, defaultMode } from './projections.ts';
import type { VolumeKind } from './volume.ts';

/** A volume with one file for each key of a ConfigMap. */
export const configMap: VolumeKind = {
  source: 'configMap',
  async prepare({ configMap: source = {} }, context) {
    const payload = await configMapFiles(source, source.defaultMode ?? defaultMode, context);
    return { payload, isSecret: false };
  },
};
