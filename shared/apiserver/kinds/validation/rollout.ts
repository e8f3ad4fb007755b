import type { ObjectField } from './field.ts'
import { internal } from './printed.ts'
import { checkAtMostAll, checkCountOrPercent, countOrPercent } from './values.ts'

const STRATEGY = { Type: '', RollingUpdate: { MaxUnavailable: 0, MaxSurge: 0 } }
const PARTITIONED = { Partition: 0, MaxUnavailable: null }

export function checkDeploymentStrategy(strategy: ObjectField): void {
  const [type, rolling] = [strategy.at('type').text, strategy.at('rollingUpdate')]
  if (type === 'Recreate')
    rolling.ifSet?.forbidden("may not be specified when strategy `type` is 'Recreate'")
  else if (type === 'RollingUpdate') {
    const [unavailable, surge] = checkBounds(rolling)
    if (!countOrPercent(unavailable) && !countOrPercent(surge))
      unavailable.invalid('may not be 0 when `maxSurge` is 0')
    checkAtMostAll(unavailable)
  } else strategy.unsupported(['Recreate', 'RollingUpdate'], internal(strategy.value, STRATEGY))
}

export function checkDaemonSetStrategy(strategy: ObjectField): void {
  const type = strategy.at('type').text
  if (type === 'RollingUpdate') {
    const [unavailable, surge] = checkBounds(strategy.at('rollingUpdate'))
    checkAtMostAll(unavailable)
    checkAtMostAll(surge)
    if (countOrPercent(unavailable) && countOrPercent(surge))
      surge.invalid('may not be set when maxUnavailable is non-zero')
    if (!countOrPercent(unavailable) && !countOrPercent(surge))
      unavailable.missing('cannot be 0 when maxSurge is 0')
  } else if (type !== 'OnDelete')
    strategy.unsupported(['RollingUpdate', 'OnDelete'], internal(strategy.value, STRATEGY))
}

function checkBounds(rolling: ObjectField): readonly [ObjectField, ObjectField] {
  const bounds = [rolling.at('maxUnavailable'), rolling.at('maxSurge')] as const
  bounds.forEach(checkCountOrPercent)
  return bounds
}

export function checkStatefulSetStrategy(strategy: ObjectField): void {
  const [type, rolling] = [strategy.at('type').text, strategy.at('rollingUpdate')]
  if (type === 'RollingUpdate') rolling.at('partition').nonNegative()
  else if (type === 'OnDelete')
    rolling.ifSet?.invalid(
      "only allowed for updateStrategy 'RollingUpdate'",
      internal(rolling.value, PARTITIONED),
    )
  else
    strategy.invalid(
      "must be 'RollingUpdate' or 'OnDelete'",
      internal(strategy.value, { Type: '', RollingUpdate: PARTITIONED }),
    )
}
