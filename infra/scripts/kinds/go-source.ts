// Reads what OpenAPI leaves out from Kubernetes' Go source: pointers, omitempty, the order of fields
// and the names of scalar types. The source is gofmt-formatted, so a line is a field.
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'

const IMPORT = /^(?:\t|import )(?:(\w+) )?"(k8s\.io\/[^"]+)"/gm
const DECLARATION = /^type (\w+) (?:struct ?\{(?:\}|([\s\S]*?)^\})|(= )?(\S+))/gm
const FIELD = /^\t(?:\w+ +)?([^\s/]+) +`[^`]*?json:"([^"]*)"/gm
const INTRODUCED = /\*(\w+)\) APILifecycleIntroduced\(.*\n\treturn 1, (\d+)/g

/** Looks up declarations by their full name, such as `k8s.io/api/core/v1.Pod`. */
export function goSource(gitVersion) {
  const folderOf = memoized((module) => {
    const args = ['mod', 'download', '-json', `${module}@${gitVersion.replace('v1.', 'v0.')}`]
    return JSON.parse(execFileSync('go', args, { cwd: tmpdir(), encoding: 'utf8' })).Dir
  })
  const packageOf = memoized((name) => {
    const [host, module, ...rest] = name.split('/')
    return readPackage(name, path.join(folderOf(`${host}/${module}`), ...rest))
  })
  return (fullName) => {
    const dot = fullName.lastIndexOf('.')
    const found = packageOf(fullName.slice(0, dot)).get(fullName.slice(dot + 1))
    if (found === undefined) throw new Error(`no Go declaration of ${fullName}`)
    return found
  }
}

function memoized(compute) {
  const known = new Map()
  return (key) => known.get(key) ?? known.set(key, compute(key)).get(key)
}

function readPackage(name, folder) {
  const texts = readdirSync(folder)
    .filter((file) => /(?<!_test|\.pb)\.go$/.test(file))
    .map((file) => readFileSync(path.join(folder, file), 'utf8'))
  const declarations = new Map(texts.flatMap((text) => declarationsIn(text, name)))
  for (const [, type, minor] of texts.join('').matchAll(INTRODUCED)) {
    declarations.get(type).since = Number(minor)
  }
  return declarations
}

function declarationsIn(text, home) {
  const imports = new Map(
    [...text.matchAll(IMPORT)].map(([, alias, name]) => [alias ?? path.basename(name), name]),
  )
  const qualified = (type) =>
    type.replace(
      /(?:(\w+)\.)?\b([A-Z]\w*)/g,
      (_, alias, name) => `${alias ? imports.get(alias) : home}.${name}`,
    )
  const fieldOf = ([, type, tag]) => {
    const [name, ...options] = tag.split(',')
    return { name, type: qualified(type), options }
  }
  return [...text.matchAll(DECLARATION)].map(([, name, body = '', equals, type]) => [
    name,
    type
      ? { [equals ? 'alias' : 'underlying']: qualified(type) }
      : { fields: [...body.matchAll(FIELD)].map(fieldOf) },
  ])
}
