import { DIFFERENCES, type Difference } from '../../differences/find.ts'
import { adviseOnLookup, type Cause, MAKE_AUDITED } from '../obstacles.ts'

// These are the reasons why the API server cannot evaluate a ValidatingPolicy by itself.

/** Thrown if a policy cannot be copied into a match condition. */
export class NotCopied extends Error {
  readonly why: Cause

  constructor(message: string, fix: string) {
    super(message)
    this.why = { reason: 'validating-policy', message, fix }
  }
}

const LOOKUPS: Readonly<Record<string, string>> = {
  time: 'the time',
  random: 'a random value',
  resource: 'the cluster',
  http: 'an HTTP service',
  namespaceObject: 'namespaceObject',
}

/** `need` is an entry of an expression's `needs`. */
export function readsOutside(need: string, path: string): NotCopied {
  const what = LOOKUPS[need]
  return new NotCopied(
    `${what ? `reads ${what}` : `calls ${need}`} in ${path}, which the API server cannot do in a webhook's condition`,
    adviseOnLookup(need),
  )
}

export function readsExceptions(path: string): NotCopied {
  return new NotCopied(
    `reads exceptions in ${path}, which only the functions know`,
    "write the allowed values into the policy together with their exception's conditions, or keep those conditions in an exception that skips the whole policy, with all its validations",
  )
}

export function hidesName(name: string, path: string): NotCopied {
  return new NotCopied(
    `has a loop variable named ${name} in ${path}, which hides a name that the API server needs`,
    'rename the loop variable',
  )
}

export function readsVariablesWhole(path: string): NotCopied {
  return new NotCopied(
    `reads variables in ${path} in a form other than variables.NAME`,
    'write variables.NAME there',
  )
}

export function hasPlainOrValue(path: string): NotCopied {
  return new NotCopied(
    `calls orValue in ${path} on a value that may not be optional, which the API server refuses`,
    'select the field with .? before orValue, or remove orValue',
  )
}

/** `place` is the path of an expression, or names an exception. */
export function dependsOnVersion({ kind }: Difference, place: string): NotCopied {
  const { does, effect, fix } = DIFFERENCES[kind]
  return new NotCopied(`${does} in ${place}, which ${effect}`, fix)
}

/** `place` is the path of an expression, or names an exception. */
export function testsPinnedName(place: string): NotCopied {
  return new NotCopied(
    `may read an image's tag in ${place}, and the API server has only the name with the digest that mutate adds`,
    "write image.split('@')[0] in place of image there, which also ignores a digest that was written by hand, or test the name only with ==, in, startsWith, endsWith, contains or matches and a literal text",
  )
}

export function needsVersion(minor: number): NotCopied {
  return new NotCopied(
    `uses CEL that the API server accepts only from Kubernetes 1.${minor} on`,
    `set the cluster's kubernetes to its version once that is 1.${minor} or later, or write the expression without the newer function`,
  )
}

export function doesNotCompile(issue: string): NotCopied {
  return new NotCopied(
    `uses CEL that the API server does not accept (${issue})`,
    `write the expression with the functions of Kubernetes alone, or ${MAKE_AUDITED}`,
  )
}

export function isTooLarge(): NotCopied {
  return new NotCopied(
    'is too long or too costly for a match condition of the API server',
    'divide its validations among several policies, delete exceptions that nothing needs, or nest fewer loops',
  )
}

export function hasComplexException(name: string): NotCopied {
  return new NotCopied(
    `has the exception ${name}, whose conditions the API server cannot evaluate`,
    'write them with comparisons, in, has, size, startsWith, endsWith, contains, matches, all and exists, on fields of object and request',
  )
}

/** Such a policy is still copied into the condition, but deletions go to the functions. */
export const READS_DELETED_OBJECT: Cause = {
  reason: 'deletion',
  message: 'reads a field of object, which a deletion does not have',
  fix: "let deletions pass the validations and match conditions that read object, and no others: start those with request.operation == 'DELETE' ||",
}

export function selectsNamespaceLabels(): NotCopied {
  return new NotCopied(
    'is namespaced and has a namespaceSelector, which only the functions evaluate',
    'remove the namespaceSelector, since the policy applies to its own namespace only',
  )
}

export function isInAuditMode(): NotCopied {
  return new NotCopied(
    'fails closed, although the cluster is in audit mode',
    'remove mode: audit, or set webhooks.forceIgnore: true for as long as the cluster has that mode',
  )
}
