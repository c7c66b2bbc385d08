import { describe, expect, it } from 'vitest';

import { Harness } from '../harness.ts';
import type { CallOptions, Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const reviews = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' };

async function selfReview(h: Harness, headers: Readonly<Record<string, string>>, options: CallOptions = {}) {
  return h.call('POST', reviews, review, { headers, ...options });
}

const userOf = (response: { json: Json }): Json => response.json['status']?.userInfo as Json;

describe('impersonation', () => {
  it('acts as another user, with the groups that the name implies', async () => {
    const h = await Harness.start();
    expect(userOf(await selfReview(h, { 'impersonate-user': 'eve' }))).toEqual({
      username: 'eve',
      groups: ['system:authenticated'],
    });
    const extra = { 'impersonate-extra-acme.io%2fscopes': 'a', 'impersonate-uid': 'u-7' };
    expect(
      userOf(await selfReview(h, { 'impersonate-user': 'eve', 'impersonate-group': 'g', ...extra })),
    ).toEqual({
      username: 'eve',
      uid: 'u-7',
      groups: ['g', 'system:authenticated'],
      extra: { 'acme.io/scopes': ['a'] },
    });
    const bot = await selfReview(h, { 'impersonate-user': 'system:serviceaccount:ns:bot' });
    expect(userOf(bot)['groups']).toEqual([
      'system:serviceaccounts',
      'system:serviceaccounts:ns',
      'system:authenticated',
    ]);
    const node = await selfReview(h, { 'impersonate-user': 'system:node:n' });
    expect(userOf(node)['groups']).toEqual(['system:nodes', 'system:authenticated']);
  });

  it('requires the legacy verb, or permissions on both the identity and the request', async () => {
    const h = await Harness.start();
    const rbac = '/apis/rbac.authorization.k8s.io/v1';
    const grant = async (name: string, rules: Json[]) => {
      const metadata = { name };
      const apiVersion = 'rbac.authorization.k8s.io/v1';
      await h.must('POST', `${rbac}/clusterroles`, { apiVersion, kind: 'ClusterRole', metadata, rules });
      const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name };
      const subjects = [{ kind: 'User', name }];
      const kind = 'ClusterRoleBinding';
      await h.must('POST', `${rbac}/clusterrolebindings`, { apiVersion, kind, metadata, roleRef, subjects });
    };
    await grant('old', [
      { apiGroups: [''], resources: ['users'], resourceNames: ['eve'], verbs: ['impersonate'] },
    ]);
    await grant('new', [
      { apiGroups: ['authentication.k8s.io'], resources: ['users'], verbs: ['impersonate:user-info'] },
      {
        apiGroups: ['authentication.k8s.io'],
        resources: ['selfsubjectreviews'],
        verbs: ['impersonate-on:user-info:create'],
      },
    ]);
    await settle();
    const as = (user: string, wanted: string) =>
      selfReview(h, { 'impersonate-user': wanted }, { identity: { user, groups: [] } });
    expect((await as('old', 'eve')).status).toBe(201);
    expect((await as('old', 'bob')).json['message']).toBe(
      'users "bob" is forbidden: User "old" cannot impersonate resource "users" in API group "" at the cluster scope',
    );
    expect((await as('new', 'bob')).status).toBe(201);
    const pods = await h.call('GET', '/api/v1/pods', undefined, {
      headers: { 'impersonate-user': 'bob' },
      identity: { user: 'new', groups: [] },
    });
    expect(pods.json['message']).toContain('cannot impersonate-on:user-info:list resource "pods"');
  });

  it('rejects a group without a user', async () => {
    const h = await Harness.start();
    expect((await selfReview(h, { 'impersonate-group': 'g' })).json).toMatchObject({
      code: 400,
      message:
        'requested &user.DefaultInfo{Name:"", UID:"", Groups:[]string{"g"}, Extra:map[string][]string(nil)} without impersonating a user name',
    });
  });
});
