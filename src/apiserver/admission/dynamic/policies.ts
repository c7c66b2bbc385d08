import { listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { apiVersionOf } from '../../../api/meta/resource.ts';
import { matchesLabelSelector } from '../../../api/meta/selector.ts';
import type { ApiObject, LabelSelector } from '../../../api/types/meta.ts';
import { err, ok } from '../../../base/result.ts';
import type { Result } from '../../../base/result.ts';
import type { AdmissionContext } from '../plugin.ts';
import type { AdmissionRequest } from '../attributes.ts';
import { Expressions } from './expressions.ts';
import { matchedVersion, namespaceOf, registrationResource } from './matching.ts';
import { inVersion } from './request-versions.ts';
import { AccessChecks } from './access-checks.ts';

/** A policy and a binding that match a request. There is one for each parameter object. */
export interface BoundPolicy {
  /** Unique among the policies and webhooks of one request. */
  readonly id: string;
  /** The request, converted to the version that the policy matched. */
  readonly request: AdmissionRequest;
  readonly policy: ApiObject;
  readonly binding: ApiObject;
  readonly spec: JsonMap;
  readonly bindingSpec: JsonMap;
  /** An error if the binding is misconfigured. */
  readonly expressions: Result<Expressions, string>;
}

export const policyKinds = {
  mutating: registrationResource('mutatingadmissionpolicies'),
  validating: registrationResource('validatingadmissionpolicies'),
};

/** Yields the policies and bindings that match a request, ordered by name. */
export async function* boundPolicies(
  context: AdmissionContext,
  request: AdmissionRequest,
  kind: 'validating' | 'mutating',
): AsyncGenerator<BoundPolicy> {
  const { objects } = context;
  const policies = await objects.list(policyKinds[kind]);
  const bindings = await objects.list(registrationResource(`${kind}admissionpolicybindings`));
  const namespace = await namespaceOf(objects, request);
  const accessChecks = new AccessChecks(context.authorization, request.user);
  for (const policy of policies) {
    const spec = specOf(policy);
    const own = bindings.filter((binding) => specOf(binding)['policyName'] === policy.metadata.name);
    if (own.length === 0) continue;
    const version = await matchedVersion(context, request, mapOf(spec['matchConstraints']));
    if (version === undefined) continue;
    const seen = await inVersion(context, request, version);
    for (const binding of own) {
      const bindingSpec = specOf(binding);
      const narrowed = await matchedVersion(context, request, mapOf(bindingSpec['matchResources']));
      if (narrowed === undefined) continue;
      const all = await parametersOf(
        context,
        request,
        mapOf(spec['paramKind']),
        mapOf(bindingSpec['paramRef']),
      );
      const id = `policy/${policy.metadata.name}/${binding.metadata.name}`;
      const bound = { id, request: seen, policy, binding, spec, bindingSpec };
      if (!all.ok) {
        yield { ...bound, expressions: err(`failed to configure binding: ${all.error}`) };
        continue;
      }
      for (const params of all.value) {
        const others = { params, namespace, accessChecks, variables: spec['variables'] };
        yield {
          ...bound,
          id: `${id}/${params?.metadata.uid ?? ''}`,
          expressions: ok(new Expressions(policy, seen, others)),
        };
      }
    }
  }
}

function specOf(object: ApiObject): JsonMap {
  return mapOf((object as unknown as JsonMap)['spec']);
}

/** Resolves a binding's parameter objects. Returns `[undefined]` for a policy without parameters. */
async function parametersOf(
  { objects, registries }: AdmissionContext,
  request: AdmissionRequest,
  paramKind: JsonMap,
  paramRef: JsonMap,
): Promise<Result<readonly (ApiObject | undefined)[], string>> {
  const kind = textOf(paramKind['kind']);
  if (kind === '' || Object.keys(paramRef).length === 0) return ok([undefined]);
  const resource = registries.resources.find(
    (one) => one.kind === kind && apiVersionOf(one) === paramKind['apiVersion'],
  );
  if (resource === undefined) {
    return err(
      `failed to find resource referenced by paramKind: '${textOf(paramKind['apiVersion'])}, Kind=${kind}'`,
    );
  }
  const namespace = textOf(paramRef['namespace']) || request.namespace;
  if (resource.namespaced && namespace === undefined) {
    return err('cannot use namespaced paramRef in policy binding that matches cluster-scoped resources');
  }
  const within = resource.namespaced ? namespace : undefined;
  const name = textOf(paramRef['name']);
  const selector = paramRef['selector'] as LabelSelector | undefined;
  const found =
    name === ''
      ? (await objects.list(resource, within)).filter(({ metadata }) =>
          matchesLabelSelector(selector ?? {}, metadata.labels),
        )
      : [await objects.get(resource, within, name)].filter((one) => one !== undefined);
  if (found.length > 0 || paramRef['parameterNotFoundAction'] === 'Allow') return ok(found);
  return err('no params found for policy binding with `Deny` parameterNotFoundAction');
}

/** Reports whether requests are allowed when the policy cannot be evaluated. */
export function failsOpen({ spec }: Pick<BoundPolicy, 'spec'>): boolean {
  return spec['failurePolicy'] === 'Ignore';
}

export function actionsOf({ bindingSpec }: BoundPolicy): readonly unknown[] {
  return listOf(bindingSpec['validationActions']);
}
