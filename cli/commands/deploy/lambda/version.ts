import { findRevoked } from '#shared/deployment/trusted.ts'
import { listNewlyBlocked } from '../check/blocks.ts'
import { readAnswers } from '../check/description.ts'
import { CHECKED, type Version } from '../rollout.ts'
import type { LambdaApi } from './api.ts'
import { type AtVersion, isCalled, toName } from './functions.ts'

/** One version of each function, which `deploy` asks by direct invocations. */
export function toVersion(api: LambdaApi, functions: readonly AtVersion[]): Required<Version> {
  const called = functions.filter(isCalled)
  return {
    name: called.map(toName).join(', '),
    describe: () => Promise.all(called.map((each) => api.invoke(each, { countersign: 'trusted' }))),
    async send({ name: cluster }, pod) {
      const ask = async (each: AtVersion) =>
        CHECKED.parse(await api.invoke(each, { countersign: 'check', cluster, pod }))
      // The function for image reviews takes no Pod.
      const replies = await Promise.all(
        called.filter(({ kind }) => kind !== 'image-review').map(ask),
      )
      return {
        allowed: replies.every(({ allowed }) => allowed),
        message: replies.find(({ message }) => message)?.message ?? '',
        warnings: replies.map(({ warnings }) => warnings).join('\n'),
      }
    },
  }
}

/**
 * Lists the keys, tokens, exceptions and blocked images that `before` accepts and `after` does not.
 * Undefined if either version does not report them.
 */
export async function listRevoked(
  api: LambdaApi,
  before: AtVersion,
  after: AtVersion,
): Promise<string[] | undefined> {
  const ask = async (each: AtVersion) => {
    const asking = api.invoke(each, { countersign: 'trusted' }, { outlastsInterruption: true })
    return readAnswers([await asking.catch(() => null)])
  }
  const [old, next] = await Promise.all([before, after].map(ask))
  if (!old?.trusted || !next?.trusted || !next.description) return undefined
  const blocked = listNewlyBlocked(old.description, next.description)
  return [...findRevoked(old.trusted, next.trusted), ...blocked]
}
