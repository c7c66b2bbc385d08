import { describe, expect, it } from 'vitest';

import { renderLineChart, type LineChart } from '../../bench/scheduling/report/line-chart.ts';

function render(lines: LineChart['lines'], isLogX = false) {
  const svg = renderLineChart({ title: 'title', xLabel: 'x', isLogX, lines });
  const all = (pattern: RegExp) => [...svg.matchAll(pattern)].map(([, text]) => text);
  return {
    svg,
    paths: all(/class="line" d="([^"]*)"/g),
    colors: all(/class="line".* stroke="([^"]*)"/g),
    xTicks: all(/text-anchor="middle">([\d.]+)</g).join(' '),
    yTicks: all(/text-anchor="end">([\d.]+)</g).join(' '),
  };
}

describe('renderLineChart', () => {
  it('draws steps between round ticks', () => {
    const { paths, xTicks, yTicks } = render([
      {
        group: 'a',
        points: [
          [0, 0],
          [0.3, 50],
          [0.6, 100],
        ],
      },
    ]);
    expect(paths).toEqual(['M60.0 272.0H380.0V142.0H700.0V12.0']);
    expect([xTicks, yTicks]).toEqual(['0 0.1 0.2 0.3 0.4 0.5 0.6', '0 20 40 60 80 100']);
  });

  it('spaces powers of ten evenly on a logarithmic axis', () => {
    const { paths, xTicks } = render(
      [
        {
          group: 'a',
          points: [
            [0.1, 0],
            [1, 0],
            [10, 0],
          ],
        },
      ],
      true,
    );
    expect(paths).toEqual(['M60.0 272.0H380.0V272.0H700.0V272.0']);
    expect(xTicks).toBe('0.1 1 10');
  });

  it('gives each group one colour and one escaped legend entry', () => {
    const { svg, colors } = render(['<a>', 'b', '<a>'].map((group) => ({ group, points: [[1, 1]] })));
    expect(colors[0]).toBe(colors[2]);
    expect(colors[0]).not.toBe(colors[1]);
    expect(svg.match(/&lt;a>/g)).toHaveLength(1);
  });

  it.each([false, true])('renders a chart without points (logarithmic: %s)', (isLogX) => {
    const { svg, paths } = render([{ group: 'a', points: [] }], isLogX);
    expect(paths).toEqual([]);
    expect(svg).not.toMatch(/NaN|Infinity/);
  });
});
