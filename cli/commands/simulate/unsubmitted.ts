import { CONFIGURING_GROUPS } from '#shared/apiserver/api-version.ts'
import { getName, stringAt } from '#shared/apiserver/fields.ts'
import { isImagePolicy } from '#shared/apiserver/input/objects.ts'
import type { InputObject } from '#shared/apiserver/source.ts'

const MAX_NAMED = 3

/**
 * Finds the objects in path arguments that may have been meant for `-f`, as in `-f *.yaml`. They
 * are recognized by having no uid, which objects from a cluster always have.
 */
export function findUnsubmitted(objects: readonly InputObject[]): InputObject[] {
  return objects.filter(
    (each) => !stringAt(each.object, 'metadata', 'uid') && !configuresAdmission(each),
  )
}

function configuresAdmission(input: InputObject): boolean {
  const [group = ''] = stringAt(input.object, 'apiVersion').split('/')
  return (
    CONFIGURING_GROUPS.includes(group) || input.object.kind === 'Namespace' || isImagePolicy(input)
  )
}

export function describeUnsubmitted(objects: readonly InputObject[]): string {
  const named = objects
    .slice(0, MAX_NAMED)
    .map(({ object, locate }) => `${object.kind} ${getName(object)} (${locate?.('').file})`)
  const more = objects.length > MAX_NAMED ? ` and ${objects.length - MAX_NAMED} more` : ''
  return `not submitted, but assumed to exist in the cluster: ${named.join(', ')}${more}. -f takes one path, so repeat it or give a folder; use --with if the cluster does hold them`
}
