/** The CSS of the controls and the groups. Each page styles its own rows. */
export const DRILL_DOWN_STYLE = `
[hidden], [data-cell]:empty { display: none !important; }
input, button, select { color: var(--text); font: inherit; accent-color: var(--blue); }
.masthead time { margin-left: auto; }
.card > summary { display: flex; flex-wrap: wrap; align-items: start; gap: 4px 6px; border-radius: 9px; }
.card > summary > b { margin-right: auto; }
.row { border-top: 1px solid var(--line); }

#filters, fieldset, #filters label { display: flex; flex-wrap: wrap; align-items: center; gap: 6px; }
#filters { gap: 10px 16px; margin-top: 20px; }
fieldset { min-width: 0; padding: 0; border: 0; }
#filters :is(label, select, [type="search"]), .more {
  height: 32px;
  padding: 0 10px;
  border: 1px solid color-mix(in srgb, var(--muted) 50%, var(--surface));
  border-radius: 6px;
  background: var(--surface);
}
#filters label, .more { cursor: pointer; }
#filters label b { color: var(--tone); }
#filters :is(label:has(:checked), select:has(option + :checked)) { border-color: var(--blue); }
#filters label:has(:focus-visible) { outline: 2px solid var(--blue); }
select { width: 150px; text-overflow: ellipsis; }
[type="search"] { flex: 1 1 50%; min-width: 0; }
[type="search"]::placeholder { color: var(--muted); }
#shown { margin-left: auto; }

#groups { display: grid; grid-template-columns: minmax(0, 1fr); gap: 8px; }
.card > .more { margin: 0 16px 12px; }
`
