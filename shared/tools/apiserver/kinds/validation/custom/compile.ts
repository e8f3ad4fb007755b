import { compile, formatIssues } from '../../../../../cel/compile/compile.ts'
import { createEnvironment, type Environment } from '../../../../../cel/compile/environment.ts'
import { kubernetesLibrary } from '../../../../../cel/library/extended.ts'
import { compileRegex } from '../../../../../cel/regex/engine.ts'
import { createReleasePlanner } from '../../../../../cel/release/plan.ts'
import type { Program } from '../../../../../cel/run/program.ts'
import { walk } from '../../../../../cel/tree.ts'
import type { TypeName } from '../../../../../cel/types.ts'
import { objectsAt, stringAt } from '../../../../../json/fields.ts'
import type { JsonObject } from '../../../../../json.ts'
import { EMBEDDED, RULES } from './node.ts'
import { selfType } from './self.ts'

/** One of `x-kubernetes-validations`. A text in place of a program says why it does not compile. */
export interface SchemaRule {
  written: JsonObject
  program: Program | string
  message: Program | string | undefined
  /** It names `oldSelf`. */
  isTransition: boolean
}

interface Release {
  environment: Environment
  plan: ReturnType<typeof createReleasePlanner>
  rules: WeakMap<JsonObject, SchemaRule[]>
}

const regex = { compile: compileRegex }
/** Bounded by the supported versions. */
const releases = new Map<number, Release>()

function getRelease(minor: number): Release {
  const release = releases.get(minor) ?? {
    environment: createEnvironment({ profile: 'kubernetes', minor, variables: {}, regex }),
    plan: createReleasePlanner(minor, { implementations: kubernetesLibrary, regex }),
    rules: new WeakMap(),
  }
  releases.set(minor, release)
  return release
}

/** The rules of one schema node, compiled when they are first needed. */
export function getRules(schema: JsonObject, isRoot: boolean, minor: number): SchemaRule[] {
  if (!schema[RULES]) return []
  const release = getRelease(minor)
  const rules =
    release.rules.get(schema) ??
    compileRules(isRoot ? { ...schema, [EMBEDDED]: true } : schema, release)
  release.rules.set(schema, rules)
  return rules
}

function compileRules(schema: JsonObject, { environment, plan }: Release): SchemaRule[] {
  const objects = new Map<string, Record<string, TypeName>>()
  const self = selfType(schema, objects)
  const typed = environment.extend({ self }, Object.fromEntries(objects))
  return objectsAt(schema, RULES).map((written) => {
    const scope = typed.extend({
      oldSelf: written.optionalOldSelf ? `optional_type(${self})` : self,
    })
    const build = (source: string, type: TypeName) => {
      const result = compile(source, scope)
      if (!result.ok) return `compilation failed: ${formatIssues(source, result.issues)}`
      if (result.checked.type !== type)
        return `${type === 'bool' ? 'cel expression ' : ''}must evaluate to a ${type}`
      const planned = plan(result.checked)
      return planned.ok ? planned.program : `program instantiation failed: ${planned.message}`
    }
    const program = build(stringAt(written, 'rule'), 'bool')
    const message = written.messageExpression
      ? build(stringAt(written, 'messageExpression'), 'string')
      : undefined
    return {
      written,
      program,
      message,
      isTransition: typeof program !== 'string' && namesOldSelf(program),
    }
  })
}

function namesOldSelf({ checked }: Program): boolean {
  let isNamed = false
  walk(checked.ast, (node) => {
    if (node.k === 'ident' && node.name === 'oldSelf') isNamed = true
  })
  return isNamed
}
