# Invented sensitivities for synergy.ts. Each key is a multiple of the job's request, and each value a speed.
jobs:
  - labels: { model: image } # limited by preprocessing and by the cache of its data set
    cpuSpeed: { 2: 1.7, 3: 2 }
    memorySpeed: { 0.5: 0.8, 1.5: 1.2 }
  - labels: { model: language } # limited by its GPUs
    cpuSpeed: { 0.25: 1 }
    memorySpeed: { 0.5: 1 }
