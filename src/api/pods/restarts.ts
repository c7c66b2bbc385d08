import type { Container } from '../types/pod.ts';

/**
 * Reports whether a container is restarted after this exit code. Its rules take precedence, then its own
 * policy, then the pod's (KEP-5307).
 */
export function restartsAfter(
  exitCode: number,
  { restartPolicy, restartPolicyRules = [] }: Pick<Container, 'restartPolicy' | 'restartPolicyRules'>,
  podPolicy: string,
): boolean {
  const matchesRule = restartPolicyRules.some(
    ({ exitCodes: { operator, values = [] } }) => values.includes(exitCode) === (operator === 'In'),
  );
  const policy = restartPolicy ?? podPolicy;
  return matchesRule || policy === 'Always' || (policy === 'OnFailure' && exitCode !== 0);
}
