import type { LimitedResource } from './limited-resources.ts';
import type { PodSecurityOptions } from './pod-security-options.ts';

/** The content of an AdmissionConfiguration file. Servers store it as JSON. */
export interface AdmissionConfiguration {
  readonly podSecurity?: PodSecurityOptions;
  readonly limitedResources?: readonly LimitedResource[];
}
