import type { TextFile } from '#cli/files/read.ts'
import { isRecord, type JsonValue, stringifyJson } from '#shared/json.ts'
import { autogenStatus } from '#shared/policy/compile/autogen-status.ts'
import { isPolicyKind, POLICY_GROUP } from '#shared/policy/document/kinds.ts'
import { objectsOf, readDocuments } from '#shared/policy/document/read.ts'
import { Diagnostics, own } from '#shared/policy/document/shape.ts'

/**
 * The image policies in these files as the API server would store them: with the CRD's defaults and
 * the `status.autogen` that Kyverno writes. The rest of the status, such as whether webhooks are
 * configured, depends on the cluster and is omitted.
 */
export function withStatus(files: readonly TextFile[]): object[] {
  return files.flatMap(({ text }) =>
    readDocuments(text).documents.flatMap((document) =>
      objectsOf(document, new Diagnostics()).flatMap(({ value }) => {
        const isPolicy = String(own(value, 'apiVersion')).startsWith(`${POLICY_GROUP}/`)
        const kind = own(value, 'kind')
        if (!isPolicy || typeof kind !== 'string' || !isPolicyKind(kind)) return []
        // The document is JSON. The round trip drops the int/double distinction, which YAML output
        // does not need.
        const policy = JSON.parse(stringifyJson(value as JsonValue)) as Record<string, unknown>
        return [{ ...policy, ...specOf(policy), status: { autogen: autogenStatus(policy) } }]
      }),
    ),
  )
}

function specOf(policy: Record<string, unknown>): object {
  const { spec } = policy
  return isRecord(spec) ? { spec: withDefaults(spec) } : {}
}

/** The only defaults that the schema itself has. */
function withDefaults(spec: Record<string, unknown>): Record<string, unknown> {
  const given = own(spec, 'validationConfigurations')
  const defaults = { mutateDigest: true, verifyDigest: true, required: true }
  return { ...spec, validationConfigurations: { ...defaults, ...(isRecord(given) ? given : {}) } }
}
