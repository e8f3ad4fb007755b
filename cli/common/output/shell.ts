/** Quotes a string for the shell if necessary. */
export function quoteForShell(text: string): string {
  return /^[\w./=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
}

/** One command that prints the YAML documents of all these commands. */
export function joinYamlOutputs(commands: readonly string[]): string {
  // A file need not end with a line break, so the separator gets one of its own.
  const joined = commands.join(" && printf '\\n---\\n' && ")
  return commands.length > 1 ? `{ ${joined}; }` : joined
}
