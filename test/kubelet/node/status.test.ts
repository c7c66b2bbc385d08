import { expect, it } from 'vitest';

import { nodeImages, sameNodeStatus } from '../../../src/kubelet/node/status.ts';

const images = Array.from({ length: 60 }, (_, n) => ({
  id: `sha256:${n}`,
  tags: [`app:${n}`],
  digests: [`app@sha256:${n}`],
  sizeBytes: n,
  pinned: false,
}));

it('reports the fifty largest images, by digest and by tag', () => {
  const reported = nodeImages(images);
  expect(reported).toHaveLength(50);
  expect(reported[0]).toEqual({ names: ['app@sha256:59', 'app:59'], sizeBytes: 59 });
});

it('treats a new image as a status change, and an empty list as equal to none', () => {
  expect(sameNodeStatus({ images: nodeImages(images) }, {})).toBe(false);
  expect(sameNodeStatus({ images: [] }, {})).toBe(true);
});
