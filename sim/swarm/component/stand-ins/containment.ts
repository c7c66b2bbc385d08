import { noContainment } from '../../../../src/platform/containment.ts';
import type { Platform } from '../../../../src/platform/platform.ts';

/** The text in the message of each exception that a scenario has caused on purpose. */
export const injectedMark = 'injected bug';

/** Throws the error again, unless a scenario has caused it. */
export function requireInjected(error: unknown): void {
  if (!String(error).includes(injectedMark)) throw error;
}

/** Returns a platform that contains injected exceptions as a real process does. All others still fail the run. */
export function withContainment(platform: Platform): Platform {
  return { ...platform, containment: { ...noContainment, contain: (_, error) => requireInjected(error) } };
}
