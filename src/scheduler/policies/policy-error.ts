import { UserError } from '../../base/user-error.ts';

/** A policy threw, or returned an invalid result. The message is one line that names the policy. */
export class PolicyError extends UserError {
  constructor(policy: string, problem: string, options?: ErrorOptions) {
    super(`policy ${policy}: ${problem}`, options);
  }
}
