import type { App, Bindings } from '#functions/middleware/http.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { POD_TYPE } from '#shared/admission/pod-type.ts'
import type { AdmissionResponse } from '#shared/admission/types.ts'
import { stringAt } from '#shared/json/fields.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { MAX_TIMEOUT_SECONDS } from '#shared/limits/review.ts'
import { getPhases, POLICY_SCOPES } from '#shared/policy/types.ts'

/** A dry-run Pod that asks for a check, and the cluster that it is about. */
export interface DirectCheck {
  cluster: string
  pod: JsonObject
}

export interface DirectAnswer {
  allowed: boolean
  message: string
  /** One on each line. */
  warnings: string
}

/**
 * Sends the Pod to each webhook route that the app has, without a token and without a rate limit.
 * Only for callers that the platform itself has authenticated. An unknown cluster gets no warning.
 */
export async function checkDirectly(
  app: App,
  { cluster, pod }: DirectCheck,
  bindings: Omit<Bindings, 'body'> = {},
): Promise<DirectAnswer> {
  const request = {
    uid: 'check',
    ...POD_TYPE,
    name: DRY_RUN_POD,
    namespace: stringAt(pod, 'metadata', 'namespace'),
    operation: 'CREATE',
    userInfo: { username: DRY_RUN_POD, groups: ['system:authenticated'] },
    object: pod,
    dryRun: true,
  }
  const body = stringifyJson({
    apiVersion: 'admission.k8s.io/v1',
    kind: 'AdmissionReview',
    request,
  })
  const headers = new Map([['content-type', 'application/json']])
  const send = async (route: string): Promise<AdmissionResponse[]> => {
    const url = `https://check/v1/${encodeURIComponent(cluster)}/-/${route}?timeout=${MAX_TIMEOUT_SECONDS}s`
    const trusted = { ...bindings, body, trustedCaller: true }
    const reply = await app.fetch({ method: 'POST', url, headers }, trusted)
    return reply.status === 200 ? [JSON.parse(reply.body).response] : []
  }
  const routes = Object.values(POLICY_SCOPES).flatMap((scope) =>
    getPhases(scope).map((phase) => `${scope}/${phase}`),
  )
  const responses = (await Promise.all(routes.map(send))).flat()
  return {
    allowed: responses.length > 0 && responses.every(({ allowed }) => allowed),
    message: responses.find(({ status }) => status)?.status?.message ?? '',
    warnings: [...new Set(responses.flatMap(({ warnings = [] }) => warnings))].join('\n'),
  }
}
