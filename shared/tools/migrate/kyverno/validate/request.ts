import type { Formula } from './cel/formula.ts'
import { branch } from './cel/logic.ts'
import { listOf, NAME, required, TEXT, WORD, withFields } from './field-types.ts'
import type { Context, Next } from './jmespath.ts'
import { byOperation, isOperation, type Scope } from './scope.ts'
import { throwUntranslatable } from './untranslatable.ts'
import { compare, constant, type Data, fromRoot, NULL, type Value } from './values.ts'

const USER = withFields(
  { types: ['map'] },
  { username: required(TEXT), uid: TEXT, groups: listOf(TEXT) },
)

const KIND = withFields(
  { types: ['map'] },
  { group: required(WORD), version: required(WORD), kind: required(WORD) },
)

/**
 * Kyverno cuts as many characters as `system:serviceaccount:` has off the username, even if the
 * user is not a service account.
 */
const ACCOUNT =
  "(request.userInfo.username.size() > 22 ? request.userInfo.username.substring(22) : '').split(':')"

/** Reads one of the variables that Kyverno gives every rule. */
export function readBuiltIn(name: string, scope: Scope, next: Next, isBare: boolean): Formula {
  const { elements, names } = scope
  const [isElement, level] = /^element(\d*)$/.exec(name) ?? []
  const element = isElement && elements.at(level ? Number(level) : -1)
  if (element) return next.value(element)
  const part = ['serviceAccountNamespace', 'serviceAccountName'].indexOf(name)
  if (part >= 0) {
    const parts = names.define('account', ACCOUNT)
    const cel = names.define(name, `${parts}.size() > 1 ? ${parts}[${part}] : ''`)
    return next.value(fromRoot(cel, TEXT, names))
  }
  if (name !== 'request') return throwUntranslatable(`the variable ${name}`)
  const request: Context = {
    kind: 'context',
    name,
    read: (field, then) => readRequest(field, scope, then, isBare),
  }
  return next.value(request)
}

function readRequest(field: string, scope: Scope, next: Next, isBare: boolean): Formula {
  const { names, old } = scope
  const unless = (isNull: Formula, value: Value) =>
    branch(
      isNull,
      () => next.value(NULL),
      () => next.value(value),
    )
  const unlessEmpty = (text: Data, isAlwaysSet: boolean) =>
    branch(isAlwaysSet || compare(text, '!=', constant('')), () => next.value(text), next.missing)
  const member = (name: string) => `request.?${name}.orValue('')`
  const part = field.endsWith(' as pod') ? 'pod' : 'object'
  switch (field.replace(' as pod', '')) {
    case 'object':
      return unless(isBare && isOperation(scope, 'DELETE'), scope[part])
    case 'oldObject':
      if (scope.isOld) return next.value(constant({}))
      return unless(isOperation(scope, 'CREATE', 'CONNECT'), old[part])
    case 'operation':
      return byOperation(scope, next.value)
    case 'namespace':
      return unlessEmpty(getNamespace(scope), isNamespaced(scope))
    case 'name': {
      // `request.name` is empty for a review, such as a TokenReview, and for deleting a collection.
      const type = scope.object.type.getField?.('metadata')?.getField?.('name') ?? required(TEXT)
      const isSet = type.isRequired === true && isOperation(scope, 'DELETE') === false
      return unlessEmpty(fromRoot(isSet ? 'request.name' : member('name'), type, names), isSet)
    }
    case 'subResource':
      return unlessEmpty(fromRoot(member('subResource'), WORD, names), false)
    case 'userInfo':
      return next.value(fromRoot('request.userInfo', USER, names))
    case 'kind':
      return next.value(fromRoot('request.kind', KIND, names))
    default:
      return throwUntranslatable(`the variable request.${field}`)
  }
}

export function isNamespaced({ targets }: Scope): boolean {
  return targets.every((each) => each.isNamespaced)
}

/** Empty for an object that belongs to no namespace. */
export function getNamespace(scope: Scope): Data {
  const cel = isNamespaced(scope) ? 'request.namespace' : "request.?namespace.orValue('')"
  return fromRoot(cel, NAME, scope.names)
}
