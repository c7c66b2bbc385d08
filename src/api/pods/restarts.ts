import type { Container } from '../types/pod.ts';

/** Whether a container that ended so is started again: its rules decide, else its own policy, else its pod's (KEP-5307). */
export function restartsAfter(
  exitCode: number,
  { restartPolicy, restartPolicyRules = [] }: Pick<Container, 'restartPolicy' | 'restartPolicyRules'>,
  podPolicy: string,
): boolean {
  const isRuled = restartPolicyRules.some(
    ({ exitCodes: { operator, values = [] } }) => values.includes(exitCode) === (operator === 'In'),
  );
  const policy = restartPolicy ?? podPolicy;
  return isRuled || policy === 'Always' || (policy === 'OnFailure' && exitCode !== 0);
}
