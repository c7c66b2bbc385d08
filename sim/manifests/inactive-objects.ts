/**
 * Classifies the objects that would act on a real cluster, but have no effect in a run: custom resources without their
 * controller, and what the simulated API server cannot serve. A kind that is not known here may affect requests.
 */

import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { addOnOf } from './add-ons.ts';
import { isGatewayObject } from './gateway-api.ts';

export interface InactiveObject {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** False if its controller is known to neither route nor filter requests. */
  readonly mayAffectRequests: boolean;
}

/** `namespace` applies if the object has none. */
export function inactiveObject(object: NewObject<ApiObject>, namespace = 'default'): InactiveObject {
  const { apiVersion, kind, metadata } = object;
  const isOfDeployer = /\.fluxcd\.io\//.test(apiVersion) || kind === 'AppProject';
  return {
    kind,
    namespace: String(metadata.namespace ?? namespace),
    name: String(metadata.name ?? metadata.generateName),
    mayAffectRequests: addOnOf(object) === undefined && !isOfDeployer,
  };
}

/** Reports whether drydock takes the place of a custom resource's controller. */
export function isReplaced(object: NewObject<ApiObject>): boolean {
  return isFluxSource(object) || (isGatewayObject(object) && /^Gateway(?:Class)?$/.test(object.kind));
}

export function isFluxSource({ apiVersion }: NewObject<ApiObject>): boolean {
  return /^source\.\w+\.fluxcd\.io\//.test(apiVersion);
}
