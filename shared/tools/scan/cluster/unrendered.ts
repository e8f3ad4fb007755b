import { formatPath } from '../../../policy/document/shape.ts'
import type { InputError, InputObject } from '../../apiserver/source.ts'
import type { ScanFile } from '../input.ts'
import { listManifests } from '../read/manifests.ts'
import {
  adviseOptOut,
  describeVariable,
  isExported,
  listVariables,
  MAY_HAVE_VARIABLE,
} from '../read/variables.ts'
import { isRule, RULE_AND_POLICY_KINDS } from './kinds.ts'

const ADVICE = 'give it as your clusters get it, with the values filled in'

/** Refuses each policy, binding and exception that has a variable which a GitOps tool would fill in. */
export function findUnrendered(objects: readonly InputObject[]): InputError[] {
  return objects.flatMap((input) =>
    describeVariables(input, ADVICE).map(({ message, path }) => ({
      message,
      place: input.locate?.(formatPath(path)),
    })),
  )
}

/** Like `findUnrendered`, but parses only the files that may have such a policy. */
export function findUnrenderedInFiles(files: readonly ScanFile[], advice = ADVICE): InputError[] {
  const having = files.filter(({ text }) => text.includes('Policy') && MAY_HAVE_VARIABLE.test(text))
  // Flux substitutes nothing in what a release installs.
  const written = listManifests(having, RULE_AND_POLICY_KINDS).filter((each) => !each.unknownValues)
  return written.flatMap(({ input, locate }) =>
    describeVariables(input, advice).map(({ message, path }) => ({ message, place: locate(path) })),
  )
}

function describeVariables(input: InputObject, advice: string) {
  const { object } = input
  if (!isRule(input) || isExported(object)) return []
  return listVariables(object).map((each) => ({
    message: `the ${object.kind} ${describeVariable(each)}: ${advice}${adviseOptOut([each])}`,
    path: each.path,
  }))
}
