import { expect } from 'vitest'
import { createApp } from '#functions/app.ts'
import { prepareProvisioned } from '#functions/runtimes/lambda/provisioned/prepare.ts'
import { IMAGES } from '#functions/runtimes/lambda/provisioned/stand-ins.ts'
import { deploymentOf, TOKEN } from '#test/contract/deploy.ts'
import { pod, review } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { configWith, newKey } from '#test/functions/policy-bundle/setup.ts'
import { testVariants } from '#test/runner/variants.ts'
import { createPlatform, SIGNED, VALIDATE } from './provisioned-setup.ts'

useHeldTimers()

testVariants([
  ['without a policy bundle', {}],
  [
    'with a policy bundle, which it leaves to the first review',
    { policyBundle: configWith({ url: 'https://store.example/a' }, newKey()).policyBundle },
  ],
])('init reads the key, and trusts no stand-in afterwards, %s', async (_, more) => {
  const { platform, reached } = createPlatform()
  const built = await deploymentOf([SIGNED])
  const deployment = { ...built, config: { ...built.config, ...more } } as typeof built
  const app = createApp(deployment, platform, VALIDATE)
  await prepareProvisioned({ app, renewing: app, deployment, platform, phases: VALIDATE })
  expect(reached).toEqual(['key'])
  expect(app.getInstance?.() === undefined).toBe('policyBundle' in more)
  const url = `https://a/v1/prod/${TOKEN}/ivpol/validate`
  const headers = new Map([['content-type', 'application/json']])
  const body = JSON.stringify(review({ object: pod(IMAGES[0]!) }))
  const reply = await app.fetch({ method: 'POST', url, headers }, { body })
  expect(JSON.parse(reply.body).response.allowed).toBe(false)
})
