/** The CSS that this page adds to the theme. */
export const STYLE = `
[hidden], [data-cell]:empty, pre:has(mark:empty), .source:has(span:empty) > i {
  display: none !important;
}
a { color: var(--blue); }
input, button { color: var(--text); font: inherit; accent-color: var(--blue); }
.masthead time { margin-left: auto; }
.card > summary { display: flex; flex-wrap: wrap; align-items: start; gap: 4px 6px; border-radius: 9px; }
.card > summary > b { margin-right: auto; }
.lines > li, .row { padding: 10px 16px; border-top: 1px solid var(--line); }
.lines p + p { margin-top: 2px; }

#filters, fieldset, label, .row header { display: flex; flex-wrap: wrap; align-items: center; gap: 6px; }
#filters { gap: 10px 16px; margin-top: 20px; }
fieldset { padding: 0; border: 0; }
label, [type="search"], .more {
  height: 32px;
  padding: 0 10px;
  border: 1px solid color-mix(in srgb, var(--muted) 50%, var(--surface));
  border-radius: 6px;
  background: var(--surface);
}
label, .more { cursor: pointer; }
label b { color: var(--tone); }
label:has(:checked) { border-color: var(--blue); }
label:has(:focus-visible) { outline: 2px solid var(--blue); }
[type="search"] { flex: 1 1 60%; min-width: 0; }
[type="search"]::placeholder { color: var(--muted); }
#shown { margin-left: auto; }

#groups, .row { display: grid; grid-template-columns: minmax(0, 1fr); gap: 8px; }
.row { gap: 6px; padding-block: 12px; }
.row header b { margin-right: auto; }
.row pre { padding: 8px 12px; border-radius: 6px; background: var(--inset); color: var(--muted); }
.row mark { background: none; color: var(--tone); font-weight: 600; text-decoration: underline; text-underline-offset: 4px; }
.source { font-size: 0.8rem; }
.card > .more { margin: 0 16px 12px; }
`
