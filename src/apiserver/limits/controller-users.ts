import type { User } from '../authentication/user.ts';
import { nodeOf, serviceAccountOf, serviceAccountUser } from '../authentication/well-known-users.ts';

const accounts = [
  'cronjob-controller',
  'daemon-set-controller',
  'deployment-controller',
  'ephemeral-volume-controller',
  'job-controller',
  'replicaset-controller',
  'replication-controller',
  'resource-claim-controller',
  'statefulset-controller',
];

const users: ReadonlySet<string> = new Set([
  'system:kube-controller-manager',
  ...accounts.map((name) => serviceAccountUser({ namespace: 'kube-system', name })),
]);

const programs: ReadonlySet<string> = new Set(['kube-controller-manager', 'drydock-controller-manager']);

/**
 * Reports whether a request is from a built-in controller that creates objects from stored templates. A
 * controller manager that has an administrator's credentials is recognized by `program`, its field manager.
 */
export function isTemplateController({ name, groups }: User, program: string): boolean {
  return users.has(name) || (programs.has(program) && groups.includes('system:masters'));
}

/** Reports whether the user is a kubelet, the scheduler, a controller or an add-on in `kube-system`. */
export function isComponent({ name }: User): boolean {
  return (
    name.startsWith('system:kube-') ||
    nodeOf(name) !== undefined ||
    serviceAccountOf(name)?.namespace === 'kube-system'
  );
}
