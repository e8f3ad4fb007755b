import { objectAt } from '../../../../../json/fields.ts'
import { isHugePages } from '../../defaults/pod.ts'
import { podAmounts } from '../../plugins/amounts.ts'
import { compareAmounts } from '../../strategy/pod-spec.ts'
import type { ObjectField } from '../field.ts'
import { checkResources } from './resources.ts'

/** The `resources` of a whole Pod, which have to hold those of its containers. */
export function checkPodResources(spec: ObjectField): void {
  const resources = spec.at('resources')
  if (spec.at('os').at('name').text === 'windows') {
    resources.forbidden('may not be set for a windows pod')
    return
  }
  resources.at('claims').ifSet?.forbidden('claims may not be set for Resources at pod-level')
  checkResources(resources)
  for (const side of ['limits', 'requests'] as const) checkSide(spec, side)
  for (const [index, container] of spec.at('containers').items.entries()) {
    for (const [name, limit] of container.at('resources').at('limits').entries) {
      const most = resources.at('limits').key(name)
      if (!most.isSet || compareAmounts(limit.value, most.value) <= 0) continue
      limit
        .movedTo(`${resources.path}.containers[${index}][${name}].limits`)
        .invalid(`must be less than or equal to pod limits of ${most.text}`)
    }
  }
}

function checkSide(spec: ObjectField, side: 'limits' | 'requests'): void {
  const totals = podAmounts({ spec: { ...objectAt(spec.value), resources: null } }, side)
  for (const [name, amount] of spec.at('resources').at(side).entries) {
    if (name !== 'cpu' && name !== 'memory' && !isHugePages(name))
      amount.unsupported(['cpu', 'hugepages-', 'memory'], name)
    // Containers may together have higher limits than their Pod, except for huge pages.
    const total = side === 'requests' || isHugePages(name) ? totals.get(name) : undefined
    if (total !== undefined && compareAmounts(total, amount.value) > 0)
      amount.invalid(`must be greater than or equal to aggregate container ${side} of ${total}`)
  }
}
