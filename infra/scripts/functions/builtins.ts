/** A minified import of one of Node's modules: its names, its namespace or its default export. */
const IMPORT = /import(?:\{([^}]*)\}|\*as ([\w$]+) | ([\w$]+) )from("node:[\w/]+");/g

/**
 * Rewrites a chunk's imports of Node's modules into calls of `require`. An import reads every export
 * of the module, and some of those load further modules that nothing here uses.
 */
export function requireBuiltins(code: string): string {
  const lines: string[] = []
  const rest = code.replace(
    IMPORT,
    (_, names?: string, all?: string, one?: string, id?: string) => {
      const target = names === undefined ? (all ?? one) : `{${names.replaceAll(' as ', ':')}}`
      lines.push(`const ${target}=require(${id});`)
      return ''
    },
  )
  // Like imports, these come before all code that could use them.
  return lines.join('') + rest
}
