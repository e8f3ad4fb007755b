/**
 * CI runners obey a log line that starts with `::`, even after blanks, or has `##[` or `##vso[`
 * anywhere. The escapes do not change the value of a JSON or double-quoted YAML string.
 */
export function withoutCommands(lines: string): string {
  const text = lines.includes('::') ? lines.replaceAll(/^([^\S\n]*)::/gm, '$1\\u003a:') : lines
  return text.includes('##') ? text.replaceAll(/##(?=(vso)?\[)/gi, '#\\u0023') : text
}
