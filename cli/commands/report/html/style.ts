/** The CSS that this page adds to the theme. */
export const STYLE = `
.masthead p { margin-left: auto; }
.card > header { padding: 14px 16px 12px; }
.card > header p { max-width: 110ch; }
.card h2 { margin-bottom: 2px; font-size: 1rem; font-weight: 600; }
i, .tiles span:first-child::before { background: var(--tone); print-color-adjust: exact; }
i.admitted, .tiles .admitted span:first-child::before { background: color-mix(in srgb, var(--tone) 40%, var(--surface)); }
i.warned, .tiles .warned span:first-child::before { background: light-dark(#e0a11b, var(--tone)); }

.tiles { display: grid; grid-template-columns: repeat(4, 1fr); gap: 12px; }
.tiles li { display: grid; align-content: space-between; padding: 12px 16px; }
.tiles b { color: var(--tone); font-size: 1.75rem; letter-spacing: -0.02em; }
.tiles span:first-child::before { content: ""; display: inline-block; width: 10px; height: 10px; margin-right: 7px; border-radius: 2px; }

.chart { padding: 0 16px 14px; font-size: 0.75rem; }
figure { display: grid; grid-template: auto 130px / 56px minmax(0, 1fr); gap: 6px 8px; }
figure + figure { grid-template-rows: auto 90px; margin-top: 16px; }
figcaption { grid-area: 1 / 2; font-weight: 600; }
.scale { grid-area: 2 / 1; display: grid; align-content: space-between; margin-block: -0.7em; text-align: right; white-space: nowrap; }
.bars {
  grid-area: 2 / 2;
  display: flex;
  justify-content: space-around;
  gap: 0.2%;
  border-block: 1px solid var(--line);
  background: linear-gradient(var(--line) 0 0) center / 100% 1px no-repeat;
}
.bars span { display: flex; flex: 1; flex-direction: column-reverse; max-width: 160px; }
.bars span:hover { background: color-mix(in srgb, var(--muted) 15%, transparent); }
.bars i { min-height: 2px; }
.ticks { display: flex; justify-content: space-between; gap: 12px; margin: 6px 0 0 64px; }
.ticks :only-child { margin-inline: auto; }

table { width: 100%; border-collapse: collapse; }
th, td { padding: 8px 16px; border-top: 1px solid var(--line); font-weight: 400; text-align: left; vertical-align: top; }
thead th { background: var(--inset); color: var(--muted); font-size: 0.75rem; font-weight: 600; }
.figure { width: 150px; padding-left: 0; font-variant-numeric: tabular-nums; text-align: right; white-space: nowrap; }
td:is(.denied, .undecided, .warned, .changed) { color: var(--tone); font-weight: 600; }
td.none { color: var(--muted); }
.reason { padding-left: 16px; }
.meter { display: flex; height: 4px; margin-top: 5px; }
.meter i { min-width: 2px; }
.chips { display: flex; flex-wrap: wrap; gap: 6px; padding: 0 16px 12px; }
.chips li { padding: 2px 10px; border: 1px solid var(--line); border-radius: 12px; }
.chips b { margin-left: 4px; color: var(--tone); }
.more, .foot { display: block; padding: 8px 16px; border-top: 1px solid var(--line); }
.more { color: var(--blue); cursor: pointer; }
.more input { accent-color: var(--blue); vertical-align: -2px; }
.more:has(:focus-visible) { outline: 2px solid var(--blue); outline-offset: -2px; }
@media screen { .card:not(:has(:checked)) .later { display: none; } }
@media print { .more { display: none; } }

@container (width < 820px) {
  .tiles { grid-template-columns: 1fr 1fr; font-size: 0.75rem; }
  .tiles li { padding-inline: 12px 4px; }
  figure { grid-template-columns: 44px minmax(0, 1fr); }
  .ticks { margin-left: 52px; }
  .ticks :nth-child(2):not(:last-child), thead, td.none { display: none; }
  table, tbody { display: block; }
  tr { display: flex; flex-wrap: wrap; gap: 4px 14px; padding: 10px 16px; border-top: 1px solid var(--line); }
  th, td, .figure { width: auto; padding: 0; border: 0; }
  th { flex: 1 0 100%; }
  td::before { content: attr(data-label) " "; color: var(--muted); font-weight: 400; }
}
`
