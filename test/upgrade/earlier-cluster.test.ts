import { sampledReleases } from './builds.ts';
import { testUpgrade } from './local-cluster.ts';

for (const release of sampledReleases.slice(0, -1))
  testUpgrade(release, { basePort: 17_870, loopbackBlock: 69 });
