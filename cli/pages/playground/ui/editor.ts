import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { yaml } from '@codemirror/lang-yaml'
import { syntaxHighlighting } from '@codemirror/language'
import { setDiagnostics } from '@codemirror/lint'
import { EditorState, type Text } from '@codemirror/state'
import {
  EditorView,
  highlightActiveLine,
  highlightSpecialChars,
  keymap,
  lineNumbers,
  placeholder,
} from '@codemirror/view'
import { classHighlighter } from '@lezer/highlight'
import type { InputPlace } from '#shared/tools/apiserver/source.ts'
import type { PlaygroundFinding } from '../outcome.ts'

/** An editor or a form field. */
export interface FieldControl {
  read(): string
  write(text: string): void
  mark(findings: readonly PlaygroundFinding[]): void
  focus(place: InputPlace): void
}

/** A YAML editor. Tab is left to the browser, so that the keyboard is never trapped. */
export function createEditor(
  parent: HTMLElement,
  label: string,
  onChange: () => void,
): FieldControl {
  const extensions = [
    lineNumbers(),
    history(),
    highlightActiveLine(),
    highlightSpecialChars(),
    keymap.of([...defaultKeymap, ...historyKeymap]),
    yaml(),
    syntaxHighlighting(classHighlighter),
    placeholder(parent.dataset.hint ?? ''),
    EditorView.contentAttributes.of({ 'aria-label': label }),
    EditorView.updateListener.of(({ docChanged }) => docChanged && onChange()),
  ]
  const view = new EditorView({ parent, extensions })
  return {
    read: () => view.state.doc.toString(),
    write(doc) {
      view.setState(EditorState.create({ doc, extensions }))
      view.scrollDOM.scrollTo(0, 0)
    },
    mark(findings) {
      const diagnostics = findings.flatMap(({ place, key, message, severity }) =>
        place ? { ...tokenAt(view.state.doc, place, key), message, severity } : [],
      )
      view.dispatch(setDiagnostics(view.state, diagnostics))
    },
    focus(place) {
      const anchor = tokenAt(view.state.doc, place).from
      view.dispatch({
        selection: { anchor },
        effects: EditorView.scrollIntoView(anchor, { y: 'center' }),
      })
      view.focus()
    },
  }
}

const TOKEN = /^(?:"[^"]*"|'[^']*'|\.?[\w/-]+|[=!<>&|]+|.)/u

/**
 * Finds the range to underline: the word or string at the location, or else one character. A
 * field's location may be that of its value, so a `key` is searched for to the left.
 */
function tokenAt(doc: Text, place: InputPlace, key?: string): { from: number; to: number } {
  const { from, text } = doc.line(Math.max(1, Math.min(place.line, doc.lines)))
  // Columns count code points, and one past the end of the line stands for its last character.
  const start = [...text.slice(0, 2 * place.column)]
    .slice(0, place.column)
    .slice(0, -1)
    .join('').length
  const keyStart = key ? text.lastIndexOf(key, start) : -1
  const at = keyStart < 0 ? start : keyStart
  const [token = ''] = TOKEN.exec(text.slice(at)) ?? []
  return { from: from + at, to: from + at + token.length }
}
