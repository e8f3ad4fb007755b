import { evaluateState } from './engine/evaluate.ts'
import { renderOutcome, stopped } from './outcome.ts'
import type { PlaygroundState } from './state.ts'

self.addEventListener('message', async ({ data }: MessageEvent<PlaygroundState>) => {
  try {
    self.postMessage(renderOutcome(await evaluateState(data, Date.now())))
  } catch (thrown) {
    self.postMessage(stopped(`Unexpected ${thrown}`))
  }
})
