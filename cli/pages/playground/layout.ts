import { renderMasthead } from '#shared/tools/reports/html/page.ts'
import { escapeHtml, html, type Markup } from '#shared/tools/reports/html/template.ts'
import { OPTION_CHOICES, OPTION_DEFAULTS } from './engine/options.ts'
import { EXAMPLE_GROUPS } from './examples/all.ts'
import {
  FIELDS,
  isPane,
  OPTION_LABELS,
  PANE_LABELS,
  type PaneName,
  type PlaygroundState,
  type RequestOptionName,
} from './state.ts'

/** What an empty editor says. */
const HINTS: Record<PaneName, string> = {
  object: 'The manifest to admit, as YAML or JSON',
  old: 'The stored object, which makes the request an UPDATE',
  patch: 'A patch for the object, as for kubectl patch',
  cluster: 'Webhook configurations, policies, bindings, params, Namespaces and CRDs',
  answers: 'webhook.example.com: allow, deny, timeout, down, or {patch: […]}',
}

const SHARING = html`<dialog id="sharing" aria-labelledby="sharing-title">
  <h2 id="sharing-title">Share</h2>
  <p class="muted">The link itself holds the input, with placeholders for cluster tokens and the values of Secrets. Nothing is uploaded.</p>
  <div class="entry">
    <label>Link to this input <input id="link" readonly></label>
    <button id="copy" class="button primary" autofocus>Copy</button>
  </div>
  <form id="opening" class="entry">
    <label>Link from another computer <input id="received" autocomplete="off" spellcheck="false" required></label>
    <button class="button">Open</button>
  </form>
  <form method="dialog" class="entry">
    <p id="sharing-status" role="status"></p>
    <button class="button">Close</button>
  </form>
</dialog>`

/** The body of the page, before its script has run. `licences` are those of the bundled libraries. */
export function renderLayout(state: PlaygroundState, licences: readonly string[]): Markup {
  const whole = (text: string): Markup => ({ html: escapeHtml(text) })
  return html`${renderMasthead('playground', toolbar())}
    <main class="playground">
      <section id="inputs" aria-label="Input" data-state="${whole(JSON.stringify(state))}">
        ${requestPanel()}${editorPanel('cluster')}${editorPanel('answers')}
      </section>
      <section class="output" aria-label="Result">
        <noscript>The playground needs JavaScript.</noscript>
        <p id="lesson"></p>
        <p id="headline" role="status"></p>
        <div id="result" class="report" aria-busy="true"></div>
        <details class="licences muted">
          <summary>Open-source licences</summary>
          ${licences.map((text) => html`<pre>${whole(text)}</pre>`)}
        </details>
      </section>
    </main>
    ${SHARING}`
}

function toolbar(): Markup {
  const groups = Object.entries(EXAMPLE_GROUPS).map(
    ([label, examples]) => html`<optgroup label="${label}">
      ${examples.map(({ title }) => html`<option>${title}</option>`)}
    </optgroup>`,
  )
  return html`<select id="examples" aria-label="Example" autocomplete="off">
      <option value="" disabled selected>Choose an example…</option>
      ${groups}
      <option>Start empty</option>
    </select>
    <p class="promise muted">Runs in this tab. Nothing is sent anywhere.</p>
    <button id="share" class="button primary">Share</button>`
}

function requestPanel(): Markup {
  const tab = (name: string, label: string) => html`<button
    role="tab" id="${name}-tab" aria-controls="${name}"
    aria-selected="${String(name === 'object')}" tabindex="${name === 'object' ? 0 : -1}">${label}</button>`
  const panel = (name: string) =>
    html`id="${name}" role="tabpanel" aria-labelledby="${name}-tab" ${name !== 'object' && 'hidden'}`
  const panes = ['object', 'old', 'patch'] as const
  return html`<div class="panel">
    <div class="strip" role="tablist" aria-label="Request">
      ${panes.map((name) => tab(name, PANE_LABELS[name]))}${tab('options', 'Options')}
    </div>
    ${panes.map((name) => html`<div class="editor" ${panel(name)} data-hint="${HINTS[name]}"></div>`)}
    <div class="options" ${panel('options')}>${FIELDS.map((name) => !isPane(name) && optionField(name))}</div>
  </div>`
}

function editorPanel(name: PaneName): Markup {
  return html`<div class="panel">
    <div class="strip"><h2 id="${name}-tab">${PANE_LABELS[name]}</h2></div>
    <div class="editor" id="${name}" data-hint="${HINTS[name]}"></div>
  </div>`
}

function optionField(name: RequestOptionName): Markup {
  const choices = OPTION_CHOICES[name]?.map((choice) => html`<option>${choice}</option>`)
  const control = choices
    ? html`<select id="${name}" autocomplete="off"><option value="">${OPTION_DEFAULTS[name]}</option>${choices}</select>`
    : html`<input id="${name}" placeholder="${OPTION_DEFAULTS[name]}" autocomplete="off" spellcheck="false">`
  return html`<div><label for="${name}">${OPTION_LABELS[name]}</label>${control}</div>`
}
