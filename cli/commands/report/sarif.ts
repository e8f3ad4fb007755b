import { packageVersion } from '#cli/common/package.ts'
import { wellFormed } from '#shared/bytes.ts'
import { withLineEnds } from '#shared/reports/chunks.ts'
import { type SarifResult, sarifMessage, writeSarif } from '#shared/reports/sarif.ts'
import { messageOf } from './documents.ts'
import { isFinding, type Result, resourceName } from './fold.ts'
import { reasonLines } from './reasons.ts'
import { resourceText } from './text.ts'

/** SARIF 2.1.0: a rule for every policy, a result for every finding. */
export function sarifLines(all: readonly Result[]): Iterable<string> {
  const policies = [...new Set(all.map(({ policy }) => policy))]
  const tool = { name: 'countersign', version: packageVersion() }
  const rules = policies.map((id) => ({ id, shortDescription: { text: `Image policy ${id}` } }))
  return withLineEnds(writeSarif({ tool, rules, results: findingsOf(all) }))
}

/** GitHub does not read a result's `kind`, and would open an alert for each pass. */
function* findingsOf(all: readonly Result[]): Generator<SarifResult> {
  for (const result of all) if (isFinding(result)) yield resultOf(result)
}

function resultOf(result: Result): SarifResult {
  const { policy, cluster, images, action, verdict, operation, uid, time } = result
  const name = resourceText(result)
  const text = messageOf(result) || result.status
  return {
    ruleId: policy,
    kind: 'fail',
    level: action === 'deny' && verdict === 'deny' ? 'error' : 'warning',
    message: sarifMessage(`${name}: ${text}`, ...reasonLines(result)),
    locations: [
      {
        // There is no source file, but some SARIF consumers require a physical location.
        physicalLocation: { artifactLocation: { uri: uriOf(result) }, region: { startLine: 1 } },
        logicalLocations: [{ fullyQualifiedName: name, kind: 'resource' }],
      },
    ],
    partialFingerprints: { 'countersignResource/v1': `${name}#${policy}` },
    properties: {
      cluster,
      status: result.status,
      action,
      verdict,
      operation,
      time,
      reviewUid: uid,
      images: images.map(({ image }) => image),
      reasons: result.reasons,
      ...(result.exceptions && { exceptions: result.exceptions }),
    },
  }
}

function uriOf(result: Result): string {
  const { namespace, kind, group } = result.resource
  const parts = [result.cluster, namespace, group, kind, resourceName(result)]
  const segments = parts.filter((part): part is string => part !== undefined && part !== '')
  return segments.map((part) => encodeURIComponent(wellFormed(part))).join('/')
}
