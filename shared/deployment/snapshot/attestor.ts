import { isBlocked } from '../../policy/analysis/signature-counts.ts'
import { type CompiledPolicy, getDraft, type PolicyAttestor } from '../../policy/types.ts'
import type { HashPort } from '../../ports.ts'
import type { AttestorDraft, Identity } from '../../signature/types.ts'
import { hashOf, type Settings, toSettings } from './settings.ts'

/** Something that is compared by its hash, and named by its text. */
export interface Named {
  text: string
  hash: string
}

export interface AttestorSnapshot {
  name: string
  /** Its signature can only make the policy fail. */
  isBlocked: boolean
  signers: readonly Named[]
  settings: Settings
}

/** These are in `signers`, or follow from other members. */
const COMPARED_ELSEWHERE = [
  ...['name', 'hash', 'kind', 'key', 'identities', 'certs', 'trustedIdentities'],
  ...['certificate', 'chain', 'trust.ignoreTlog', 'trust.ignoreSct'],
]

export function snapshotAttestor(
  attestor: PolicyAttestor,
  policy: CompiledPolicy,
  hash: HashPort,
): AttestorSnapshot {
  const draft = getDraft(attestor)
  const { key = null, mirror, revocation, ...fromConfig } = attestor.fromConfig ?? {}
  const members = {
    ...draft,
    ...fromConfig,
    ...(draft.kind !== 'notary' && {
      insecureIgnoreTlog: draft.trust === undefined || draft.trust.ignoreTlog === true,
      insecureIgnoreSCT: draft.trust?.ignoreSct === true,
    }),
    mirror,
    ...(revocation && { revocation: 'as in the config' }),
    ...(attestor.kind === 'unresolved' && {
      // An expression finds its identity by position, so here their order matters.
      expressions: [
        attestor.expressions.map(({ at, expression }) => [at, expression.source]),
        draft.kind === 'cosign-keyless' ? draft.identities : [],
      ],
    }),
  }
  // The root of a mirror is compared once, and not for each of its attestors.
  const leftOut = [...COMPARED_ELSEWHERE, 'fromConfig', ...(mirror ? ['trust.root'] : [])]
  return {
    name: attestor.name,
    isBlocked: isBlocked(policy, attestor),
    signers: listSigners(draft).map(([text, content]) => ({
      text,
      hash: hashOf([draft.kind, content, key], hash),
    })),
    settings: toSettings(members, hash, leftOut),
  }
}

function listSigners(draft: AttestorDraft): [text: string, content: unknown][] {
  switch (draft.kind) {
    case 'cosign-key': {
      const { key } = draft
      return [['kms' in key ? `the key ${key.kms}` : namePem('key', key.data), key]]
    }
    case 'cosign-keyless':
      return draft.identities.map((each) => [nameIdentity(each), each])
    case 'cosign-certificate': {
      const { certificate = '', chain = '' } = draft
      const name = namePem('certificate', certificate || chain)
      return [[certificate ? name : `anybody under ${name}`, [certificate, chain]]]
    }
    case 'notary':
      return (draft.trustedIdentities ?? ['*']).map((identity) => [
        `${identity === '*' ? 'anybody' : identity} under ${namePem('certificate', draft.certs)}`,
        [draft.certs, identity],
      ])
  }
}

/** Enough of the end of a PEM text to find it in a diff. All keys of one type start alike. */
const PEM_END_CHARS = 12

function namePem(noun: string, pem: string): string {
  const end = pem.replaceAll(/-----[^-]*-----|\s/g, '').slice(-PEM_END_CHARS)
  return end === '' ? `the ${noun} that an expression gives` : `the ${noun} that ends in ${end}`
}

function nameIdentity({ subject, subjectRegExp, issuer, issuerRegExp, ...rest }: Identity): string {
  const who = subject || (subjectRegExp ? `whoever matches ${subjectRegExp}` : 'a computed subject')
  const where = issuer || `an issuer that matches ${issuerRegExp}`
  const more = Object.keys(rest).length > 0 ? ` with ${JSON.stringify(rest)}` : ''
  return `${who} at ${where}${more}`
}
