import type { InputPlace } from '#shared/apiserver/source.ts'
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
import { connectTabs } from './tabs.ts'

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
