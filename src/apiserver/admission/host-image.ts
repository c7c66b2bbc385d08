import { admitsHostImage, hostImage, hostImageUsersOf, labelCommandOf } from '../../api/pods/host-image.ts';
import { podSpecOf, templatePath } from '../../api/pods/template-path.ts';
import { namespaces } from './cached-objects.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import { forbiddenRequest } from './requests.ts';

/**
 * Rejects a pod that starts to use the image `host` outside a privileged namespace, and warns about a template whose
 * pods it will reject. A pod that already uses the image can still be updated.
 */
export function restrictHostImage({ objects }: AdmissionContext): AdmissionPlugin {
  return {
    handles: ({ operation, resource, subresource }) =>
      (operation === 'CREATE' || operation === 'UPDATE') &&
      (subresource === '' || subresource === 'ephemeralcontainers') &&
      ((resource.group === '' && resource.resource === 'pods') || templatePath(resource) !== undefined),
    async validate(request) {
      const { resource, namespace: name = '' } = request;
      const isPod = templatePath(resource) === undefined;
      const known = isPod ? hostImageUsersOf(podSpecOf(resource, request.old)) : [];
      const users = hostImageUsersOf(podSpecOf(resource, request.object)).filter(
        (each) => !known.includes(each),
      );
      if (users.length === 0) return;
      const namespace = await objects.find(namespaces, undefined, name);
      if (namespace !== undefined && admitsHostImage(namespace)) return;
      const problem = `${users.join(' and ')} must not use the image "${hostImage}" outside a privileged namespace, because it has the node's files: use another image, or run \`${labelCommandOf(name)}\``;
      if (isPod) throw forbiddenRequest(request, problem);
      request.warn(`its pods will be rejected: ${problem}`);
    },
  };
}
