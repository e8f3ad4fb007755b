import { objectAt } from '../../fields.ts'
import type { KindCheck } from './field.ts'
import { internal } from './printed.ts'
import { checkSelector, shownSelector } from './selector.ts'
import { checkAtMostAll, checkCountOrPercent } from './values.ts'

const SPEC = {
  MinAvailable: null,
  Selector: null,
  MaxUnavailable: null,
  UnhealthyPodEvictionPolicy: null,
}

export const checkDisruptionBudget: KindCheck = (budget) => {
  const spec = budget.at('spec')
  const bounds = [spec.at('minAvailable'), spec.at('maxUnavailable')]
  if (bounds.every(({ isSet }) => isSet)) {
    const shown = { ...objectAt(spec.value), selector: shownSelector(spec.at('selector')) }
    spec.invalid('minAvailable and maxUnavailable cannot be both set', internal(shown, SPEC))
  }
  for (const bound of bounds) {
    checkCountOrPercent(bound)
    checkAtMostAll(bound)
  }
  checkSelector(spec.at('selector'))
  spec.at('unhealthyPodEvictionPolicy').ifSet?.oneOf('AlwaysAllow', 'IfHealthyBudget')
}
