/** An element's DOM properties, `on…` handlers, and `aria-…` and `data-…` attributes. */
export type Attributes = Readonly<Record<string, unknown>>;
export type Child = Node | string;

/** Creates an element with the given attributes and children. */
export function element<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attributes: Attributes = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[K] {
  const created = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value === undefined || value === false) continue;
    if (name.includes('-')) created.setAttribute(name, String(value));
    else Object.assign(created, { [name]: value });
  }
  created.append(...children);
  return created;
}

/** Creates a table with a caption and a header row. */
export function table(
  caption: string,
  head: readonly string[],
  rows: readonly (readonly Child[])[],
): HTMLElement {
  return element(
    'table',
    {},
    element('caption', {}, caption),
    element('thead', {}, element('tr', {}, ...head.map((text) => element('th', { scope: 'col' }, text)))),
    element(
      'tbody',
      {},
      ...rows.map((cells) => element('tr', {}, ...cells.map((cell) => element('td', {}, cell)))),
    ),
  );
}

/** The elements that `update` keeps, if only their content differs. They have no event handlers. */
const containerTags: ReadonlySet<string> = new Set(['SECTION', 'DIV', 'TABLE', 'TBODY', 'TR', 'TD']);

/**
 * Makes `children` the content of `parent`, but keeps the nodes that are equal already, so that a redraw does
 * not interrupt a click, the focus or a selection of text. Equal nodes must have equivalent event handlers.
 */
export function update(parent: Element, children: readonly Child[]): void {
  for (const [i, child] of children.entries()) {
    const next = typeof child === 'string' ? document.createTextNode(child) : child;
    const current = parent.childNodes[i];
    if (current === undefined) parent.append(next);
    else if (current.isEqualNode(next)) continue;
    else if (containerTags.has(current.nodeName) && current.cloneNode().isEqualNode(next.cloneNode()))
      update(current as Element, [...next.childNodes]);
    else current.replaceWith(next);
  }
  while (parent.childNodes.length > children.length) parent.lastChild!.remove();
}
