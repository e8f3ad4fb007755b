/** The CSS that this page adds to the theme and the drill-down. */
export const STYLE = `
pre:has(mark:empty), .source:has(span:empty) > i { display: none; }
a { color: var(--blue); }
.lines > li { padding: 10px 16px; border-top: 1px solid var(--line); }
.lines p + p { margin-top: 2px; }
.controls > li { display: flex; flex-wrap: wrap; align-items: center; gap: 2px 10px; padding-block: 6px; }
.controls > li > :last-child { margin-left: auto; }

.causes > li, .cause li { border-top: 1px solid var(--line); }
.cause > summary { display: grid; grid-template-columns: minmax(0, 1fr); gap: 4px; }
.cause > summary::before { top: 10px; }
.cause .title, .subjects { display: flex; flex-wrap: wrap; align-items: baseline; gap: 4px 8px; }
.cause .title > :last-child { margin-left: auto; }
.cause .badge { max-width: 100%; white-space: normal; }
.subjects code { padding: 1px 6px; border: 1px solid var(--line); border-radius: 6px; }
.cause li { margin-left: 32px; padding: 8px 16px 8px 0; }

.row { display: grid; grid-template-columns: minmax(0, 1fr); gap: 6px; padding: 12px 16px; }
.row header { display: flex; flex-wrap: wrap; align-items: center; gap: 6px; }
.row header b { margin-right: auto; }
.row pre { padding: 8px 12px; border-radius: 6px; background: var(--inset); color: var(--muted); }
.row mark { background: none; color: var(--tone); font-weight: 600; text-decoration: underline; text-underline-offset: 4px; }
.source { font-size: 0.8rem; }
`
