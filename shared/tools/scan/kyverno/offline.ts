import { STAND_IN_SETTINGS } from '../../../policy/document/stand-in.ts'
import { ANY_REACH } from '../../../policy/types.ts'
import type { InputObject } from '../../apiserver/source.ts'
import type { KyvernoJudge, PolicyChoice } from '../ports.ts'

/** Evaluates without a config or the network. Returns undefined if there are only exceptions. */
export async function createOfflineJudge(
  documents: readonly InputObject[],
  now: number,
  namespace = 'default',
  choice?: PolicyChoice,
): Promise<KyvernoJudge | undefined> {
  if (documents.every(({ object }) => object.kind === 'PolicyException')) return undefined
  const { createKyvernoJudge } = await import('./judge.ts')
  return createKyvernoJudge(documents, {
    load: { ...STAND_IN_SETTINGS, exceptions: ANY_REACH, defaultNamespace: namespace },
    now,
    choice,
  })
}
