import type { Profile } from '../framework.ts';
import { bestFit } from './best-fit.ts';
import { dotProduct } from './dot-product.ts';
import { fgd } from './fgd.ts';
import { firstFit } from './first-fit.ts';
import { gpuClustering } from './gpu-clustering.ts';
import { gpuPacking } from './gpu-packing.ts';
import { kubeDefault } from './kube-default.ts';
import { leastAllocated } from './least-allocated.ts';
import { mostAllocated } from './most-allocated.ts';
import { random } from './random.ts';

/** All scheduling policies. To add one, create its file and list it here. */
export const policies: readonly Profile[] = [
  kubeDefault,
  leastAllocated,
  mostAllocated,
  random,
  dotProduct,
  gpuClustering,
  gpuPacking,
  bestFit,
  fgd,
  firstFit,
];

export const defaultPolicy = kubeDefault;
