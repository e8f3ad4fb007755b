import { sha256 } from '@noble/hashes/sha2.js'
import { toHex, utf8 } from '#shared/bytes.ts'
import { EXAMPLES } from './examples/all.ts'
import { readLink } from './link.ts'
import { type PlaygroundOutcome, stopped } from './outcome.ts'
import { FIELDS, isState, type PlaygroundState } from './state.ts'
import { byId, createContentView } from './ui/dom.ts'
import { PlaygroundInputs } from './ui/inputs.ts'
import { PlaygroundRunner } from './ui/runner.ts'
import { connectSharing, pageUrl } from './ui/share.ts'

/** The bundle of `worker.ts`, put in when the page is written. */
declare const WORKER_SOURCE: string

/** The pause in typing after which the chain runs. */
const PAUSE_MS = 200

const result = byId('result', HTMLElement)
const picker = byId('examples', HTMLSelectElement)
const content = createContentView(result)
const inputs = new PlaygroundInputs(edited)
const runner = new PlaygroundRunner(WORKER_SOURCE, show)
/** The initial state. Its hash keeps saved edits of an earlier page from replacing it. */
const written = byId('inputs', HTMLElement).dataset.state ?? '{}'
const edition = toHex(sha256(utf8(written)))
let pause: number | undefined

function show({ headline, html, findings }: PlaygroundOutcome): void {
  content.replace(html)
  inputs.mark(findings)
  byId('headline', HTMLElement).textContent = headline
  result.setAttribute('aria-busy', 'false')
}

/** Marks the result as outdated and cancels the current run. */
function outdate(): void {
  window.clearTimeout(pause)
  runner.cancel()
  result.setAttribute('aria-busy', 'true')
}

function edited(): void {
  outdate()
  picker.value = ''
  pause = window.setTimeout(() => {
    runner.run(inputs.read())
    remember()
  }, PAUSE_MS)
}

/** The input survives a reload, but stays out of the URL: browsers sync those to their servers. */
function remember(): void {
  history.replaceState({ [edition]: inputs.read() }, '', pageUrl())
}

function fill(state: PlaygroundState): void {
  const example = EXAMPLES.find((each) => FIELDS.every((name) => each.state[name] === state[name]))
  outdate()
  picker.value = example?.title ?? ''
  byId('lesson', HTMLElement).textContent = example?.lesson ?? ''
  content.reset()
  inputs.write(state)
}

function load(state: PlaygroundState): void {
  fill(state)
  runner.run(inputs.read())
}

/** Replaces the input in such a way that Back restores it. */
function navigate(state: PlaygroundState): void {
  remember()
  history.pushState({ [edition]: state }, '', pageUrl())
  load(state)
}

async function restore(): Promise<void> {
  const remembered: unknown = history.state?.[edition]
  if (isState(remembered)) return load(remembered)
  if (location.hash === '') return load(JSON.parse(written))
  // The page is cleared first, so that an old verdict is not mistaken for that of the link.
  fill({})
  const found = await readLink(location.hash)
  if ('state' in found) load(found.state)
  else show(stopped(found.problem))
}

picker.addEventListener('change', () => {
  navigate(EXAMPLES.find(({ title }) => title === picker.value)?.state ?? {})
})
result.addEventListener('click', ({ target }) => {
  if (!(target instanceof HTMLButtonElement)) return
  const { file = '', line, column } = target.dataset
  inputs.reveal({ file, line: Number(line), column: Number(column) })
})
connectSharing(() => inputs.read(), navigate)
window.addEventListener('popstate', restore)
void restore()
