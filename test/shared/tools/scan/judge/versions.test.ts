import { expect, test } from 'vitest'
import { binding, policy, scanned, yamlOf } from '../scanned.ts'

const QUEUE = {
  type: 'External',
  external: { metric: { name: 'queue' }, target: { type: 'Value', value: '1' } },
}

test.each([
  ['is refused before 1.37', 36, [QUEUE], 1],
  ['is admitted from 1.37 on', 37, [QUEUE], 0],
  ['needs an Object or External metric', 37, undefined, 1],
])('an autoscaler that scales to zero %s', async (_, minor, metrics, code) => {
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' }
  const autoscaler = {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: { name: 'web' },
    spec: { scaleTargetRef, minReplicas: 0, maxReplicas: 2, metrics },
  }
  const rules = [policy('any', 'true'), binding('any')]
  expect((await scanned(yamlOf(autoscaler), rules, { minor })).exitCode).toBe(code)
})
