import { decodeUtf8, encodeUtf8 } from '../../../base/bytes.ts';
import { byteStringOf, bytesOfByteString } from '../../../base/protobuf.ts';
import type { Disk } from '../../../platform/disk.ts';
import { RuntimeError } from '../runtime.ts';
import { resolvePath } from './file-tree.ts';
import type { UnpackedImage } from './image-store.ts';
import { readMergedTree } from './layer-index.ts';
import type { MergedNode } from './layer-index.ts';
import { InvalidLayerError } from './tar-format.ts';

/**
 * Resolves the `subPath` of an image volume within the image. The result is relative and has no symbolic
 * links, so mounting it cannot leave the image. Rejects with 'InvalidArgument' unless it is a directory.
 */
export async function resolveImageSubPath(
  disk: Disk,
  image: UnpackedImage,
  subPath: string,
): Promise<string> {
  if (subPath === '') return '';
  const invalid = (problem: string): RuntimeError =>
    new RuntimeError(
      'InvalidArgument',
      `cannot mount subPath ${JSON.stringify(subPath)} of image ${image.id}: ${problem}`,
    );
  if (!image.hasIndexes) throw invalid('an older release unpacked the image: pull or import it again');
  const root = await readMergedTree(disk, image.layers);
  try {
    const { names, node } = resolvePath<MergedNode>(root, byteStringOf(encodeUtf8(subPath)).split('/'));
    if (node?.type !== 'directory') throw invalid('the image has no such directory');
    const path = names.join('/');
    const text = decodeUtf8(bytesOfByteString(path));
    // Decoding would change such a name, possibly into that of a symbolic link.
    if (byteStringOf(encodeUtf8(text)) !== path) throw invalid('it leads to a name that is not UTF-8');
    return text;
  } catch (error) {
    throw error instanceof InvalidLayerError ? invalid(error.message) : error;
  }
}
