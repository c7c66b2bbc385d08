import type { RuntimeImages } from '../../../../src/kubelet/runtime/embedded-runtime.ts';
import { RuntimeError } from '../../../../src/kubelet/runtime/runtime.ts';
import type { Clock } from '../../../../src/platform/clock.ts';

export const privateRegistry = 'private.example';
export const password = 'correct';

/** The images of a node and their registries. Every name exists, and those of `privateRegistry` need the password. */
export class ImageRegistry {
  readonly #present = new Set<string>();

  open(clock: Clock): RuntimeImages {
    const present = this.#present;
    const unpacked = { layers: [], hasIndexes: true, config: { Cmd: ['entrypoint'] } };
    return {
      async pull(image, { always = false, never = false, pulling, keyring } = {}) {
        if (present.has(image) && !always) return image;
        if (never) throw new RuntimeError('ImagePull', `${image} is not present`);
        await pulling?.();
        const isDenied =
          image.startsWith(privateRegistry) &&
          keyring?.(privateRegistry, 'app').some((one) => one.password === password) !== true;
        await clock.sleep(200);
        if (isDenied) throw new RuntimeError('ImagePull', `access to ${image} is denied`);
        present.add(image);
        // Another pod can find the image before its pull returns.
        await clock.sleep(200);
        return image;
      },
      find: (id) => Promise.resolve(present.has(id) ? { id, ...unpacked } : undefined),
      list: () => Array.from(present, (id) => ({ id, tags: [id], digests: [], sizeBytes: 1, pinned: false })),
      usage: () => Promise.resolve({ path: '/data', usedBytes: present.size }),
      remove: (image) => Promise.resolve(void present.delete(image)),
      removeRetiredLayers: () => Promise.resolve(),
    };
  }
}
