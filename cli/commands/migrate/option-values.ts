import { InvalidArgumentError } from 'commander'
import { isNamespace } from '#shared/policy/document/names.ts'
import type { SourceVersion } from '#shared/tools/migrate/plan.ts'

/** Reads an option's value. The major number shows if a chart version was given by mistake. */
export function versionParser(majors: readonly number[], example: string) {
  return (text: string): SourceVersion => {
    const [, major, minor] = /^v?(\d+)\.(\d+)(\.\d+)?$/.exec(text) ?? []
    if (majors.includes(Number(major))) return { major: Number(major), minor: Number(minor) }
    throw new InvalidArgumentError(`Expected the version of the app, such as ${example}.`)
  }
}

/** Kyverno takes one namespace. A list or a pattern would equal none, and drop every exception. */
export function parseExceptionNamespace(text: string): string {
  if (text === '*' || text === '' || isNamespace(text)) return text
  throw new InvalidArgumentError("Expected the name of one namespace, or '*' for all.")
}
