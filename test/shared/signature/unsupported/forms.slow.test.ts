import { expect } from 'vitest'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { describeVariants, oneIn, pairWith, testVariants } from '#test/runner/variants.ts'
import { FORMS } from './cosign-forms.ts'
import {
  BY_CA,
  BY_CERTIFICATE,
  BY_IDENTITY,
  BY_KEY,
  notSupported,
  stage,
  store,
  useRegistry,
} from './setup.ts'

useRegistry()

const KINDS = [BY_KEY, BY_IDENTITY, BY_CA, BY_CERTIFICATE]

describeVariants(KINDS, oneIn(2))('for an attestor of $kind', (kind) => {
  const { attestor, own, other } = kind
  const isMain = pairWith(KINDS, kind)

  testVariants(FORMS, isMain)(
    '$name is inconclusive until a valid one is added',
    async ({ make, says }) => {
      const image = await stage.image()
      const stored = await make(image, own)
      await store(image, stored)
      expect(await stage.verify(image, attestor)).toMatchObject(notSupported(says))
      await signImage(stage.target, image, [own], 'dsse')
      expect(await stage.verify(image, attestor)).toMatchObject({ status: 'verified' })
    },
  )

  testVariants(FORMS, isMain)('$name by somebody else is rejected', async ({ make }) => {
    const image = await stage.image()
    await store(image, await make(image, other))
    expect(await stage.verify(image, attestor)).toMatchObject({ status: 'rejected' })
  })

  const transparent = FORMS.filter(({ isOpaque }) => !isOpaque)
  testVariants(transparent, isMain)(
    '$name that was copied from another image is rejected',
    async (form) => {
      const image = await stage.image()
      await store(image, await form.make(await stage.image(), own))
      expect(await stage.verify(image, attestor)).toMatchObject({ status: 'rejected' })
    },
  )
})
