import type { SubresourceHandler } from './handler.ts';

/** Handles the `status` subresource, which reads the whole object and writes only its status. */
export const status: SubresourceHandler = async (call) => {
  const { info, registry } = call;
  if (info.verb === 'get') return call.respond(await registry.read(info.namespace, call.name));
  return call.write({ scope: 'status', subresource: 'status' });
};
