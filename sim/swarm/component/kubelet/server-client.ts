import { decodeUtf8, emptyBytes } from '../../../../src/base/bytes.ts';
import { readAll } from '../../../../src/client/server-pool.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Machine } from './machine.ts';
import { address } from './processes.ts';

const { 'serves-requests': rule } = defineRules('kubelet', {
  'serves-requests': "The kubelet's server returns logs and metrics to authorized users, and to no others.",
});

const logPath = '/containerLogs/default/a/main';
export const serverPaths = [
  logPath,
  `${logPath}?follow=1`,
  `${logPath}?previous=1`,
  '/metrics',
  '/runningpods',
  '/stats/summary',
];
/** A user's token is that user's name. Only the first is authorized. */
export const users = ['admin', 'guest'];

/** Returns the action that sends a request to the kubelet's server and checks the response. */
export function createServerClient(machine: Machine) {
  const { run } = machine;
  const specOf = (review: unknown) => (review as { spec: { token?: string; user?: string } }).spec;
  run.api.handlers.set('tokenreviews', (review) => ({
    status: { authenticated: true, user: { username: specOf(review).token } },
  }));
  run.api.handlers.set('subjectaccessreviews', (review) => ({
    status: { allowed: specOf(review).user === 'admin' },
  }));
  return async ({ path, user }: { path: string; user: string }): Promise<void> => {
    if (!machine.host.isUp) return;
    const sentAtMillis = run.world.now;
    const request = { method: 'GET', path, headers: { authorization: `Bearer ${user}` }, body: emptyBytes };
    try {
      const { status, body } = await machine.host.platform.network.http.request(address, request, {
        tls: 'unnamed',
      });
      const text = decodeUtf8(await readAll({ body }));
      const message = (): string => `${user} received ${status} for ${path}: ${text}`;
      if (status === 500) return run.check(rule, !machine.isCalmSince(sentAtMillis), message);
      run.check(rule, (status === 403) === (user !== 'admin'), message);
      if (status === 200 && path.startsWith(logPath) && machine.isCalmSince(0))
        run.check(rule, text === '' || text === 'started\n', message);
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
    }
  };
}
