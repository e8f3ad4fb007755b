import { describe, expect, test } from 'vitest'
import {
  aboutPods,
  objectOf,
  other,
  signed,
  unsigned,
  useSignedImages,
  world,
  write,
} from './setup.ts'

useSignedImages()

describe('an UPDATE with a new image', () => {
  const bad = () => ({ old: unsigned.pinned })

  test.each<{
    name: string
    before: () => Record<string, string>
    after: () => Record<string, string>
  }>([
    {
      name: 'another image',
      before: () => ({ c: signed.pinned }),
      after: () => ({ c: unsigned.tagged }),
    },
    {
      name: 'a new container',
      before: () => ({ c: signed.pinned }),
      after: () => ({ c: signed.pinned, d: unsigned.tagged }),
    },
    {
      name: 'a signed one beside an old breach',
      before: bad,
      after: () => ({ ...bad(), c: signed.tagged }),
    },
    {
      name: 'an image that was in another container',
      before: () => ({ c: signed.pinned, d: unsigned.pinned }),
      after: () => ({ c: unsigned.pinned, d: unsigned.pinned }),
    },
    {
      name: 'a digest in the place of a tag',
      before: () => ({ c: unsigned.tagged }),
      after: () => ({ c: unsigned.pinned }),
    },
  ])('is judged as a creation: $name', async ({ before, after }) => {
    const engine = await world.engine([aboutPods()])
    for (const kind of ['Pod', 'Deployment'] as const) {
      const { said } = await write(engine, objectOf(kind, after()), objectOf(kind, before()))
      expect(said).toContain('every image must be signed')
    }
  })

  test.each(['verify', 'deny'] as const)(
    'pins that one and leaves the others alone (onMissing: %s)',
    async (onMissing) => {
      const outcomes = { onMissing, lifetimeMs: 120_000 }
      const engine = await world.engine([aboutPods()], { outcomes })
      const before = objectOf('Pod', { old: signed.tagged })
      const { stored, said } = await write(
        engine,
        objectOf('Pod', { old: signed.tagged, c: other.tagged }),
        before,
      )
      expect(said).toBe('admitted')
      expect(stored.spec).toEqual(objectOf('Pod', { old: signed.tagged, c: other.pinned }).spec)
      // A second call, as after a later webhook, changes nothing.
      expect((await write(engine, stored, before)).patch).toEqual([])
    },
  )
})
