import { COLUMNS } from './data.ts'

/** Groups or findings that the HTML page draws at a time: keeps typing in its search smooth. */
const PAGE_BATCH_ITEMS = 50

/**
 * Filters and groups the rows, and draws only those that are opened. It is text because a report
 * is made without a bundler. It sets `textContent` only, so no row can bring markup.
 */
export const SCRIPT = String.raw`
const COLUMNS = ${JSON.stringify(COLUMNS)}
const BATCH = ${PAGE_BATCH_ITEMS}
const byId = (id) => document.getElementById(id)
const copyOf = (id) => byId(id).content.firstElementChild.cloneNode(true)
const numberText = (number) => number.toLocaleString('en-US')
const form = byId('filters')
const boxes = [...form.elements.status]
const statuses = boxes.map((box) => box.value)

const texts = []
const rows = JSON.parse(byId('rows').textContent).map((cells) =>
  cells.map((cell) => (typeof cell === 'number' ? cell : texts.push(cell) - 1)))
const lowered = texts.map((text) => text.toLowerCase())
const cell = (row, column) => texts[row[COLUMNS.indexOf(column)]] ?? ''
const ranks = texts.map((text) => statuses.indexOf(text))
const rank = (row) => ranks[row[${COLUMNS.indexOf('status')}]]
rows.sort((a, b) => rank(a) - rank(b))

function matching(query) {
  const words = query.toLowerCase().split(/\s+|(?=:\d)/).filter(Boolean)
  const hits = words.map((word) => lowered.map((text) => text.includes(word)))
  return rows.filter((row) => hits.every((hit) => row.some((number) => hit[number])))
}

function tally(some) {
  const counts = statuses.map(() => 0)
  for (const row of some) counts[rank(row)]++
  return counts
}

function groupsOf(some, column) {
  const groups = new Map()
  for (const row of some) {
    const name = cell(row, column)
    if (!groups.has(name)) groups.set(name, [])
    groups.get(name).push(row)
  }
  const gravestFirst = (a, b) => b.counts.map((count, at) => count - a.counts[at]).find(Boolean) ?? 0
  return [...groups].map(([name, own]) => ({ name, own, counts: tally(own) })).sort(gravestFirst)
}

function badge(at, lead = '') {
  const className = 'badge ' + boxes[at].dataset.tone
  return Object.assign(document.createElement('span'), { className, textContent: lead + statuses[at] })
}

function rowView(row) {
  const view = copyOf('row')
  view.classList.add(boxes[rank(row)].dataset.tone)
  for (const slot of view.querySelectorAll('[data-cell]')) slot.textContent = cell(row, slot.dataset.cell)
  return view
}

function groupView({ name, own, counts }, isOpen) {
  const view = copyOf('group')
  view.querySelector('b').textContent = name
  const badges = counts.flatMap((count, at) => (count ? badge(at, numberText(count) + ' ') : []))
  view.querySelector('summary').append(...badges)
  const fill = () => drawBatch(view, own, rowView)
  view.open = isOpen
  if (isOpen) fill()
  else view.addEventListener('toggle', fill, { once: true })
  return view
}

function drawBatch(parent, items, viewOf) {
  const views = items.slice(0, BATCH).map(viewOf)
  parent.append(...views)
  if (items.length <= BATCH) return views
  const more = parent.appendChild(copyOf('more'))
  more.textContent = 'Show more (' + numberText(items.length - BATCH) + ' left)'
  more.onclick = () => {
    more.remove()
    const [first] = drawBatch(parent, items.slice(BATCH), viewOf)
    const target = first.querySelector('summary') ?? first
    target.focus()
  }
  return views
}

function draw() {
  const found = matching(form.elements.search.value)
  for (const [at, count] of tally(found).entries()) {
    boxes[at].labels[0].querySelector('b').textContent = numberText(count)
  }
  const wanted = boxes.map((box) => box.checked)
  const shown = found.filter((row) => wanted[rank(row)])
  const groups = groupsOf(shown, form.elements.by.value)
  const isOpen = shown.length <= BATCH || groups.length === 1
  byId('shown').textContent = numberText(shown.length) + ' of ' + numberText(rows.length) + ' results'
  byId('groups').replaceChildren()
  drawBatch(byId('groups'), groups, (group) => groupView(group, isOpen))
}

form.oninput = draw
form.onsubmit = (event) => event.preventDefault()
document.onkeydown = (event) => {
  if (event.key !== '/' || event.target === form.elements.search) return
  event.preventDefault()
  form.elements.search.focus()
}
form.hidden = false
byId('plain').remove()
draw()
`
