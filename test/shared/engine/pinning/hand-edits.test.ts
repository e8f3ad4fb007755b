import { describe, expect, test } from 'vitest'
import { editByHand } from './hand-edits-setup.ts'
import { moveTag, UNSIGNED, useSignedImages, world } from './setup.ts'

useSignedImages()

describe('a digest that was set by hand', () => {
  test('does not give way to a tag that is unsigned or cannot be verified', async () => {
    const { old, edited, send } = await editByHand()
    await moveTag(old)
    expect((await send('flux', old.tagged, edited)).said).toContain(UNSIGNED)
    world.registry.failures.add({ kind: 'down' })
    expect((await send('flux', old.tagged, edited)).said).toContain('is unavailable')
  })
})
