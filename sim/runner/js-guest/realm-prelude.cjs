'use strict';
// oxlint-disable no-extend-native, no-unused-expressions -- The script evaluates to a function that changes a realm.
({ random, deny, checkMemory, isGuestFile, languageTypes, outer }) => {
  for (const name of languageTypes) {
    const type = globalThis[name];
    const isInstance = (constructor, value) =>
      Function.prototype[Symbol.hasInstance].call(constructor, value);
    Object.defineProperty(type, Symbol.hasInstance, {
      value(value) {
        return (
          isInstance(this, value) || (this.prototype === type.prototype && isInstance(outer[name], value))
        );
      },
    });
  }
  // Node's EventEmitter throws an unhandled error as it is only if it is an instance of the outer Error.
  Object.setPrototypeOf(Error.prototype, outer.Error.prototype);
  Math.random = random;

  // Packages have no memory checks of their own (memory-checks.ts).
  for (const [{ prototype }, name] of [
    [Array, 'push'],
    [Map, 'set'],
    [Set, 'add'],
  ]) {
    const real = prototype[name];
    prototype[name] = function (...args) {
      checkMemory();
      return Reflect.apply(real, this, args);
    };
  }

  // The frames of drydock would make a stack depend on where it is installed.
  Error.prepareStackTrace = (error, frames) =>
    [
      Error.prototype.toString.call(error),
      ...frames.filter((frame) => isGuestFile(frame.getFileName())),
    ].join('\n    at ');

  globalThis.WeakRef = class WeakRef {
    #target;
    constructor(target) {
      this.#target = target;
    }
    deref() {
      return this.#target;
    }
  };
  globalThis.FinalizationRegistry = class FinalizationRegistry {
    register() {}
    unregister() {
      return false;
    }
  };
  Atomics.wait = Atomics.waitAsync = () => deny('wait on the real clock with Atomics.wait');
  const { Module, Instance } = WebAssembly;
  WebAssembly.compile = async (bytes) => new Module(bytes);
  WebAssembly.instantiate = async (source, imports) => {
    if (source instanceof Module) return new Instance(source, imports);
    const module = new Module(source);
    return { module, instance: new Instance(module, imports) };
  };
};
