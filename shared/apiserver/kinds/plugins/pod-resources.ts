import type { JsonObject } from '../../../json.ts'
import { objectsAt } from '../../fields.ts'
import { type Amounts, amountsAt, largestAmounts, plus, totalAmounts } from './amounts.ts'

/**
 * What a Pod needs at its peak, without overhead. An init container runs beside only the sidecars
 * that started before it, and the Pod's own `resources` take the place of its containers'.
 */
export function podAmounts(pod: JsonObject, side: 'requests' | 'limits'): Amounts {
  const of = (container: JsonObject) => amountsAt(container, 'resources', side)
  const sidecars = new Map<string, string>()
  const starts: Amounts[] = []
  for (const container of objectsAt(pod, 'spec', 'initContainers')) {
    for (const [name, amount] of of(container)) {
      const beside = sidecars.get(name)
      const together = beside === undefined ? amount : plus(amount, beside)
      if (container.restartPolicy === 'Always') sidecars.set(name, together)
      else starts.push(new Map([[name, together]]))
    }
  }
  const running = totalAmounts([...objectsAt(pod, 'spec', 'containers').map(of), sidecars])
  return new Map([
    ...largestAmounts([running, ...starts]),
    ...amountsAt(pod, 'spec', 'resources', side),
  ])
}
