import { VolumeError } from './volume.ts';
import type { VolumeKind } from './volume.ts';

/** The content of an OCI image. The image is pulled when a container starts, and the runtime mounts it. */
export const image: VolumeKind = {
  source: 'image',
  prepare({ image: { reference = '', pullPolicy } = {} }) {
    if (reference === '') return Promise.reject(new VolumeError('image.reference is required'));
    return Promise.resolve({ image: { reference, ...(pullPolicy !== undefined && { pullPolicy }) } });
  },
};
