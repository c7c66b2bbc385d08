import { binding } from './binding.ts';
import { eviction } from './eviction.ts';
import { log } from './log.ts';
import { part } from './part.ts';
import { proxy } from './proxy.ts';
import { scale } from './scale.ts';
import { status } from './status.ts';
import { command, portForward } from './streams.ts';
import { token } from './token.ts';
import type { SubresourceHandler } from './handler.ts';

/** Keyed by `RESOURCE/NAME`, or by NAME if the handler is the same for all resources. */
export const subresourceHandlers: Readonly<Record<string, SubresourceHandler | undefined>> = {
  'certificatesigningrequests/approval': part,
  'namespaces/finalize': part,
  'pods/attach': command,
  'pods/binding': binding,
  'pods/ephemeralcontainers': part,
  'pods/eviction': eviction,
  'pods/exec': command,
  'pods/log': log,
  'pods/portforward': portForward,
  'pods/resize': part,
  'serviceaccounts/token': token,
  proxy,
  scale,
  status,
};
