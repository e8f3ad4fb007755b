/** Operands are put on lines of their own beyond this width. */
export const LINE_CHARS = 90

/** A CEL string literal. Patterns are raw, so that they read as they do elsewhere. */
export function quoted(text: string): string {
  if (!/^[ -&(-~]*$/.test(text)) return JSON.stringify(text)
  return `${text.includes('\\') ? 'r' : ''}'${text}'`
}

export function celList(texts: readonly string[]): string {
  return `[${texts.map(quoted).join(', ')}]`
}

export function indented(expression: string): string {
  return `  ${expression.replaceAll('\n', '\n  ')}`
}

export function and(operands: readonly string[]): string {
  return joined(operands, '&&', 'true', 'false')
}

export function or(operands: readonly string[]): string {
  return joined(operands, '||', 'false', 'true')
}

export function not(operand: string): string {
  if (operand === 'true' || operand === 'false') return String(operand === 'false')
  return outermost(operand).includes(' ') ? `!(${operand})` : `!${operand}`
}

function joined(all: readonly string[], operator: string, neutral: string, decisive: string) {
  if (all.includes(decisive)) return decisive
  const operands = [...new Set(all)].filter((each) => each !== neutral)
  if (operands.length < 2) return operands[0] ?? neutral
  const other = operator === '&&' ? / \|\|| \?\s/ : / &&| \?\s/
  const parts = operands.map((each) =>
    other.test(outermost(each)) ? `(${each.replaceAll('\n', '\n  ')})` : each,
  )
  const line = parts.join(` ${operator} `)
  return line.length > LINE_CHARS ? parts.join(` ${operator}\n`) : line
}

/** An expression without its strings and without what stands in brackets. */
function outermost(expression: string): string {
  let text = expression.replaceAll(/'[^']*'|"(?:[^"\\]|\\.)*"/g, '')
  for (let before = ''; before !== text;) {
    before = text
    text = text.replaceAll(/\([^()[\]]*\)|\[[^()[\]]*\]/g, '')
  }
  return text
}
