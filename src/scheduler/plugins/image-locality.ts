import { nodeScoreMax, type Plugin } from '../framework.ts';
import { withTag } from '../state/pulls.ts';

const mebibyte = 1024 * 1024;
/** Images below this total size earn no preference. */
const bytesMin = 23 * mebibyte;
const bytesMaxPerContainer = 1000 * mebibyte;

/**
 * Prefers nodes that already have the pod's images, weighted by size. An image counts less if few nodes have
 * it, so that pods do not all go to the node that pulled it first (image_locality.go).
 */
export const imageLocality: Plugin = {
  name: 'ImageLocality',
  skipsByPod: true,
  preScore({ shape: { images } }, _, { nodes, nodesWithImage }) {
    const presentImages: { name: string; spread: number }[] = [];
    for (const image of images) {
      const name = withTag(image);
      const nodeCount = nodesWithImage.get(name);
      if (nodeCount !== undefined) presentImages.push({ name, spread: nodeCount / nodes.length });
    }
    if (presentImages.length === 0) return undefined;
    const bytesMax = bytesMaxPerContainer * images.length;
    return {
      score(node) {
        let bytes = 0;
        for (const { name, spread } of presentImages)
          bytes += Math.trunc((node.images.get(name) ?? 0) * spread);
        const clamped = Math.min(Math.max(bytes, bytesMin), bytesMax);
        return Math.trunc((nodeScoreMax * (clamped - bytesMin)) / (bytesMax - bytesMin));
      },
    };
  },
};
