/** The CSS that this page adds for its charts. */
export const STYLE = `
.masthead p { margin-left: auto; }
i { background: var(--tone); print-color-adjust: exact; }
i.admitted, .tiles .admitted span:first-child::before { background: color-mix(in srgb, var(--tone) 40%, var(--surface)); }
i.warned, .tiles .warned span:first-child::before { background: light-dark(#e0a11b, var(--tone)); }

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

.meter { display: flex; height: 4px; margin-top: 5px; }
.meter i { min-width: 2px; }

@container (width < 820px) {
  figure { grid-template-columns: 44px minmax(0, 1fr); }
  .ticks { margin-left: 52px; }
  .ticks :nth-child(2):not(:last-child) { display: none; }
}
`
