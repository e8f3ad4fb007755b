import type { Explanation } from '#functions/middleware/explanation.ts'
import type {
  ImageFault,
  PolicyRecord,
  RecordedError,
} from '#shared/engine/messages/policy-record.ts'
import { sentence } from '#shared/policy/denial-message.ts'

export type ProblemKind =
  | 'not-sealed'
  | 'rejected'
  | 'failed-open'
  | ImageFault
  /** A registry answers so both to a wrong login and about a repository that it lacks. */
  | 'repository-refused'
  | 'missing-field'
  | 'forbidden-address'
  | 'login-refused'
  | 'other'

/** Something that a response holds against the test Pod. */
export interface Problem {
  kind: ProblemKind
  message: string
}

/** `refusal` is the message of a denial, or of the one that audit mode let in. */
export function listProblems({ policies, error }: Explanation, refusal: unknown): Problem[] {
  const problems = policies.flatMap((record) => {
    const { policy, status, message = '' } = record
    if (status === 'pass' || status === 'skip') return []
    const result =
      status === 'failed-open' ? ({ status: 'pass', failedOpen: true } as const) : { status }
    const text = sentence({ policy, message, validationActions: [], ...result })
    return { kind: classifyResult(record), message: text }
  })
  const own = typeof refusal === 'string' && refusal !== '' ? refusal : error
  return problems.length > 0 || own === undefined ? problems : [{ kind: 'other', message: own }]
}

function classifyResult({ status, cause, errors = [] }: PolicyRecord): ProblemKind {
  if (cause === 'not-sealed') return cause
  if (status === 'fail' || cause === 'rejected-by-name') return 'rejected'
  if (status === 'failed-open') return status
  return errors.map(classifyError).find((kind) => kind !== 'other') ?? cause ?? 'other'
}

function classifyError({ code, status, reason }: RecordedError): ProblemKind {
  if (reason === 'forbidden-address') return reason
  if (code === 'REGISTRY_NOT_FOUND') return 'image-not-found'
  if (code === 'REGISTRY_REFUSED') return 'image-refused'
  if (status !== 401 && status !== 403)
    return code === 'REGISTRY_UNAUTHORIZED' ? 'login-refused' : 'other'
  return code === 'REGISTRY_UNAUTHORIZED' ? 'repository-refused' : 'login-refused'
}
