import { pickHost, step, type SwarmFault } from '../fault.ts';
import { formatMillis } from '../../scenario/scenario-text.ts';

/** Faults of host clocks. */
export const clockFaults: readonly SwarmFault[] = [
  {
    name: 'clock jump',
    generate(context) {
      const millis = context.random.between(-60_000, 60_000);
      const jump = `${millis < 0 ? '-' : '+'}${formatMillis(Math.abs(millis))}`;
      return [step(context.atMillis, { clock: { host: pickHost(context), jump } })];
    },
  },
  {
    name: 'clock rate',
    generate: (context) => [
      step(context.atMillis, {
        clock: { host: pickHost(context), rate: Math.round(context.random.between(900, 1100)) / 1000 },
      }),
    ],
  },
  {
    name: 'clock strobe',
    generate: (context) => [
      step(context.atMillis, {
        clock: {
          host: pickHost(context),
          strobe: {
            by: formatMillis(context.random.between(1, 5000)),
            every: formatMillis(context.random.between(10, 200)),
            for: formatMillis(context.random.between(200, 3000)),
          },
        },
      }),
    ],
  },
];
