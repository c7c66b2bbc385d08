import { describe, expect, it } from 'vitest';

import { renderMetrics } from '../../src/base/metrics-text.ts';
import { Metrics, seriesMax } from '../../src/base/metrics.ts';

describe('a metrics registry', () => {
  it('registers a group once', () => {
    class Group {
      counter;
      constructor(metrics) {
        this.counter = metrics.counter('a_total', 'A.');
      }
    }
    const metrics = new Metrics();
    metrics.group(Group).counter.add();
    metrics.group(Group).counter.add();
    expect(metrics.text()).toContain('a_total 2\n');
  });

  it('counts label values beyond the limit in one series', () => {
    const metrics = new Metrics();
    const family = metrics.counters('a_total', 'A.', ['name']);
    for (let i = 0; i < seriesMax + 5; i++) family.of(`n${i}`).add();
    family.of('n0').add();
    expect(metrics.collect()[0].samples).toHaveLength(seriesMax + 1);
    expect(metrics.text()).toContain('a_total{name="other"} 5\n');
    expect(metrics.text()).toContain('a_total{name="n0"} 2\n');
  });

  it('merges the families of several registries, and adds identical series', () => {
    const families = ['x', 'y'].flatMap((own) => {
      const metrics = new Metrics();
      const family = metrics.counters('a_total', 'A.', ['name']);
      family.of('shared').add(2);
      family.of(own).add();
      return metrics.collect();
    });
    expect(renderMetrics(families)).toBe(
      '# HELP a_total A.\n# TYPE a_total counter\na_total{name="shared"} 4\na_total{name="x"} 1\na_total{name="y"} 1\n',
    );
  });
});
