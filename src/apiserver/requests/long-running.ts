import type { RequestInfo } from './request-info.ts';

const longRunningSubresources: ReadonlySet<string> = new Set([
  'attach',
  'exec',
  'log',
  'portforward',
  'proxy',
]);

/**
 * Reports whether the request is for a subresource that lasts as long as the client wants. These bypass flow
 * control. A watch does not, but holds its seat only until it has started.
 */
export function isLongRunning(info: RequestInfo): boolean {
  return (
    info.isResource &&
    info.subresource !== undefined &&
    longRunningSubresources.has(info.subresource.split('/', 1)[0]!)
  );
}
