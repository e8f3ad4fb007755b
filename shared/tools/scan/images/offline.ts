import { STAND_IN_SETTINGS } from '../../../policy/document/stand-in.ts'
import type { InputObject } from '../../apiserver/source.ts'
import type { ImageJudge, PolicyChoice } from '../ports.ts'

/** Evaluates without a config or the network. Returns undefined if there are only exceptions. */
export async function createOfflineImages(
  documents: readonly InputObject[],
  now: number,
  namespace = 'default',
  choice?: PolicyChoice,
): Promise<ImageJudge | undefined> {
  if (documents.every(({ object }) => object.kind === 'PolicyException')) return undefined
  const { createImageJudge } = await import('./judge.ts')
  return createImageJudge(documents, {
    load: { ...STAND_IN_SETTINGS, defaultNamespace: namespace },
    now,
    choice,
  })
}
