import { objectAt } from '../../../../json/fields.ts'
import { describeDifferences } from '../strategy/differences.ts'
import { copyFields } from '../strategy/edit.ts'
import { parseAmount } from '../strategy/pod-spec.ts'
import type { KindCheck, ObjectField } from './field.ts'
import { dnsSubdomainErrors } from './names.ts'
import { checkSelector } from './selector.ts'

const SHARED_MODES = ['ReadOnlyMany', 'ReadWriteMany', 'ReadWriteOnce']

export function checkAccessModes(modes: ObjectField): void {
  for (const mode of modes.texts) modes.holding(mode).oneOf(...SHARED_MODES, 'ReadWriteOncePod')
  if (
    modes.texts.includes('ReadWriteOncePod') &&
    modes.texts.some((mode) => SHARED_MODES.includes(mode))
  ) {
    modes.forbidden('may not use ReadWriteOncePod with other access modes')
  }
}

export function checkClaimSpec(spec: ObjectField): void {
  const modes = spec.at('accessModes')
  modes.require('at least 1 access mode is required')
  checkSelector(spec.at('selector'))
  checkAccessModes(modes)
  const storage = spec
    .at('resources')
    .at('requests')
    .movedTo(`${spec.path}.resources`)
    .key('storage')
  if (parseAmount(storage.value).value <= 0n)
    storage.require()?.invalid('must be greater than zero')
  spec.at('storageClassName').ifFilled?.satisfies(dnsSubdomainErrors)
  spec.at('volumeMode').ifSet?.oneOf('Block', 'Filesystem')
  const [source, reference] = [spec.at('dataSource'), spec.at('dataSourceRef')]
  for (const each of [source, reference]) if (each.isSet) checkDataSource(each)
  const isSame = (name: string) => source.at(name).equals(reference.at(name))
  if (source.isSet && reference.isSet && !['apiGroup', 'kind', 'name'].every(isSame))
    spec.invalid('must match dataSourceRef', {})
  spec.at('volumeAttributesClassName').ifFilled?.satisfies(dnsSubdomainErrors)
}

function checkDataSource(source: ObjectField): void {
  const [group, kind] = [source.at('apiGroup'), source.at('kind').text]
  source.requireAll('name', 'kind')
  if (group.isFilled) group.satisfies(dnsSubdomainErrors)
  else if (kind !== 'PersistentVolumeClaim')
    source.invalid("must be 'PersistentVolumeClaim' when referencing the default apiGroup", kind)
}

export const checkClaim: KindCheck = (claim, old) => {
  const [spec, before] = [claim.at('spec'), old.at('spec')]
  checkClaimSpec(spec)
  if (!old.isSet) return
  const isBound = claim.at('status').at('phase').text === 'Bound'
  const mutable = [
    ...['volumeName', 'storageClassName'].filter((name) => !before.has(name)),
    ...(isBound ? ['resources.requests.storage', 'volumeAttributesClassName'] : []),
  ]
  const changes = describeDifferences(
    before.value,
    copyFields(objectAt(before.value), objectAt(spec.value), ...mutable),
  )
  if (changes) {
    spec.forbidden(
      `spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims\n${changes}`,
    )
  }
}
