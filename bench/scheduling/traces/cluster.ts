import { UserError } from '../../../src/base/user-error.ts';
import type { Node } from '../../../src/api/types/node.ts';
import { traceNode } from './objects.ts';

/**
 * Parses a cluster specification. `300x32c256g8gpu` is 300 nodes with 32 cores, 256 GiB and 8 GPUs each. A
 * plus sign separates node types.
 * @throws UserError
 */
export function parseCluster(text: string): readonly Node[] {
  return text.split('+').flatMap((part, kind) => {
    const match = /^([1-9]\d*)x(\d+)c(\d+)g(?:(\d+)gpu)?$/.exec(part);
    if (match === null) {
      throw new UserError(
        `invalid cluster ${JSON.stringify(part)}: expected <nodes>x<cores>c<GiB>g[<GPUs>gpu], such as 300x32c256g8gpu`,
        {
          exitCode: 2,
        },
      );
    }
    const [count, cores, gib, gpus = 0] = match.slice(1).map((digits) => Number(digits ?? 0)) as [
      number,
      number,
      number,
      number,
    ];
    return Array.from({ length: count }, (_, i) =>
      traceNode(`node-${kind}-${String(i).padStart(5, '0')}`, {
        milliCpu: cores * 1000,
        memoryMib: gib * 1024,
        ...(gpus > 0 && { gpus: { count: gpus, model: '' } }),
      }),
    );
  });
}
