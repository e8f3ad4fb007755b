import type { InputPlace } from '#shared/tools/apiserver/source.ts'
import type { PlaygroundFinding } from '../outcome.ts'
import {
  FIELDS,
  isPane,
  PANE_LABELS,
  type PlaygroundField,
  type PlaygroundState,
} from '../state.ts'
import { byId } from './dom.ts'
import { createEditor, type FieldControl } from './editor.ts'

export class PlaygroundInputs {
  readonly #fields: { name: PlaygroundField; control: FieldControl; tab: HTMLElement }[]

  constructor(onChange: () => void) {
    for (const list of document.querySelectorAll('[role=tablist]')) connectTabs(list)
    this.#fields = FIELDS.map((name) => {
      const element = byId(name, HTMLElement)
      const control = isPane(name)
        ? createEditor(element, PANE_LABELS[name], onChange)
        : formField(element, onChange)
      return { name, control, tab: byId(`${isPane(name) ? name : 'options'}-tab`, HTMLElement) }
    })
  }

  read(): PlaygroundState {
    const entries = this.#fields.map(({ name, control }) => [name, control.read()])
    return Object.fromEntries(entries.filter(([, text]) => text !== ''))
  }

  write(state: PlaygroundState): void {
    for (const { name, control } of this.#fields) control.write(state[name] ?? '')
  }

  /** Underlines findings. A tab shows whether there is input behind it, and whether that has errors. */
  mark(findings: readonly PlaygroundFinding[]): void {
    for (const { tab } of this.#fields) tab.classList.remove('filled', 'failed')
    for (const { name, control, tab } of this.#fields) {
      const own = findings.filter(({ place }) => place?.file === name)
      control.mark(own)
      if (control.read() !== '') tab.classList.add('filled')
      if (own.some(({ severity }) => severity === 'error')) tab.classList.add('failed')
    }
  }

  reveal(place: InputPlace): void {
    const field = this.#fields.find(({ name }) => name === place.file)
    field?.tab.click()
    field?.control.focus(place)
  }
}

function formField(element: HTMLElement, onChange: () => void): FieldControl {
  const field = element instanceof HTMLSelectElement ? element : byId(element.id, HTMLInputElement)
  field.addEventListener('input', onChange)
  return {
    read: () => field.value.trim(),
    write(text) {
      field.value = text
      // A choice from a link that this page does not offer has to become an error, not the default.
      if (field instanceof HTMLSelectElement && field.value !== text)
        field.add(new Option(text, text, false, true))
    },
    mark: ({ length }) => field.setAttribute('aria-invalid', String(length > 0)),
    focus: () => field.focus(),
  }
}

/** Makes a tab list work by pointer and by arrow keys. */
function connectTabs(list: Element): void {
  const tabs = [...list.querySelectorAll('button')]
  const select = (chosen: HTMLElement) => {
    for (const tab of tabs) {
      tab.setAttribute('aria-selected', String(tab === chosen))
      tab.tabIndex = tab === chosen ? 0 : -1
      byId(tab.getAttribute('aria-controls') ?? '', HTMLElement).hidden = tab !== chosen
    }
  }
  for (const [index, tab] of tabs.entries()) {
    tab.addEventListener('click', () => select(tab))
    tab.addEventListener('keydown', (event) => {
      const to = { ArrowLeft: index - 1, ArrowRight: index + 1, Home: 0, End: -1 }[event.key]
      const next = to === undefined ? undefined : tabs.at(to % tabs.length)
      if (next === undefined) return
      event.preventDefault()
      select(next)
      next.focus()
    })
  }
}
