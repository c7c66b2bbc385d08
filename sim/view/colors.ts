/**
 * The page's colours. They are read from its style sheet, so that the light and dark themes are defined in
 * one place.
 */
export interface Colors {
  readonly text: string;
  readonly faint: string;
  readonly line: string;
  readonly panel: string;
  readonly accent: string;
  readonly bad: string;
  readonly fault: string;
  readonly message: string;
  readonly roles: Readonly<Record<string, string>>;
  readonly down: string;
}

export function colorsOf(root: HTMLElement): Colors {
  const style = getComputedStyle(root);
  const read = (name: string): string => style.getPropertyValue(`--${name}`).trim();
  return {
    text: read('text'),
    faint: read('faint'),
    line: read('line'),
    panel: read('panel'),
    accent: read('accent'),
    bad: read('bad'),
    fault: read('fault'),
    message: read('message'),
    roles: {
      leader: read('leader'),
      candidate: read('candidate'),
      'pre-candidate': read('candidate'),
      follower: read('follower'),
    },
    down: read('down'),
  };
}

/** Returns a stable colour for a term that differs clearly from those of adjacent terms. */
export function termColor(term: number): string {
  return `hsl(${(term * 137.5) % 360} 55% 55%)`;
}
