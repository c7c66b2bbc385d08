import { defaultPlugins } from '../plugins/registry.ts';
import { policy } from './policy.ts';

/** The default profile of kube-scheduler, without its randomness. */
export const kubeDefault = policy('kube-default', defaultPlugins);
