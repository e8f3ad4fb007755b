import { isBlocked } from '../../../policy/analysis/signature-counts.ts'
import type { AttestorFields } from '../../../policy/document/attestors.ts'
import { type CompiledPolicy, getDraft } from '../../../policy/types.ts'
import type { Identity } from '../../../signature/types.ts'
import { OPEN } from '../../pattern-outlines.ts'
import { isOnGitHub, listSubjects, readRun } from './github.ts'
import { findNamespace } from './gitlab.ts'

/** The owner of the repositories in which a signer runs on GitHub, or their namespace on GitLab. */
export interface Account {
  /** The host and the name in lower case, such as `github.com/acme`. Both ignore a name's case. */
  name: string
  /** The number that stays with the account if its name passes to another. */
  id: string | undefined
}

/** The accounts that an attestor's identity names. A certificate is an identity with one account. */
export function listAccounts({ extensions, ...identity }: Identity): Account[] {
  const keyless = { identities: [identity] }
  const { repository, owner, ownerId } = readRun(extensions)
  const source = (owner ?? repository)?.[1]
  const isGitHub = isOnGitHub(keyless)
  const names = listSubjects(keyless).flatMap((subject) => {
    if (!isGitHub)
      return (owner?.[1] ?? findNamespace(subject))?.toLowerCase().replace('https://', '') ?? []
    const [, host = 'github.com'] = /^https:\/\/([\w.:-]+)\//.exec(subject) ?? []
    // The older extension has `acme/shop`, without a host.
    const url =
      source?.includes('://') === false ? `https://${host}/${source}` : (source ?? subject)
    return /^https:\/\/([^/]+\/[^/]+)/.exec(url.toLowerCase())?.[1] ?? []
  })
  return [...new Set(names)]
    .filter((name) => !name.includes(OPEN))
    .map((name) => ({ name, id: ownerId?.[1] }))
}

export function listTrustedAccounts(policy: CompiledPolicy): Account[] {
  return policy.attestors
    .map(getDraft)
    .flatMap((each) =>
      each.kind === 'cosign-keyless' && !isBlocked(policy, each) ? each.identities : [],
    )
    .flatMap(listAccounts)
}

export function listDraftAccounts(attestor: AttestorFields): Account[] {
  const keyless = 'cosign' in attestor ? attestor.cosign.keyless : undefined
  const { identities = [], additionalExtensions: extensions = {} } = keyless ?? {}
  return identities.flatMap((each) => listAccounts({ ...each, extensions }))
}

/** The different numbers that these accounts have under one name. */
export function listIds(accounts: readonly Account[], name: string): string[] {
  return [...new Set(accounts.flatMap((each) => (each.name === name && each.id) || []))].sort()
}

/** Returns a sentence for each name that more than one of these accounts has had. */
export function describeSharedNames(accounts: readonly Account[]): Map<string, string> {
  const names = [...new Set(accounts.map(({ name }) => name))]
  return new Map(
    names.flatMap((name) => {
      const ids = listIds(accounts, name)
      const text = `the name ${name} has changed hands: it has stood for the accounts with the numbers ${ids.join(' and ')}`
      return ids.length > 1 ? [[name, text]] : []
    }),
  )
}
