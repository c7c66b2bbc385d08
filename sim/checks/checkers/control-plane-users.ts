import { managerAccount } from '../../../src/controllers/controller.ts';
import { controllers } from '../../../src/controllers/registry.ts';
import { controllerUser, electedComponentOf, type ApiRequest } from '../../cluster/api-request.ts';

/** The users of the built-in controllers and the scheduler, by their names. */
export const usersOfActors: ReadonlyMap<string, string> = new Map([
  ['kube-scheduler', 'system:kube-scheduler'],
  ...controllers.map(({ name, account = name }): [string, string] => [
    name,
    account === managerAccount ? 'system:kube-controller-manager' : controllerUser(account),
  ]),
]);
const controlPlaneUsers: ReadonlySet<string> = new Set(usersOfActors.values());

/** Reports whether drydock's own actor sent a request. `*` is the component that runs alone. */
export function isFromActor({ user, guest, knowledge }: ApiRequest, actor: string): boolean {
  if (actor === '*') return knowledge !== undefined;
  if (guest !== undefined) return false;
  return actor === 'kubelet' ? user.startsWith('system:node:') : user === usersOfActors.get(actor);
}

/** Reports whether a built-in controller, the scheduler, or a guest with the account of either sent a request. */
export function isFromControlPlane(request: ApiRequest): boolean {
  return electedComponentOf(request) !== undefined || controlPlaneUsers.has(request.user);
}

/**
 * Reports whether a step, a workload, or a program that replaces no component sent a request. A rule about drydock's
 * components must not count such a write, or the changes that it causes.
 */
export function isFromUser({ user, guest, host }: ApiRequest): boolean {
  if (controlPlaneUsers.has(user)) return false;
  if (guest !== undefined || host === 'operator' || !user.startsWith('system:')) return true;
  return user.startsWith('system:serviceaccount:') && !user.startsWith(controllerUser(''));
}
