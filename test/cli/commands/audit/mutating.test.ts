import { expect, test } from 'vitest'
import { labelling } from '#test/fakes/pod-mutations.ts'
import { startMutatedAudits } from './mutating-setup.ts'
import type { Setup } from './setup.ts'

const {
  signed,
  unsigned,
  audit,
  idle,
  running,
  injected,
  verify,
  fix,
  spoil,
  spoilSidecar,
  verifyOnly,
  moveOut,
  broken,
} = await startMutatedAudits()

test.each<[string, object[], Setup, (string | number)[]]>([
  [
    'a running Pod is judged as it runs',
    running(unsigned),
    { policies: [verify, fix] },
    ['web fail', 1],
  ],
  [
    'a proposed rewrite to an unsigned image is new',
    running(signed),
    { proposed: [verify, spoil] },
    ['web cannot-restart new', 1],
  ],
  [
    'a proposed rewrite to a name that is not verified is denied',
    running(signed),
    { policies: [verifyOnly], proposed: [verifyOnly, moveOut] },
    ['web cannot-restart new', 1],
  ],
  [
    'an error counts, also without other policies',
    running(signed),
    { policies: [broken()] },
    ['web cannot-restart', 1],
  ],
  [
    'a lookup that fails is unknown',
    idle(signed),
    { policies: [labelling('a', 'a', `image.GetMetadata('${signed.reference}:gone').digest`)] },
    ['web unknown', 2],
  ],
  [
    'an injected sidecar is verified under its new name',
    injected,
    { proposed: [verify, spoilSidecar] },
    ['web cannot-restart new', 1],
  ],
])('%s', async (_, objects, setup, expected) => {
  expect((await audit(objects, setup)).found).toEqual(expected)
})
