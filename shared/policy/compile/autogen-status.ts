import { isRecord } from '../../json.ts'
import { isPolicyKind } from '../document/kinds.ts'
import { isPresent, own } from '../document/shape.ts'
import { type AutogenConfig, isImagePolicy } from '../types.ts'
import type { AutogenTarget } from './autogen.ts'
import { variantsOf } from './policy.ts'

/** A policy's `status.autogen` in Kyverno's format. Empty when nothing is generated. */
export interface AutogenStatus {
  configs?: Partial<Record<AutogenConfig, { targets: readonly AutogenTarget[]; spec: object }>>
}

/** The `status.autogen` that Kyverno would write for the policy. The document may have errors. */
export function autogenStatus(document: unknown): AutogenStatus {
  if (!isRecord(document)) return {}
  const written = String(own(document, 'kind'))
  const kind = isPolicyKind(written) ? written : 'ImageValidatingPolicy'
  const variants = variantsOf(withDefaults(own(document, 'spec'), isImagePolicy({ kind })), kind)
  if (variants.length === 0) return {}
  const configs = variants.map(({ config, targets, spec: variant }) => [
    config,
    { targets, spec: variant },
  ])
  return { configs: Object.fromEntries(configs) }
}

/** The defaults of the CRD's schema, which the API server has filled in before Kyverno sees the policy. */
function withDefaults(spec: unknown, isImages: boolean): unknown {
  if (!isRecord(spec)) return undefined
  const copy = structuredClone(spec)
  if (isImages) {
    copy.validationConfigurations = {
      ...{ mutateDigest: true, verifyDigest: true, required: true },
      ...filledIn(own(copy, 'validationConfigurations')),
    }
  }
  const evaluation = own(copy, 'evaluation')
  if (isRecord(evaluation)) {
    defaultIn(own(evaluation, 'admission'), 'enabled', true)
    defaultIn(own(evaluation, 'background'), 'enabled', true)
  }
  defaultIn(own(copy, 'credentials'), 'allowInsecureRegistry', false)
  return copy
}

/** Drops null fields, which the API server defaults like absent ones. */
function filledIn(value: unknown): Record<string, unknown> {
  const entries = isRecord(value) ? Object.entries(value) : []
  return Object.fromEntries(entries.filter(([, field]) => field !== null))
}

function defaultIn(parent: unknown, name: string, value: boolean): void {
  if (isRecord(parent) && !isPresent(parent, name)) parent[name] = value
}
