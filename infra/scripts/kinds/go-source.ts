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

export interface Field {
  /** Its name in JSON, which is empty for an embedded struct. */
  name: string
  type: string
  options: string[]
}

/** It has one of `alias`, `underlying` and `fields`. */
interface Declaration {
  alias?: string
  underlying?: string
  fields?: Field[]
  /** The minor version of Kubernetes that introduced the kind. */
  since?: number
}

/** Looks up a declaration by its full name, such as `k8s.io/api/core/v1.Pod`. Throws if there is none. */
export type DeclarationOf = (fullName: string) => Declaration

export function goSource(gitVersion: string): DeclarationOf {
  const folders = new Map<string, string>()
  const packages = new Map<string, Map<string, Declaration>>()
  const download = (module: string): string => {
    const args = ['mod', 'download', '-json', `${module}@${gitVersion.replace('v1.', 'v0.')}`]
    return JSON.parse(execFileSync('go', args, { cwd: tmpdir(), encoding: 'utf8' })).Dir
  }
  const load = (name: string) => {
    const [host, module, ...rest] = name.split('/')
    const folder = folders.getOrInsertComputed(`${host}/${module}`, download)
    return readPackage(name, path.join(folder, ...rest))
  }
  return (fullName) => {
    const dot = fullName.lastIndexOf('.')
    const found = packages
      .getOrInsertComputed(fullName.slice(0, dot), load)
      .get(fullName.slice(dot + 1))
    if (found === undefined) throw new Error(`no Go declaration of ${fullName}`)
    return found
  }
}

function readPackage(name: string, folder: string): Map<string, Declaration> {
  const texts = readdirSync(folder)
    .filter((file) => /(?<!_test|\.pb)\.go$/.test(file))
    .map((file) => readFileSync(path.join(folder, file), 'utf8'))
  const declarations = new Map(texts.flatMap((text) => declarationsIn(text, name)))
  for (const [, type = '', minor] of texts.join('').matchAll(INTRODUCED)) {
    const declaration = declarations.get(type)
    if (declaration === undefined) throw new Error(`no Go declaration of ${name}.${type}`)
    declaration.since = Number(minor)
  }
  return declarations
}

function declarationsIn(text: string, home: string): [string, Declaration][] {
  const imports = new Map(
    [...text.matchAll(IMPORT)].map(([, alias, name = '']) => [alias ?? path.basename(name), name]),
  )
  const qualified = (type: string) =>
    type.replace(
      /(?:(\w+)\.)?\b([A-Z]\w*)/g,
      (_, alias: string | undefined, name: string) =>
        `${alias ? imports.get(alias) : home}.${name}`,
    )
  const fieldOf = ([, type = '', tag = '']: RegExpExecArray): Field => {
    const [name = '', ...options] = tag.split(',')
    return { name, type: qualified(type), options }
  }
  return [...text.matchAll(DECLARATION)].map(([, name = '', body = '', equals, type]) => [
    name,
    type
      ? { [equals ? 'alias' : 'underlying']: qualified(type) }
      : { fields: [...body.matchAll(FIELD)].map(fieldOf) },
  ])
}
