import { MAX_FOLDED_ITEMS } from '../../../../limits/scan.ts'

/** How much of each list a text report shows. The rest is counted, and `--verbose` shows it. */
export interface Layout {
  /** If false, warnings appear only among the causes. */
  hasWarningExcerpts: boolean
  /** Notices of each type, and images of each cause. */
  items: number
  causes: number
  /** Places of each cause. */
  places: number
  /** Controls that need attention, and policies that are not run. */
  policies: number
}

/** The height of a terminal window on a laptop, in lines. */
const SCREEN_LINES = 50

/** The longest layout. With more causes than it shows, the worst would scroll off the screen. */
export const FULL_LAYOUT: Layout = {
  hasWarningExcerpts: true,
  items: MAX_FOLDED_ITEMS,
  causes: 10,
  places: 2,
  policies: Number.POSITIVE_INFINITY,
}

export const GROUPED_LAYOUT: Layout = { ...FULL_LAYOUT, hasWarningExcerpts: false }

const SHORTEST_LAYOUT = shorten(1, 1)

function shorten(items: number, causes: number): Layout {
  return { hasWarningExcerpts: false, items, causes, places: 1, policies: items }
}

/** Finds the layout that shows the most and fits on a screen. `render` must not use colour. */
export function fitLayout(
  first: Layout,
  columns: number,
  render: (layout: Layout) => Iterable<string>,
): Layout {
  const layouts = new Set([first, GROUPED_LAYOUT, shorten(3, 5), shorten(2, 3), shorten(1, 3)])
  return [...layouts].find((layout) => fitsScreen(render(layout), columns)) ?? SHORTEST_LAYOUT
}

function fitsScreen(pieces: Iterable<string>, columns: number): boolean {
  let height = 0
  for (const piece of pieces) {
    // The report never wraps a file location, so a long one takes several rows of the terminal.
    for (const line of piece.split('\n')) height += Math.ceil(line.length / columns) || 1
    if (height > SCREEN_LINES) return false
  }
  return true
}
