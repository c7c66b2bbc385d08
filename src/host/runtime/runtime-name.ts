import { isolationLevels } from '../../kubelet/runtime/isolation/isolation.ts';

/**
 * What runs an agent's containers. `auto`: containerd where one answers, else the agent itself; `embedded`: the agent, with the strongest
 * isolation that the host allows; a level: the agent, with that.
 */
export const runtimeChoices = ['auto', 'embedded', 'containerd', ...isolationLevels] as const;
export type RuntimeName = (typeof runtimeChoices)[number];
