/** The colours, type and frame of every page. */
export const THEME = `
:root {
  color-scheme: light dark;
  --page: light-dark(#f5f6f8, #0e1116);
  --surface: light-dark(#ffffff, #161a21);
  --inset: light-dark(#f5f6f8, #1d222b);
  --line: light-dark(#dfe3e9, #2c333f);
  --text: light-dark(#1a2029, #e4e8ee);
  --muted: light-dark(#596373, #9aa5b5);
  --blue: light-dark(#2554c7, #8ab0ff);
  --green: light-dark(#136c3b, #63d297);
  --amber: light-dark(#855400, #ecbb5c);
  --red: light-dark(#b8232f, #ff929a);
  --violet: light-dark(#7038c2, #c6a5ff);
  --mono: 0.78rem / 1.6 ui-monospace, "SF Mono", Menlo, Consolas, "Liberation Mono", monospace;
}
* {
  box-sizing: border-box;
  margin: 0;
}
body {
  background: var(--page);
  color: var(--text);
  font:
    0.875rem / 1.45 -apple-system,
    BlinkMacSystemFont,
    "Segoe UI",
    Inter,
    Roboto,
    Arial,
    sans-serif;
  overflow-wrap: anywhere;
}
h1,
h3,
h4,
h5,
b {
  font-size: inherit;
  font-weight: 600;
}
ul {
  padding: 0;
  list-style: none;
}
code,
pre {
  font: var(--mono);
  white-space: pre-wrap;
}
:focus-visible {
  outline: 2px solid var(--blue);
  outline-offset: -2px;
}
summary {
  position: relative;
  padding: 10px 16px 10px 32px;
  list-style: none;
  cursor: pointer;
  &::-webkit-details-marker {
    display: none;
  }
  &:hover {
    background: var(--inset);
  }
  &::before {
    content: "";
    position: absolute;
    left: 15px;
    width: 5px;
    height: 5px;
    margin-top: 7px;
    border: solid var(--muted);
    border-width: 0 1.5px 1.5px 0;
    rotate: -45deg;
  }
  [open] > &::before {
    rotate: 45deg;
  }
}
.muted {
  color: var(--muted);
  font-weight: 400;
}

/* Verdicts and outcomes choose the colour of what they contain. */
.skipped {
  --tone: var(--muted);
}
.passed,
.admitted {
  --tone: var(--green);
}
.changed {
  --tone: var(--blue);
}
.warned,
.ignored {
  --tone: var(--amber);
}
.denied,
.failed,
.refused {
  --tone: var(--red);
}
.unknown,
.undecided {
  --tone: var(--violet);
}

.badge {
  padding: 1px 8px;
  border-radius: 10px;
  background: color-mix(in srgb, var(--tone) 12%, var(--surface));
  color: var(--tone);
  font-size: 0.75rem;
  font-weight: 600;
  white-space: nowrap;
}
.masthead {
  display: flex;
  flex-wrap: wrap;
  align-items: center;
  gap: 8px 16px;
  min-height: 52px;
  padding: 8px 16px;
  border-bottom: 1px solid var(--line);
  background: var(--surface);
  h1 {
    display: flex;
    align-items: center;
    gap: 6px;
    font-size: 1rem;
  }
  svg {
    width: 24px;
    margin-right: 3px;
    fill: var(--blue);
  }
  path {
    stroke: var(--surface);
    stroke-width: 2.5;
    stroke-linecap: round;
  }
}
.card,
.request {
  overflow: clip;
  border: 1px solid var(--line);
  border-radius: 10px;
  background: var(--surface);
}
.report {
  container-type: inline-size;
  max-width: 1160px;
  margin: 0 auto;
  padding: 16px;
  > * + * {
    margin-top: 12px;
  }
}
.verdict {
  display: grid;
  gap: 10px;
  padding: 16px 18px;
  border-radius: 10px;
  border: 1px solid color-mix(in srgb, var(--tone) 35%, var(--surface));
  background: color-mix(in srgb, var(--tone) 7%, var(--surface));
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: 0 14px;
  }
  h2 {
    color: var(--tone);
    font-size: 1.4rem;
    letter-spacing: -0.01em;
  }
}
`
