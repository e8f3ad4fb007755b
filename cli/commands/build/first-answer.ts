import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { type BundleName, REVIEW_LAMBDAS } from '#cli/common/build/compiled.ts'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import type { HttpResult } from '#functions/runtimes/lambda/handler.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { JsonPatchOperation } from '#shared/admission/types.ts'
import { BUDGETS } from './budgets.ts'
import { type ColdStart, coldRun, coldStartMs } from './cold-start.ts'
import { createReference } from './reference.ts'

type LambdaName = (typeof REVIEW_LAMBDAS)[number]

/** The members that are read of an AdmissionReview or an ImageReview. */
interface Review {
  response?: { allowed: boolean; patch?: string; warnings?: string[] }
  status?: { allowed: boolean }
}

/**
 * Milliseconds from the start of a Lambda bundle's import to its first answer, as `coldStartMs`
 * scales them. The code of a bundle is the same for any deployment, so it is measured with the
 * reference, which needs no token, key or registry of the user's.
 */
export async function measureFirstAnswers(
  names: readonly BundleName[],
): Promise<Partial<Record<BundleName, number>>> {
  const lambdas = REVIEW_LAMBDAS.filter((name) => names.includes(name))
  await using folder = await mkdtempDisposable(path.join(tmpdir(), 'countersign-reference-'))
  const outDir = folder.path
  const registry = await startRegistry()
  try {
    const { deployment, env, pod, review, imageReview } = await createReference(registry)
    await bundleFunctions({
      deployment,
      outDir,
      names: [...new Set(['lambda/mutate', ...lambdas] as const)],
    })
    const start = (name: LambdaName) => ({ entry: path.join(outDir, name, 'index.mjs'), env })
    const mutate = { ...start('lambda/mutate'), event: review('mutate', pod) }
    const starts: Record<LambdaName, () => Promise<ColdStart>> = {
      'lambda/mutate': async () => mutate,
      'lambda/validate': async () => {
        const sealed = applyPatch(pod, readPatch((await coldRun(mutate)).result))
        return { ...start('lambda/validate'), event: review('validate', sealed) }
      },
      'lambda/image-review': async () => ({ ...start('lambda/image-review'), event: imageReview }),
    }
    const measured: Partial<Record<BundleName, number>> = {}
    for (const name of lambdas) {
      const check = name === 'lambda/mutate' ? readPatch : assertAdmitted
      measured[name] = await coldStartMs(await starts[name](), BUDGETS[name].firstAnswerMs, check)
    }
    return measured
  } finally {
    await registry.close()
  }
}

/** Throws unless the answer admits without a warning: a quick failure must not pass for speed. */
function assertAdmitted(result: HttpResult | undefined): Review {
  const review: Review = result?.statusCode === 200 ? JSON.parse(result.body) : {}
  if ((review.response ?? review.status)?.allowed && !review.response?.warnings) return review
  throw new TypeError(`the reference Pod was not admitted: ${result?.body}`)
}

export function readPatch(result: HttpResult | undefined): JsonPatchOperation[] {
  const patch = assertAdmitted(result).response?.patch
  if (patch === undefined) throw new TypeError('the reference Pod was not pinned')
  return JSON.parse(Buffer.from(patch, 'base64').toString())
}
