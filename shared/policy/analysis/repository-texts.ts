// Neither a tag nor a digest has a slash, and each starts with `:` or `@`. So a text that is found in an
// image's name lies within the registry and the repository if it has neither sign after its last slash.

const HOST = /^(?:localhost|[\w-]+(?:\.[\w-]+)+)(?::\d+)?$/

/** True for a registry, as in `ghcr.io` or `localhost:5000`. */
export function isHost(text: string): boolean {
  return HOST.test(text)
}

/** True if `name.startsWith(text)` depends on no tag or digest. */
export function isRepositoryPrefix(text: string): boolean {
  return isHost(text) || !/[:@][^/]*$/.test(text)
}

/**
 * True if `name.contains(text)` depends on no tag or digest. Without a slash, a tag could hold the
 * text, unless that has a character which no name has, as the `$(` of a parameter does.
 */
export function isRepositoryPart(text: string): boolean {
  return /[^\w.:@/[\]-]/.test(text) || (text.includes('/') && isRepositoryPrefix(text))
}

/** A match ends with the name's start or a slash, and then only with characters of a repository. */
const ENDS_IN_REPOSITORY = /[/^][\w-]*$/

/**
 * True if `name.matches(pattern)` certainly depends on no tag or digest. Each escape, class and group is
 * reduced to `x` for what a repository can hold, to `/x` for what ends in one, or else to `#`.
 */
export function isRepositoryPattern(pattern: string): boolean {
  // People seldom escape the dots of a host.
  if (pattern.startsWith('^') && isHost(pattern.slice(1))) return true
  let rest = pattern
    .replace(/\\./g, (escaped) => ({ '\\/': '/', '\\.': 'x', '\\-': 'x' })[escaped] ?? '#')
    .replace(/\[(?:a-z|0-9|[a-z\d_.])+-?\][+*]?/g, 'x')
    .replace(/\[[^\]]*\]/g, '#')
    .replace(/^\(\?i\)/, '')
    .replaceAll('(?:', '(')
  if (pattern.includes('\\Q') || rest.includes(']')) return false
  for (let before = ''; before !== rest;) {
    before = rest
    rest = rest.replace(/\(([^()]*)\)/g, (_, group: string) => reduceGroup(group.split('|')))
  }
  // Whatever is left of a name matches a final `.*`, and something is always left after a slash.
  return rest
    .split('|')
    .every((each) => ENDS_IN_REPOSITORY.test(each.replace(/(?:\.\*|(?<=\/)\.\+)\$?$/, '')))
}

function reduceGroup(choices: readonly string[]): string {
  if (choices.every((each) => /^[\w-]*$/.test(each))) return 'x'
  return choices.every((each) => ENDS_IN_REPOSITORY.test(each)) ? '/x' : '#'
}
