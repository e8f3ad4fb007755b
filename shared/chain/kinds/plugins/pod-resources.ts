import type { JsonObject } from '../../../json.ts'
import { objectsAt } from '../../fields.ts'
import { type Amounts, amountsAt, largestAmounts, totalAmounts } from './amounts.ts'

/**
 * What a Pod needs at its peak, without overhead. An init container runs beside only the sidecars
 * that started before it, and the Pod's own `resources` take the place of its containers'.
 */
export function podAmounts(pod: JsonObject, side: 'requests' | 'limits'): Amounts {
  const of = (container: JsonObject) => amountsAt(container, 'resources', side)
  let sidecars: Amounts = new Map()
  let start: Amounts = new Map()
  for (const container of objectsAt(pod, 'spec', 'initContainers')) {
    const together = totalAmounts([of(container), sidecars])
    if (container.restartPolicy === 'Always') sidecars = together
    else start = largestAmounts([start, together])
  }
  const running = totalAmounts([...objectsAt(pod, 'spec', 'containers').map(of), sidecars])
  return new Map([
    ...largestAmounts([running, start]),
    ...amountsAt(pod, 'spec', 'resources', side),
  ])
}
