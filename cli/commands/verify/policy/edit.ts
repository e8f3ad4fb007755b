import { isDeepStrictEqual } from 'node:util'
import { parseAllDocuments, parseDocument } from 'yaml'
import {
  type Condition,
  renderCondition,
  toAttestationFields,
} from '#cli/common/printed-policy/conditions.ts'
import { renderAttestors } from '#cli/common/printed-policy/render.ts'
import { listAttestors } from '#cli/common/sample-policies/attestor.ts'
import { renderUnsigned } from '#cli/common/sample-policies/signer-policy.ts'
import {
  appendToList,
  replaceWithBlock,
  rewriteYaml,
  WITH_MERGES,
} from '#cli/files/yaml-rewrite.ts'
import type { DraftAttestor } from '#shared/tools/fleet/signers/policies.ts'
import { Refusal } from './advice.ts'
import type { Form } from './form.ts'

/** A file's new text, and the document in it that is new or has changed. */
export interface Edited {
  file: string
  document: string
}

/** The members of a loaded policy that `--add-to` changes. */
interface Written {
  metadata: { annotations?: object }
  spec: {
    matchImageReferences: object[]
    attestors: object[]
    attestations?: object[]
    variables: object[]
  }
}

export interface NewSigner {
  draft: DraftAttestor
  /** They take the place of the policy's conditions. */
  conditions: readonly Condition[]
  annotations: Readonly<Record<string, string>>
}

export function addGlobs(file: string, form: Form, globs: readonly string[]): Edited {
  return editPolicy(file, form, (text, wanted) => {
    wanted.spec.matchImageReferences.push(...globs.map((glob) => ({ glob })))
    return rewriteYaml(text, wanted)
  })
}

export function addAttestors(file: string, form: Form, signer: NewSigner): Edited {
  const { draft, conditions, annotations } = signer
  return editPolicy(file, form, (text, wanted) => {
    const { metadata, spec } = wanted
    if (Object.keys(annotations).length > 0)
      metadata.annotations = { ...metadata.annotations, ...annotations }
    for (const { attestation } of conditions.slice(form.conditions.length))
      if (attestation)
        spec.attestations = [...(spec.attestations ?? []), toAttestationFields(attestation)]
    const lines = renderAttestors([draft], spec.attestors.length)
    const listed = appendToList(rewriteYaml(text, wanted), ['spec', 'attestors'], lines)
    const expression = renderUnsigned(conditions.map(renderCondition))
    spec.attestors.push(...structuredClone(listAttestors(draft)))
    spec.variables = spec.variables.map((each) => ({ ...each, expression }))
    return replaceWithBlock(listed, ['spec', 'variables', 0, 'expression'], expression)
  })
}

export function appendPolicy(file: string, document: string): Edited {
  const added = `${file.endsWith('\n') ? '' : '\n'}---\n${document}`
  return { file: file + (file.includes('\r\n') ? added.replaceAll('\n', '\r\n') : added), document }
}

/** `change` alters the value that it is given, and returns the text that should have this value. */
function editPolicy(
  file: string,
  { policy: { kind, name } }: Form,
  change: (text: string, wanted: Written) => string,
): Edited {
  const found = parseAllDocuments(file, WITH_MERGES).find(
    (each) => each.get('kind') === kind && each.getIn(['metadata', 'name']) === name,
  )
  if (found?.errors.length === 0) {
    const [start, , end] = found.range
    // The policy has loaded, so it has these members. JSON parts what aliases share.
    const wanted: Written = JSON.parse(JSON.stringify(found.toJS()))
    const document = change(file.slice(start, end), wanted)
    const written = parseDocument(document, WITH_MERGES)
    if (written.errors.length === 0 && isDeepStrictEqual(written.toJS(), wanted))
      return { file: file.slice(0, start) + document + file.slice(end), document }
  }
  throw new Refusal(
    `policy ${name} is not laid out as a printed policy is. Write it as a YAML document of its own, in block style, or edit it by hand`,
  )
}
