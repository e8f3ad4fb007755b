import { expect, test } from 'vitest'
import { CONFIG, POLICY, saved } from '../saved-project.ts'

const NAMED = `${POLICY.replace(', pods/ephemeralcontainers', '')}  matchConditions:
    - name: not-the-agent
      expression: >-
        request.namespace != 'ops' ||
        !object.metadata.name.startsWith('agent')
`
const PLACE = '@/policies/a.yaml:26:10'
const FIELD = 'spec.matchConditions[0].expression'

const project = () => saved({ 'countersign.yaml': CONFIG, 'policies/a.yaml': NAMED })

test('a mistake is a warning at its line and column', async () => {
  const { run } = await project()
  const { code, out } = await run('lint @/countersign.yaml --strict')
  expect([code, out]).toEqual([1, expect.stringContaining(`${PLACE}: error: ${FIELD}: `)])
})

test('no other command prints it', async () => {
  const { run } = await project()
  const other = await run('webhooks --config @/countersign.yaml --cluster prod --token-placeholder')
  expect([other.code, other.err]).toEqual([0, expect.not.stringContaining(FIELD)])
})
