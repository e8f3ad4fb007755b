import type { Node } from '../../../../cel/ast.ts'
import { compile } from '../../../../cel/compile/compile.ts'
import { NEWEST_MINOR } from '../../../../cel/compile/profiles.ts'
import { getAdmissionEnvironment, getPlanner } from '../../../apiserver/expressions/compile.ts'
import * as causes from './causes.ts'

/** The full condition nests each term this much deeper, which counts towards the parser's limit. */
const NESTING = 12

/** Compiles a term of the condition for an API server of this version. Throws `NotCopied`. */
export function compileFor(minor: number, text: string): Node {
  const source = `[''].all(action, ${'('.repeat(NESTING)}${text} && true${')'.repeat(NESTING)})`
  const attempt = (each: number) => compile(source, getAdmissionEnvironment(each, 'check', false))
  const compiled = attempt(minor)
  if (compiled.ok) {
    // The API server evaluates constant subexpressions in advance, such as an inlined variable, so
    // planning can fail too.
    const planned = getPlanner(minor)(compiled.checked)
    if (!planned.ok) throw causes.doesNotCompile(planned.message)
    return compiled.checked.ast
  }
  const newest = attempt(NEWEST_MINOR)
  const [issue] = newest.ok ? [] : newest.issues
  if (issue?.kind === 'limit') throw causes.isTooLarge()
  if (issue) throw causes.doesNotCompile(issue.message.replace(" (in container '')", ''))
  let first = minor + 1
  while (!attempt(first).ok) first++
  throw causes.needsVersion(first)
}
