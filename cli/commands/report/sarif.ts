import { packageVersion } from '#cli/common/package.ts'
import { withLineEnds } from '#shared/tools/reports/chunks.ts'
import { type SarifResult, sarifMessage, writeSarif } from '#shared/tools/reports/sarif.ts'
import { getMessage } from './documents.ts'
import { getKindPrefix, getResourceName, isFinding, type Result } from './fold.ts'
import { formatReasons } from './reasons.ts'
import { formatResource } from './text.ts'

/** SARIF 2.1.0: a rule for every policy, a result for every finding. */
export function renderSarif(all: readonly Result[]): Iterable<string> {
  const policies = new Map(all.map((result) => [getRuleId(result), result]))
  const tool = { name: 'countersign', version: packageVersion() }
  const rules = [...policies].map(([id, { policy, policyKind }]) => {
    const text = `${id === policy ? 'Image policy' : policyKind} ${policy}`
    return { id, shortDescription: { text } }
  })
  return withLineEnds(writeSarif({ tool, rules, results: listFindings(all) }))
}

function getRuleId(result: Result): string {
  return getKindPrefix(result) + result.policy
}

/** GitHub does not read a result's `kind`, and would open an alert for each pass. */
function* listFindings(all: readonly Result[]): Generator<SarifResult> {
  for (const result of all) if (isFinding(result)) yield getResult(result)
}

function getResult(result: Result): SarifResult {
  const { cluster, images, action, verdict, operation, uid, time } = result
  const name = formatResource(result)
  const text = getMessage(result) || result.status
  return {
    ruleId: getRuleId(result),
    kind: 'fail',
    level: action === 'deny' && verdict === 'deny' ? 'error' : 'warning',
    message: sarifMessage(`${name}: ${text}`, ...formatReasons(result)),
    locations: [
      {
        // There is no source file, but some SARIF consumers require a physical location.
        physicalLocation: { artifactLocation: { uri: getUri(result) }, region: { startLine: 1 } },
        logicalLocations: [{ fullyQualifiedName: name, kind: 'resource' }],
      },
    ],
    partialFingerprints: { 'countersignResource/v1': `${name}#${getRuleId(result)}` },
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
      validationIndex: result.validationIndex,
      ...(result.exceptions && { exceptions: result.exceptions }),
    },
  }
}

function getUri(result: Result): string {
  const { namespace, kind, group } = result.resource
  const parts = [result.cluster, namespace, group, kind, getResourceName(result)]
  const segments = parts.filter((part): part is string => part !== undefined && part !== '')
  return segments.map((part) => encodeURIComponent(part.toWellFormed())).join('/')
}
