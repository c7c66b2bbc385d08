/** Whether the steps, behaviours, workloads and expectations of a scenario file took effect in a run. */

/** True if something took effect, or else the reason why it did not, such as `no request matched`. */
export type EffectResult = true | string;

/** A function is called when the run has ended. It must not change the run. */
export type Effect = EffectResult | (() => EffectResult);

/** Ends the reason of a step that is not a gap if its scenario also runs on real processes. */
export const onlyOnRealHosts = 'it acts only on real hosts';

export const notStartedText = 'the run ended before the step started';
export const notCompleteText = 'the run ended before the step was complete';

/** A part of a scenario file. */
export interface Item {
  readonly kind: 'step' | 'behaviour' | 'workload' | 'expectation';
  readonly name: string;
  readonly line: number;
  /** Set if the run is complete even if the item has no effect. */
  readonly isOptional?: boolean;
  /** Why the API denied the step, if that was expected or allowed. */
  readonly denial?: string;
}

export interface ItemEffect extends Item {
  /** An expectation takes effect if the run could have violated it. */
  readonly tookEffect: boolean;
  /** Why the item did not take effect. */
  readonly reason?: string;
}

export function resultOf(effect: Effect): EffectResult {
  return typeof effect === 'function' ? effect() : effect;
}

/** Takes effect if all parts do. Otherwise it has the first reason. */
export function allEffects(parts: readonly Effect[]): Effect {
  return () => parts.map(resultOf).find((result) => result !== true) ?? true;
}

/** Returns an effect that has `reason` until `occur` is called. */
export function pendingEffect(reason: string): { readonly effect: Effect; readonly occur: () => void } {
  let result: EffectResult = reason;
  return { effect: () => result, occur: () => void (result = true) };
}

export function itemEffect(item: Item, effect: Effect): ItemEffect {
  const result = resultOf(effect);
  return result === true ? { ...item, tookEffect: true } : { ...item, tookEffect: false, reason: result };
}

export function isGap({ tookEffect, isOptional }: ItemEffect): boolean {
  return !tookEffect && isOptional !== true;
}
