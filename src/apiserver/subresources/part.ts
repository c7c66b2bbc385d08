import type { SubresourceHandler } from './handler.ts';

/** Handles a subresource that reads the whole object and writes only one part of it. */
export const part: SubresourceHandler = async (call, { name }) => {
  const { info, registry } = call;
  if (info.verb === 'get') return call.respond(await registry.read(info.namespace, call.name));
  return call.write({ scope: 'part', subresource: name });
};
