/** What the script must know about the rows. The controls of the page say the rest. */
export interface ScriptSettings {
  columns: readonly string[]
  /** What the rows are, in the plural. */
  noun: string
  /** Whether rows have places, so that a search for `web.yaml:3` must not find line 30. */
  hasLineNumbers: boolean
}

/**
 * The page's script: it filters and groups the rows, and draws those of open groups. The page gets
 * this function's source text, so the function must use nothing from outside but the DOM. It sets
 * only `textContent`, so no row can inject markup.
 */
export function runDrillDown({ columns, noun, hasLineNumbers }: ScriptSettings): void {
  /** `cells` has an index into `texts` for each column, and `rank` one into `boxes`. */
  type Row = { cells: number[]; rank: number }
  type Group = { name: string; members: Row[]; counts: number[] }

  /** How many groups or rows are drawn at a time, so that typing in the search stays smooth. */
  const BATCH = 50

  function find<Found = HTMLElement>(selector: string, parent: ParentNode = document): Found {
    return parent.querySelector(selector) as Found
  }
  function copyTemplate<Copy = HTMLElement>(id: string): Copy {
    return find('*', find<HTMLTemplateElement>(`#${id}`).content).cloneNode(true) as Copy
  }
  const formatNumber = (number: number) => number.toLocaleString('en-US')

  const form = find<HTMLFormElement>('#filters')
  const search = find<HTMLInputElement>('[name=search]', form)
  const boxes = [...form.querySelectorAll<HTMLInputElement>('[name=status]')]
  const selects = [...form.querySelectorAll('select')]

  const texts: string[] = []
  const getText = (cells: number[], column = '') =>
    texts[cells[columns.indexOf(column)] ?? -1] ?? ''
  const getLines = (cells: number[], column: string) => getText(cells, column).split('\n')
  const packed: (string | number)[][] = JSON.parse(find('#rows').textContent)
  const statuses = boxes.map((box) => box.value)
  const rows: Row[] = packed
    .map((cells) => cells.map((cell) => (typeof cell === 'number' ? cell : texts.push(cell) - 1)))
    .map((cells) => ({ cells, rank: statuses.indexOf(getText(cells, 'status')) }))
    .sort((a, b) => a.rank - b.rank)
  const lowered = texts.map((text) => text.toLowerCase())

  /** Returns for each text whether it has this word. */
  function findWord(word: string): boolean[] {
    const isPlace = hasLineNumbers && /(?<!sha\d+):\d+$/.test(word)
    const goesOn = (rest: string) => isPlace && /^\d/.test(rest)
    return lowered.map((text) => text.includes(word) && !text.split(word).slice(1).every(goesOn))
  }

  /** Returns the rows that match every control but those for the statuses. */
  function findRows(): Row[] {
    // A name that is copied from a message may be cut short, and end in its punctuation.
    const words = search.value.toLowerCase().split(/[:;,)]*(?:[\s…]+|$)/)
    const hits = words.filter(Boolean).map(findWord)
    const wanted = [...selects, ...form.querySelectorAll<HTMLInputElement>('.only :checked')]
      .map(({ name, value }) => ({ name, value }))
      .filter(({ value }) => value !== '')
    return rows.filter(
      ({ cells }) =>
        wanted.every(({ name, value }) => getLines(cells, name).includes(value)) &&
        hits.every((hit) => cells.some((index) => hit[index])),
    )
  }

  function countByStatus(some: Row[]): number[] {
    const counts = boxes.map(() => 0)
    for (const { rank } of some) counts[rank] = (counts[rank] ?? 0) + 1
    return counts
  }

  /** Groups rows by each line of a column, with the most severe group first. */
  function groupRows(some: Row[], column: string): Group[] {
    const groups = new Map<string, Row[]>()
    for (const row of some) {
      for (const name of getLines(row.cells, column)) {
        if (!groups.get(name)?.push(row)) groups.set(name, [row])
      }
    }
    return [...groups]
      .map(([name, members]) => ({ name, members, counts: countByStatus(members) }))
      .sort((a, b) => b.counts.map((count, at) => count - (a.counts[at] ?? 0)).find(Boolean) ?? 0)
  }

  function renderRow(row: Row): HTMLElement {
    const view = copyTemplate('row')
    view.className += ` ${boxes[row.rank]?.dataset.tone}`
    for (const slot of view.querySelectorAll<HTMLElement>('[data-cell]')) {
      slot.textContent = getText(row.cells, slot.dataset.cell)
    }
    return view
  }

  function renderGroup({ name, members, counts }: Group, isOpen: boolean): HTMLElement {
    const view = copyTemplate<HTMLDetailsElement>('group')
    find('b', view).textContent = name
    for (const [at, box] of boxes.entries()) {
      if (!counts[at]) continue
      const badge = find('summary', view).appendChild(document.createElement('span'))
      badge.className = `badge ${box.dataset.tone}`
      badge.textContent = `${formatNumber(counts[at])} ${box.value}`
    }
    const fill = () => drawBatch(view, members, renderRow)
    view.open = isOpen
    if (isOpen) fill()
    else view.addEventListener('toggle', fill, { once: true })
    return view
  }

  function drawBatch<Item>(parent: Element, items: Item[], render: (item: Item) => HTMLElement) {
    const views = items.slice(0, BATCH).map(render)
    parent.append(...views)
    if (items.length <= BATCH) return views
    const more = parent.appendChild(copyTemplate('more'))
    more.textContent = `Show more (${formatNumber(items.length - BATCH)} left)`
    more.onclick = () => {
      more.remove()
      const [first] = drawBatch(parent, items.slice(BATCH), render)
      const target = first?.querySelector('summary') ?? first
      target?.focus()
    }
    return views
  }

  function draw(): void {
    const found = findRows()
    const counts = countByStatus(found)
    for (const [at, label] of form.querySelectorAll('label b').entries()) {
      label.textContent = formatNumber(counts[at] ?? 0)
    }
    const shown = found.filter((row) => boxes[row.rank]?.checked)
    const groups = groupRows(shown, find<HTMLInputElement>('[name=by]:checked', form).value)
    const isOpen = shown.length <= BATCH || groups.length === 1
    find('#shown').textContent =
      `${formatNumber(shown.length)} of ${formatNumber(rows.length)} ${noun}`
    find('#groups').replaceChildren()
    drawBatch(find('#groups'), groups, (group) => renderGroup(group, isOpen))
  }

  for (const select of selects) {
    const names = new Set(rows.flatMap(({ cells }) => getLines(cells, select.name)))
    for (const name of [...names].sort()) select.add(new Option(name, name))
  }
  form.oninput = draw
  form.onsubmit = (event) => event.preventDefault()
  document.onkeydown = (event) => {
    if (event.key !== '/' || event.target === search) return
    event.preventDefault()
    search.focus()
  }
  form.hidden = false
  find('#plain').remove()
  draw()
}
