import { equalJson } from '../../../src/api/formats/json.ts';
import { isPodReady } from '../../../src/api/pods/state.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { blame, type Diagnosis } from '../../cluster/service-report.ts';
import type { Evidence } from './evidence.ts';
import type { FailedRequest } from './outage-tracker.ts';

export function routesEqually(a: Service, b: Service): boolean {
  return equalJson(a.spec.selector, b.spec.selector) && targetPortsText(a) === targetPortsText(b);
}

/** Explains a failed request that the pods of the Service's previous version would have served. */
export function explainChange(
  before: Service,
  after: Service,
  { tried, diagnosis }: FailedRequest,
  { history }: Evidence,
): Diagnosis | undefined {
  const hasNoEndpoints = tried.length === 0 && diagnosis === undefined;
  if (!hasNoEndpoints && diagnosis?.reason !== 'target-port') return undefined;
  if (!history.selectedBy(before).some((one) => one.deletedMillis === undefined && isPodReady(one.pod)))
    return undefined;
  const subject = `Service ${after.metadata.name}`;
  if (!history.selectedBy(after).some(({ readyMillis }) => readyMillis !== undefined)) {
    const labels = Object.entries(after.spec.selector ?? {})
      .filter(([key, value]) => before.spec.selector?.[key] !== value)
      .map(([key, value]) => `${key}=${value}`);
    return blame(after, {
      reason: 'selector-change',
      cause: `the selector of ${subject} changed to require ${labels.join(',')}, which dropped the running pods before a new one was ready`,
      remedy: 'select only labels that the pods of both versions have',
    });
  }
  const [from, to] = [before, after].map(targetPortsText);
  if (from === to) return undefined;
  return blame(after, {
    reason: 'port-change',
    cause: `the targetPort of ${subject} changed from ${from} to ${to}, which the running pods do not serve`,
    remedy: 'use a targetPort name that the pods of both versions declare',
  });
}

function targetPortsText({ spec: { ports = [] } }: Service): string {
  return ports.map(({ port, targetPort = port }) => targetPort).join(', ');
}
