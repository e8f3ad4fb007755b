import { expect, test } from 'vitest'
import { denyIf, is, oldException, oldPolicy, play, pod, type Row, withImages } from './setup.ts'

const TAGGED = oldPolicy({ pattern: { spec: { containers: [{ image: '!*:latest' }] } } })
const [good, bad] = [withImages('a:1'), withImages('a:latest')]
const inLab = { ...bad, metadata: { ...bad.metadata, namespace: 'lab' } }

test.each<Row>([
  [
    'a pattern denies a new violation, and not an existing one',
    TAGGED,
    [good, { oldObject: bad, object: withImages('b:latest') }],
    [bad, { oldObject: good, object: bad }],
  ],
  [
    'a condition denies where it holds, and where its variable has no value',
    oldPolicy(denyIf(is('{{ request.object.spec.priority }}', 'GreaterThan', 1))),
    [pod({ priority: 1 })],
    [pod({ priority: 2 }), pod()],
  ],
  [
    'an exception exempts only what it matches',
    [TAGGED, oldException({ match: { any: [{ resources: { namespaces: ['lab'] } }] } })],
    [inLab],
    [bad],
  ],
])('%s', async (...row) => {
  const { got, expected } = await play(row)
  expect(got).toEqual(expected)
})
