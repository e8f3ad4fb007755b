import type { JsonObject } from '#shared/json.ts'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import type { OutageForecast } from '#shared/tools/fleet/audit/outage-report.ts'
import { runningPod } from '#test/fakes/running.ts'
import { ownedPod, storedWorkload } from '#test/fakes/workloads.ts'
import { keyAttestor, POD_RULE, policyDocument } from '#test/shared/policy/documents.ts'
import { type Setup, startAudits, WIDE_EXCEPTIONS } from './setup.ts'

export const cluster = { replacements: { validHours: 24 } }
export const SIGNED = 'images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)'
export const web = (image: string, options = {}) =>
  storedWorkload('Deployment', 'web', [image], options)
export const PINNED = { annotations: { [OUTCOMES_ANNOTATION]: '{}' } }

/** A Deployment with a running Pod that has these images. */
export function deployed(template: string, running: readonly string[], options = {}): JsonObject[] {
  return [
    web(template),
    storedWorkload('ReplicaSet', 'web-1', [template], { owner: ['apps/v1', 'Deployment', 'web'] }),
    ownedPod('web-1-a', running, { owner: ['apps/v1', 'ReplicaSet', 'web-1'], ...options }),
  ]
}

export function summarize(count: OutageForecast | undefined): string {
  const reasons = count?.blocked.map(({ reason, policy }) => [reason, policy].join(' ').trim())
  const risks = count?.atRisk?.map(({ reason }) => `risk ${reason}`)
  return [`${count?.comeBack} of ${count?.workloads}`, ...(reasons ?? []), ...(risks ?? [])].join(
    ', ',
  )
}

/** An exception of the policy `signed`, or with `kind` of the ValidatingPolicy `rule`. */
export function exception(spec: object, kind = 'ImageValidatingPolicy') {
  const name = kind === 'ValidatingPolicy' ? 'rule' : 'signed'
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: `of-${name}`, namespace: 'shop' },
    spec: { policyRefs: [{ name, kind }], ...spec },
  }
}

/** A registry, a policy that covers it, and the audit of a dump. */
export async function startForecasts() {
  const { world, signed, unsigned, run, audit } = await startAudits(WIDE_EXCEPTIONS)
  const { host } = world.registry

  const policy = (spec: object = {}, name = 'signed') =>
    policyDocument(
      {
        matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] },
        matchImageReferences: [{ glob: `${host}/*` }],
        attestors: [keyAttestor('release', { data: world.keys.release })],
        validations: [{ expression: SIGNED }],
        ...spec,
      },
      name,
    )
  /** A dump needs a Pod. This one has no controller, and so is not counted. */
  const BARE = runningPod('bare', [[signed.pinned, '']])

  /** What an audit of a dump with these objects says of an outage. */
  async function forecast(objects: readonly JsonObject[], setup: Setup = {}) {
    const { report } = await audit([BARE, ...objects], {
      policies: [policy()],
      ...setup,
      cluster: { ...cluster, ...setup.cluster },
    })
    return report.clusters[0]?.replacements
  }

  return { world, host, signed, unsigned, policy, BARE, run, audit, forecast }
}
