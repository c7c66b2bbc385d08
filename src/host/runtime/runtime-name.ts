import { isolationLevels } from '../../kubelet/runtime/isolation/isolation.ts';

/**
 * The values of `--runtime`. `embedded` uses the strongest isolation that the host allows, down to the level that the
 * node has accepted. An isolation level selects the embedded runtime at that level. `auto` uses containerd if it
 * responds, and `embedded` otherwise.
 */
export const runtimeChoices = ['auto', 'embedded', 'containerd', ...isolationLevels] as const;
export type RuntimeName = (typeof runtimeChoices)[number];
