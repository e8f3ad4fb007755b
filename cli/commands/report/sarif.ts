import { packageVersion } from '#cli/common/package.ts'
import { wellFormed } from '#shared/bytes.ts'
import { jsonText, sarifMessage } from '#shared/reports/escape.ts'
import { messageOf } from './documents.ts'
import { isFinding, type Result, resourceName } from './fold.ts'
import { reasonLines } from './reasons.ts'
import { resourceText } from './text.ts'

/** SARIF 2.1.0, written piece by piece: a rule for every policy, a result for every finding. */
export function* sarifLines(all: readonly Result[]): Generator<string> {
  const policies = [...new Set(all.map(({ policy }) => policy))]
  // GitHub does not read a result's `kind`, and would open an alert for each pass.
  const results = all.filter(isFinding)
  const driver = {
    name: 'countersign',
    version: packageVersion(),
    rules: policies.map((id) => ({ id, shortDescription: { text: `Image policy ${id}` } })),
  }
  yield `{"version":"2.1.0","$schema":"https://json.schemastore.org/sarif-2.1.0.json","runs":[{"tool":${jsonText({ driver })},"columnKind":"utf16CodeUnits","results":[`
  const index = new Map(policies.map((policy, at) => [policy, at]))
  for (const [at, result] of results.entries()) {
    yield `${at === 0 ? '\n' : ',\n'}${jsonText(resultOf(result, index.get(result.policy) ?? 0))}`
  }
  yield '\n]}]}\n'
}

function resultOf(result: Result, ruleIndex: number): Record<string, unknown> {
  const { policy, cluster, images, action, verdict, operation, uid, time } = result
  const name = resourceText(result)
  const text = messageOf(result) || result.status
  return {
    ruleId: policy,
    ruleIndex,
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
