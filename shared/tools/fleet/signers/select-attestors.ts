import { once } from '../../../lazy.ts'
import type { CredentialNames } from '../../../registry/types.ts'
import { withHash } from '../../../signature/attestor.ts'
import type { Attestor, CosignKeylessAttestor } from '../../../signature/types.ts'
import { groupsOf } from '../../grouped.ts'
import type { AttestationType } from './report.ts'

// A project may have a keyless attestor for each of hundreds of vendors, and each verification
// checks a log entry and a chain. Attestors that differ only in their identities are therefore tried
// together, and by halves if one of them may have signed.

/** A group of at most this many attestors is not worth a verification of its own. */
const MAX_SINGLE_ATTESTORS = 4

/** An attestor of the project, with each `policy/name` under which the policies have it. */
export interface KnownAttestor {
  attestor: Attestor
  names: readonly string[]
  credentials: CredentialNames | undefined
  /** The attestation types that the policies with this attestor declare. */
  attestations: readonly AttestationType[]
}

/** False only if the attestor is sure to have made none of an image's signatures. */
type MayHaveSigned = (known: KnownAttestor) => Promise<boolean>

type Selector = (mayHaveSigned: MayHaveSigned) => Promise<readonly KnownAttestor[]>

type Keyless = KnownAttestor & { attestor: CosignKeylessAttestor }

/** Returns a function that lists, in their order, the attestors which are worth trying on an image. */
export function createAttestorSelector(all: readonly KnownAttestor[]): Selector {
  const selectors = groupsOf(all.filter(isKeyless), describeSettings).map(createGroupSelector)
  return async (mayHaveSigned) => {
    const kept = new Set((await Promise.all(selectors.map((each) => each(mayHaveSigned)))).flat())
    return all.filter((each) => !isKeyless(each) || kept.has(each))
  }
}

function isKeyless(known: KnownAttestor): known is Keyless {
  return known.attestor.kind === 'cosign-keyless'
}

function describeSettings({ attestor, credentials }: Keyless): string {
  return JSON.stringify([{ ...attestor, name: '', hash: '', identities: [] }, credentials])
}

function createGroupSelector(group: readonly Keyless[]): Selector {
  const [first] = group
  if (first === undefined || group.length <= MAX_SINGLE_ATTESTORS) return async () => group
  const identities = group.flatMap(({ attestor }) => attestor.identities)
  const join = once(() => withHash({ ...first.attestor, identities }))
  const middle = group.length >> 1
  const halves = [group.slice(0, middle), group.slice(middle)].map(createGroupSelector)
  return async (mayHaveSigned) => {
    if (!(await mayHaveSigned({ ...first, attestor: await join() }))) return []
    return (await Promise.all(halves.map((each) => each(mayHaveSigned)))).flat()
  }
}
