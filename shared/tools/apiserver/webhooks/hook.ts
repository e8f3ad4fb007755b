import type { Phase } from '../../../admission/response.ts'
import { fieldAt, getName, objectAt, objectsAt, stringAt, stringsAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { ChainContext } from '../context.ts'
import { compileConditions } from '../expressions/conditions.ts'
import { type MatchCriteria, readCriteria } from '../match.ts'
import type { InputObject } from '../source.ts'
import type { StepReport } from '../trace.ts'
import { FIELDS_TIME } from '../verified-list.ts'
import type { WebhookClient } from '../webhook-client.ts'
import type { HookAllowance } from './allowance.ts'

export interface Hook {
  name: string
  configuration: string
  phase: Phase
  /** What all of its steps in the trace have in common. */
  step: Pick<StepReport, 'stage' | 'name' | 'parent' | 'place'>
  criteria: MatchCriteria
  conditions: ReturnType<typeof compileConditions> | undefined
  /** True if one of the webhook's match conditions contains the expression `FIELDS_TIME`. */
  readsFieldsTime: boolean
  url: string
  isService: boolean
  caBundle: string
  /** The `apiVersion` of its reviews: the first that it lists and the API server knows. */
  reviewVersion: string
  sideEffects: string
  failurePolicy: string
  reinvocationPolicy: string
  timeoutSeconds: number
}

/** The extra context that webhook calls need: a client and the request's remaining time. */
export interface HookContext extends ChainContext {
  answer: WebhookClient
  allowance: HookAllowance
  /** What is left of the request's time. */
  remainingMs(): number
  /** Advances the clock. Throws the 504 once the request's time is up. */
  spend(ms: number): void
}

/** The webhooks of valid, defaulted configurations, in the order of the calls. */
export function readHooks(inputs: readonly InputObject[], phase: Phase, minor: number): Hook[] {
  const byName = inputs.toSorted((a, b) => (getName(a.object) < getName(b.object) ? -1 : 1))
  return byName.flatMap(({ object, locate }) =>
    objectsAt(object, 'webhooks').map((webhook, index): Hook => {
      const name = stringAt(webhook, 'name')
      const configuration = getName(object)
      const stage = phase === 'mutate' ? 'mutating-webhook' : 'validating-webhook'
      const conditions = objectsAt(webhook, 'matchConditions')
      const source = { minor, locate, path: `webhooks[${index}].matchConditions` }
      const versions = stringsAt(webhook, 'admissionReviewVersions')
      return {
        name,
        configuration,
        phase,
        step: { stage, name, parent: configuration, place: locate?.(`webhooks[${index}].name`) },
        criteria: readCriteria(webhook, 'rules'),
        conditions: conditions.length === 0 ? undefined : compileConditions(conditions, source),
        readsFieldsTime: conditions.some((each) =>
          stringAt(each, 'expression').includes(FIELDS_TIME),
        ),
        ...getAddress(objectAt(webhook, 'clientConfig')),
        reviewVersion: `admission.k8s.io/${versions.find((each) => /^v1(beta1)?$/.test(each))}`,
        sideEffects: stringAt(webhook, 'sideEffects'),
        failurePolicy: stringAt(webhook, 'failurePolicy'),
        reinvocationPolicy: stringAt(webhook, 'reinvocationPolicy'),
        timeoutSeconds: Number(fieldAt(webhook, 'timeoutSeconds')),
      }
    }),
  )
}

function getAddress(client: JsonObject): Pick<Hook, 'url' | 'isService' | 'caBundle'> {
  const caBundle = stringAt(client, 'caBundle')
  const url = stringAt(client, 'url')
  if (url !== '') {
    return {
      url: url.includes('/', 'https://'.length) ? url : `${url}/`,
      isService: false,
      caBundle,
    }
  }
  const { name, namespace, port, path } = objectAt(client, 'service')
  return {
    url: `https://${name}.${namespace}.svc:${port}${path || '/'}`,
    isService: true,
    caBundle,
  }
}
