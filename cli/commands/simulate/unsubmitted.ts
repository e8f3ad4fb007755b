import { CONFIGURING_GROUPS } from '#shared/apiserver/api-version.ts'
import { getName, stringAt } from '#shared/apiserver/fields.ts'
import { isImagePolicy } from '#shared/apiserver/input/objects.ts'
import type { InputObject } from '#shared/apiserver/source.ts'

const MAX_NAMED = 3

/**
 * The objects of path arguments that may have been meant for `-f`. A shell turns `-f *.yaml` into
 * one `-f` and many paths, so only the content can tell: what a cluster printed has a uid.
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
