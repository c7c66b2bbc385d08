import { releases } from './builds.ts';
import { testUpgrade } from './local-cluster.ts';

testUpgrade(releases.at(-1), { basePort: 17_840, loopbackBlock: 65 });
