import type { SubresourceHandler } from './handler.ts';

/** Reads the object, and writes the part of it that the subresource is about. */
export const part: SubresourceHandler = async (call, { name }) => {
  const { info, registry } = call;
  if (info.verb === 'get') return call.answer(await registry.read(info.namespace, call.name));
  return call.write(call.changeOf(registry.resource), { scope: 'part', subresource: name });
};
