/** The cases that justify and bound an exemption. */
import { expect, it, onTestFinished, vi } from 'vitest';

import { Exemptions, type Exemption } from '../../../../sim/cluster/exemptions.ts';

/** Runs a scenario or a checker, and returns the messages of its violations. */
type Case = () => readonly string[] | Promise<readonly string[]>;

export interface ExemptionCases {
  /** Matches the violation that the exemption prevents. */
  readonly violation: RegExp;
  /** Passes, and fails if the exemption is withheld. */
  readonly needs: Case;
  /** As `needs`, but the cause concerns another object. */
  readonly otherObject: Case;
  /** As `needs`, but outside the time for which the cause is an excuse. */
  readonly otherTime: Case;
}

export type CasesOfExemptions = Partial<Record<Exemption, ExemptionCases>>;

function withhold(withheld: string): void {
  const { grant } = Exemptions.prototype;
  const spy = vi.spyOn(Exemptions.prototype, 'grant').mockImplementation(function (name, ...rest) {
    return name !== withheld && grant.call(this, name, ...rest);
  });
  onTestFinished(() => spy.mockRestore());
}

export function testExemption(name: string, { violation, needs, otherObject, otherTime }: ExemptionCases) {
  const violated = expect.arrayContaining([expect.stringMatching(violation)]);

  it('is needed', async () => {
    expect(await needs()).toEqual([]);
    withhold(name);
    expect(await needs()).toEqual(violated);
  });

  it('does not cover another object', async () => {
    expect(await otherObject()).toEqual(violated);
  });

  it('does not cover another time', async () => {
    expect(await otherTime()).toEqual(violated);
  });
}
