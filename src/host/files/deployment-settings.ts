/**
 * Derives the deployment settings from addresses. This runs when a data directory is created, and when one is loaded
 * that was written before these settings existed. All other code reads the settings.
 */

import type { AgentSettings, DeploymentMode, ServerSettings } from '../../cluster/settings.ts';

type AgentModes = 'mode' | 'registration' | 'podNetwork';

/** The settings as stored. Earlier releases did not write the keys `K`. */
type Stored<T, K extends keyof T> = Omit<T, K> & Partial<Pick<T, K>>;
export type StoredServer<T extends ServerSettings> = Stored<T, 'mode'>;
export type StoredAgent<T extends AgentSettings> = Stored<T, AgentModes>;

/**
 * Returns the deployment mode for an advertised address. A process that advertises a loopback address can
 * only be part of a cluster on its own machine.
 */
export function deploymentModeOf(advertisedHost: string): DeploymentMode {
  return isLoopback(advertisedHost) ? 'single-host' : 'multi-host';
}

/** Returns the stored settings of an agent, and derives those that are missing as earlier releases did. */
export function agentModesOf(stored: StoredAgent<AgentSettings>): Pick<AgentSettings, AgentModes> {
  return {
    mode: stored.mode ?? deploymentModeOf(stored.kubeletListen.host),
    registration: stored.registration ?? (isLoopback(stored.serviceCidr) ? 'planned' : 'claimed'),
    podNetwork: stored.podNetwork ?? (isLoopback(stored.podCidr) ? 'loopback' : 'cluster'),
  };
}

function isLoopback(addressOrCidr: string): boolean {
  return addressOrCidr.startsWith('127.');
}
