// One bundle, from its build to a verdict. test/built and test/contract have all bundles on every runtime.

import { expect, onTestFinished, test } from 'vitest'
import { ENV, serve, TOKEN } from '#test/contract/deploy.ts'
import { startLambda } from '#test/contract/runtimes/lambda.ts'
import { createUnbuiltWorld } from '#test/contract/world.ts'
import { pod, review } from '#test/fakes/review.ts'

test('the built validate function admits a signed image, and denies an unsigned one', async () => {
  const { deployment, images, close } = await createUnbuiltWorld()
  onTestFinished(close)
  const built = await serve(deployment, ['lambda/validate'])
  onTestFinished(built.close)
  const entry = built.bundles['lambda/validate']
  const lambda = await startLambda({ entry, frontDoor: 'function-url', env: ENV })
  onTestFinished(lambda.close)

  async function validate(image: string) {
    const answer = await fetch(`${lambda.url}/v1/prod/${TOKEN}/ivpol/validate/signed`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(review({ object: pod(image) })),
    })
    return answer.json()
  }
  expect(await validate(images.signed)).toMatchObject({ response: { allowed: true } })
  expect(await validate(images.unsigned)).toMatchObject({
    response: {
      allowed: false,
      status: { message: expect.stringMatching(/^Policy signed failed/) },
    },
  })
})
