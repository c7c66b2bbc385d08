import type { ApiObject } from '../../api/types/meta.ts';
import type { AdmissionContext, AdmissionPlugin } from './admission.ts';
import { defaultOf } from './cached-objects.ts';
import { isAbout } from './requests.ts';

const ingressClasses = { group: 'networking.k8s.io', version: 'v1', resource: 'ingressclasses' } as const;
/** How an ingress named its class before there was a field for it. */
const classAnnotation = 'kubernetes.io/ingress.class';

interface Ingress extends ApiObject {
  readonly spec?: { readonly ingressClassName?: string };
}

/** An ingress that names no class gets the cluster's default. */
export function defaultIngressClass({ objects }: AdmissionContext): AdmissionPlugin {
  return {
    handles: (request) =>
      request.operation === 'CREATE' && isAbout(request, ingressClasses.group, 'ingresses'),
    async mutate({ object }) {
      const ingress = object as Ingress;
      const named = ingress.metadata.annotations?.[classAnnotation] ?? ingress.spec?.ingressClassName;
      if (named !== undefined) return ingress;
      const found = defaultOf(await objects.list(ingressClasses), [
        'ingressclass.kubernetes.io/is-default-class',
      ]);
      if (found === undefined) return ingress;
      return { ...ingress, spec: { ...ingress.spec, ingressClassName: found.metadata.name } } as Ingress;
    },
  };
}
