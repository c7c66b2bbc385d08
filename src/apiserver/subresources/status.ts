import type { SubresourceHandler } from './handler.ts';

/** Reads the object, writes its status and nothing else. */
export const status: SubresourceHandler = async (call) => {
  const { info, registry } = call;
  if (info.verb === 'get') return call.respond(await registry.read(info.namespace, call.name));
  return call.write(call.changeOf(registry.resource), { scope: 'status', subresource: 'status' });
};
