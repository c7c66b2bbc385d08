import crypto from 'node:crypto';

import type { Lifecycle } from './lifecycle.ts';

/** Returns `node:crypto` with the guest's random stream, and without the thread pool. */
export function createCrypto(life: Lifecycle) {
  const { random } = life.environment;
  const unsupported = (name: string) => (): never => life.denyAndThrow(`use crypto.${name}`);
  const randomBytes = (length: number): Buffer => Buffer.from(random.bytes(length));
  const randomFillSync = <T extends NodeJS.TypedArray | ArrayBuffer>(
    target: T,
    offset = 0,
    size?: number,
  ): T => {
    const view = ArrayBuffer.isView(target) ? (target as NodeJS.TypedArray) : new Uint8Array(target);
    const unit = view.BYTES_PER_ELEMENT;
    const length = (size ?? view.length - offset) * unit;
    new Uint8Array(view.buffer, view.byteOffset + offset * unit, length).set(random.bytes(length));
    return target;
  };
  const randomUUID = (): string => {
    const bytes = randomBytes(16);
    bytes[6] = (bytes[6]! & 0x0f) | 0x40;
    bytes[8] = (bytes[8]! & 0x3f) | 0x80;
    return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  };
  const randomInt = (first: number, second?: number): number =>
    second === undefined ? Math.floor(random.float() * first) : first + randomInt(second - first);
  const subtleNames = Object.getOwnPropertyNames(Object.getPrototypeOf(crypto.subtle));
  const subtle = {
    ...Object.fromEntries(subtleNames.map((name) => [name, unsupported(`subtle.${name}`)])),
    async digest(algorithm: string | { readonly name: string }, data: NodeJS.ArrayBufferView | ArrayBuffer) {
      const hash = crypto.createHash(typeof algorithm === 'string' ? algorithm : algorithm.name);
      return new Uint8Array(hash.update(ArrayBuffer.isView(data) ? data : new Uint8Array(data)).digest())
        .buffer;
    },
  };
  const webcrypto = { subtle, randomUUID, getRandomValues: (target: Uint8Array) => randomFillSync(target) };
  const { scryptSync, pbkdf2Sync, hkdfSync, sign, verify } = crypto;
  const withCallbacks = {
    randomBytes,
    pseudoRandomBytes: randomBytes,
    randomInt,
    randomFill: randomFillSync,
  };
  const derivations = { scrypt: scryptSync, pbkdf2: pbkdf2Sync, hkdf: hkdfSync, sign, verify };
  const generators = Object.keys(crypto).filter((name) =>
    /^(generate|checkPrime$)|DiffieHellman|ECDH/.test(name),
  );
  return {
    ...crypto,
    ...Object.fromEntries(generators.map((name) => [name, unsupported(name)])),
    ...Object.fromEntries(
      Object.entries({ ...withCallbacks, ...derivations }).map(([name, run]) => [
        name,
        life.withCallback(run),
      ]),
    ),
    ...webcrypto,
    randomFillSync,
    webcrypto,
  };
}
