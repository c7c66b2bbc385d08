import { badRequest, invalid } from '../../api/meta/errors.ts';
import type { FieldError } from '../../api/validation/field-error.ts';
import { isMap, listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { User } from '../authentication/user.ts';
import type { Authorization } from '../authorization/authorization.ts';
import type { Attributes } from '../authorization/authorizer.ts';
import { selectorProblems, selectorsOf } from './review-selectors.ts';
import { reviewResource } from './virtual-resource.ts';
import type { ReviewRequest, ReviewResource } from './virtual-resource.ts';

const group = 'authorization.k8s.io';
const groupVersion = `${group}/v1`;

/**
 * Returns the review resources of authorization.k8s.io: the subject, self-subject and local access reviews,
 * and the rules review.
 */
export function accessReviews(authorization: Authorization): readonly ReviewResource[] {
  const evaluate = async (
    review: ReviewRequest,
    errors: readonly FieldError[],
    user: User,
  ): Promise<JsonMap> => {
    if (errors.length > 0) throw invalid({ group, kind: '' }, '', errors);
    const spec = mapOf(review.object['spec']);
    const { attributes, error } = attributesIn(spec, user);
    const { decision, reason } = await authorization.authorize(attributes);
    const status = {
      allowed: decision === 'allow',
      ...(decision === 'deny' && { denied: true }),
      ...(reason !== '' && { reason }),
      ...(error !== '' && { evaluationError: error }),
    };
    return { ...review.object, status };
  };
  return [
    reviewResource(groupVersion, 'localsubjectaccessreviews', (review) => {
      const { object } = review;
      return evaluate(review, localProblems(object), subjectOf(mapOf(object['spec'])));
    }),
    reviewResource(groupVersion, 'selfsubjectaccessreviews', (review) => {
      const { object, user } = review;
      return evaluate(review, [...attributesProblems(object), ...metadataProblems(object, [])], user);
    }),
    reviewResource(groupVersion, 'selfsubjectrulesreviews', ({ object, user }) => {
      const namespace = textOf(mapOf(object['spec'])['namespace']);
      if (namespace === '') throw badRequest('no namespace on request');
      return rulesReview(authorization, user, namespace);
    }),
    reviewResource(groupVersion, 'subjectaccessreviews', (review) => {
      const { object } = review;
      const errors = [
        ...attributesProblems(object),
        ...subjectProblems(object),
        ...metadataProblems(object, []),
      ];
      return evaluate(review, errors, subjectOf(mapOf(object['spec'])));
    }),
  ];
}

/** Lists what a user may do in a namespace, as far as the authorizers can enumerate it. */
function rulesReview(authorization: Authorization, user: User, namespace: string): JsonMap {
  const { rules, incomplete, error } = authorization.rulesFor(user, namespace);
  const withAny = (part: 'resources' | 'nonResourceURLs') =>
    rules.filter((rule) => (rule[part] ?? []).length > 0);
  return {
    kind: 'SelfSubjectRulesReview',
    apiVersion: groupVersion,
    metadata: {},
    spec: {},
    status: {
      resourceRules: withAny('resources'),
      nonResourceRules: withAny('nonResourceURLs').map(({ verbs, nonResourceURLs }) => ({
        verbs,
        nonResourceURLs,
      })),
      incomplete,
      ...(error !== '' && { evaluationError: error }),
    },
  };
}

function subjectOf(spec: JsonMap): User {
  return {
    name: textOf(spec['user']),
    uid: textOf(spec['uid']),
    groups: listOf(spec['groups']) as readonly string[],
    extra: mapOf(spec['extra']) as User['extra'],
  };
}

/**
 * Converts a review's spec to attributes. `error` describes the parts of selectors that were invalid and
 * ignored.
 */
function attributesIn(
  spec: JsonMap,
  user: User,
): { readonly attributes: Attributes; readonly error: string } {
  const path = spec['nonResourceAttributes'];
  const text = (map: JsonMap, key: string): string => textOf(map[key]);
  if (!isMap(spec['resourceAttributes'])) {
    const { verb, path: requested } = mapOf(path);
    return {
      attributes: { type: 'path', user, verb: textOf(verb), path: textOf(requested) },
      error: '',
    };
  }
  const requested = spec['resourceAttributes'];
  const { requirements, error } = selectorsOf(requested);
  const attributes: Attributes = {
    type: 'resource',
    user,
    verb: text(requested, 'verb'),
    group: text(requested, 'group'),
    version: text(requested, 'version') || '*',
    resource: text(requested, 'resource'),
    subresource: text(requested, 'subresource'),
    namespace: text(requested, 'namespace'),
    name: text(requested, 'name'),
    fieldSelector: requirements,
  };
  return { attributes, error };
}

function attributesProblems(object: JsonMap): FieldError[] {
  const { resourceAttributes, nonResourceAttributes } = mapOf(object['spec']);
  if (isMap(resourceAttributes) && isMap(nonResourceAttributes)) {
    const detail = 'cannot be specified in combination with resourceAttributes';
    return [pathProblem(nonResourceAttributes, detail)];
  }
  if (isMap(resourceAttributes)) return [...selectorProblems(resourceAttributes)];
  if (isMap(nonResourceAttributes)) return [];
  const detail = 'exactly one of nonResourceAttributes or resourceAttributes must be specified';
  return [{ type: 'Invalid', field: 'spec.resourceAttributes', value: null, detail }];
}

function subjectProblems(object: JsonMap): FieldError[] {
  const { user, groups } = mapOf(object['spec']);
  if (textOf(user) !== '' || listOf(groups).length > 0) return [];
  const detail = 'at least one of user or group must be specified';
  return [{ type: 'Invalid', field: 'spec.user', value: '', detail }];
}

function localProblems(object: JsonMap): FieldError[] {
  const { resourceAttributes, nonResourceAttributes } = mapOf(object['spec']);
  const errors = [
    ...attributesProblems(object),
    ...subjectProblems(object),
    ...metadataProblems(object, ['namespace']),
  ];
  const namespace = textOf(mapOf(resourceAttributes)['namespace']);
  if (isMap(resourceAttributes) && namespace !== textOf(mapOf(object['metadata'])['namespace'])) {
    const field = 'spec.resourceAttributes.namespace';
    errors.push({ type: 'Invalid', field, value: namespace, detail: 'must match metadata.namespace' });
  }
  if (isMap(nonResourceAttributes)) {
    errors.push(pathProblem(nonResourceAttributes, 'disallowed on this kind of request'));
  }
  return errors;
}

/** The value uses the field names of kube-apiserver's internal type, as its error does. */
function pathProblem({ path, verb }: JsonMap, detail: string): FieldError {
  const value = { Path: textOf(path), Verb: textOf(verb) };
  return { type: 'Invalid', field: 'spec.nonResourceAttributes', value, detail };
}

function metadataProblems(object: JsonMap, allowed: readonly string[]): FieldError[] {
  const metadata = mapOf(object['metadata']);
  const isEmpty = Object.keys(metadata).every((key) => key === 'managedFields' || allowed.includes(key));
  if (isEmpty) return [];
  const detail = allowed.length === 0 ? 'must be empty' : 'must be empty except for namespace';
  return [{ type: 'Invalid', field: 'metadata', value: metadata, detail }];
}
