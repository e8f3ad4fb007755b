import { expect, onTestFinished, test } from 'vitest'
import { startSecrets } from '#test/fakes/secrets.ts'
import { createStoredProject, STORED } from '#test/functions/adapters/secrets/setup.ts'
import { serve } from './deploy.ts'
import { TARGETS } from './targets.ts'

test('every runtime reads secrets and parameters, and follows a rotation', async () => {
  const aws = await startSecrets()
  onTestFinished(() => aws.close())
  aws.values = new Map(Object.entries(STORED))
  const { deployment, login, admit } = await createStoredProject()
  const served = await serve(deployment, ['lambda/mutate', 'lambda/validate', 'worker'])
  onTestFinished(() => served.close())
  const runtimes: { name: string; admit(): Promise<string>; log(): string }[] = []
  for (const [name, open] of Object.entries(TARGETS)) {
    const target = await open({ ...served, env: aws.env })
    onTestFinished(() => target.close())
    runtimes.push({
      name,
      admit: () =>
        admit(async (phase, path, body) => (await target.send(phase, path, { body })).text),
      log: () => target.lines?.().join('\n') ?? '',
    })
  }
  // On Workers, a request that awaited the promise of another's read would hang or fail.
  const admitThree = (each: (typeof runtimes)[number]) => Promise.all([1, 2, 3].map(each.admit))
  for (const each of runtimes)
    expect(await admitThree(each), each.name).toEqual(['admitted', 'admitted', 'admitted'])

  login.password = 's3cr3t-2'
  for (const each of runtimes) expect(await each.admit(), each.name).toMatch(/rejected the login/)
  aws.values.set('/registry/password', login.password)
  for (const each of runtimes) {
    await expect
      .poll(() => admitThree(each), { timeout: 30_000, interval: 250, message: each.name })
      .toEqual(['admitted', 'admitted', 'admitted'])
    expect(each.log()).not.toContain('s3cr3t')
  }
  expect(aws.reads).not.toContain('/other/password')
}, 180_000)
