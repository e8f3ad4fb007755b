import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { pod, review } from '#test/fakes/review.ts'
import { type Received, startSink } from '#test/fakes/sink.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import { deploymentOf, ENV, type Served, serve, TOKEN } from './deploy.ts'
import { type Lambda, startLambda } from './runtimes/lambda.ts'
import { startWorker } from './runtimes/workerd.ts'

const NO_LATEST = policyDocument(
  {
    validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false },
    attestors: [
      keyAttestor('release', {
        kms: 'awskms:///arn:aws:kms:eu-central-1:111122223333:alias/release',
      }),
    ],
    validations: [
      {
        expression: "images.containers.all(image, !image.endsWith(':latest'))",
        message: 'no latest',
      },
    ],
  },
  'no-latest',
)

type Running = Pick<Lambda, 'url' | 'close'> & Partial<Pick<Lambda, 'whileAwake'>>

/** A sink that hands over each request as it comes. */
async function startWaitingSink() {
  const waiting: ((received: Received) => void)[] = []
  let held = Promise.resolve()
  const sink = await startSink((response, received) => {
    void held.then(() => response.end())
    waiting.shift()?.(received)
  })
  return {
    ...sink,
    next: () => new Promise<Received>((resolve) => waiting.push(resolve)),
    /** Answers nothing until the returned function is called. */
    hold(): () => void {
      let release = () => {}
      held = new Promise((resolve) => {
        release = resolve
      })
      return release
    },
  }
}

describe('events of a built function reach a sink', () => {
  const env = { ...ENV, SINK_KEY: 'key-of-the-sink' }
  let sink: Awaited<ReturnType<typeof startWaitingSink>>
  let served: Served
  beforeAll(async () => {
    sink = await startWaitingSink()
    const headers = [{ name: 'X-Key', valueEnv: 'SINK_KEY' }]
    const events = { sinks: [{ kind: 'http', url: sink.url, headers }] }
    served = await serve(await deploymentOf([NO_LATEST], { events }))
  })
  afterAll(async () => {
    await sink?.close()
    await served?.close()
  })

  test.each<[string, () => Promise<Running>]>([
    [
      'from Lambda',
      () =>
        startLambda({ entry: served.bundles['lambda/validate'], frontDoor: 'function-url', env }),
    ],
    ['from a Worker', () => startWorker(served.bundles.worker, env)],
  ])('%s, also one that comes during a delivery', async (_, start) => {
    const running = await start()
    const { whileAwake = (work: () => Promise<void>) => work() } = running
    const expectEvent = async (tag: string, status: string, onAnswer?: () => void) => {
      const next = sink.next()
      const response = await fetch(`${running.url}/v1/prod/${TOKEN}/ivpol/validate`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(review({ object: pod(`registry.example/web:${tag}`) })),
      })
      expect(response.status).toBe(200)
      onAnswer?.()
      const { body, headers } = await next
      expect(headers['x-key']).toBe('key-of-the-sink')
      expect(JSON.parse(body)).toMatchObject({ event: 'policy', policy: 'no-latest', status })
    }
    try {
      // On a busy machine, loading the sink can take longer than Lambda waits before it freezes.
      await whileAwake(() => expectEvent('latest', 'fail'))
      await expectEvent('1', 'pass')
      await whileAwake(async () => {
        const release = sink.hold()
        await expectEvent('2', 'pass')
        await expectEvent('latest', 'fail', release)
      })
    } finally {
      await running.close()
    }
  })
})
