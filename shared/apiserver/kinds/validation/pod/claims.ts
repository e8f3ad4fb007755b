import type { ObjectField } from '../field.ts'
import { dnsLabelErrors, dnsSubdomainErrors } from '../names.ts'
import { internal } from '../printed.ts'

const SOURCES = ['resourceClaimName', 'resourceClaimTemplateName']
const CLAIM = { Name: '', ResourceClaimName: null, ResourceClaimTemplateName: null }

export function checkPodClaims(claims: ObjectField): void {
  const seen = new Set<string>()
  for (const claim of claims.items) {
    const name = claim.at('name').require()
    if (name?.passes(() => name.uniqueIn(seen))) name.satisfies(dnsLabelErrors)
    const sources = SOURCES.flatMap((each) => claim.at(each).ifSet ?? [])
    const refuse = (detail: string) => claim.invalid(detail, internal(claim.value, CLAIM))
    if (sources.length === 0)
      refuse('must specify one of: `resourceClaimName`, `resourceClaimTemplateName`')
    if (sources.length > 1)
      refuse('at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified')
    for (const source of sources) source.satisfies(dnsSubdomainErrors)
  }
}

/** The `claims` of a container. Each names a claim of the Pod, whole or one request of it. */
export function checkClaimUses(uses: ObjectField, spec: ObjectField): void {
  const declared = [...spec.at('resourceClaims').column('name')].filter(Boolean).sort()
  const seen = new Set<string>()
  const named = new Set<string>()
  for (const use of uses.items) {
    const [name, request] = [use.at('name').text, use.at('request')]
    if (name === '') {
      use.missing()
      continue
    }
    if (seen.has(name)) use.duplicate(name)
    else {
      request.ifFilled?.satisfies(dnsLabelErrors)
      if (!request.isFilled && named.has(name)) use.duplicate(name)
      use.uniqueIn(seen, request.isFilled ? `${name}/${request.text}` : name)
      named.add(name)
    }
    if (declared.includes(name)) continue
    const known = declared.length === 0 ? ' which is empty' : `: ${declared.join(', ')}`
    use.report('Not found', `must be one of the names in pod.spec.resourceClaims${known}`, name)
  }
}
