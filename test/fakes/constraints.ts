import * as der from '#cli/crypto/der.ts'
import { utf8 } from '#shared/bytes.ts'
import {
  type Attributes,
  type CertificateOptions,
  extension,
  type Minted,
  mint,
  mintIntermediate,
  mintRoot,
  nameOf,
} from '#test/fakes/pki.ts'

/** Builds the extensions for name constraints and certificate policies, and chains that have them. */

/** GeneralNames, for a certificate or as the base of a subtree. */
export const names = {
  email: (text: string) => der.contextPrimitive(1, utf8(text)),
  dns: (text: string) => der.contextPrimitive(2, utf8(text)),
  uri: (text: string) => der.contextPrimitive(6, utf8(text)),
  /** The bytes of an address, and for a subtree then those of its mask. */
  ip: (...bytes: number[]) => der.contextPrimitive(7, Uint8Array.from(bytes)),
  directory: (attributes: Attributes) => der.context(4, nameOf(attributes)),
  other: (type: string) => der.context(0, der.oid(type), der.context(0, der.utf8String('x'))),
}

export const altNames = (...all: Uint8Array[]) => extension('2.5.29.17', der.sequence(...all))

export interface Subtrees {
  permitted?: readonly Uint8Array[]
  excluded?: readonly Uint8Array[]
}

export function nameConstraints({ permitted = [], excluded = [] }: Subtrees, critical = true) {
  const lists = [permitted, excluded].flatMap((bases, tag) =>
    bases.length === 0 ? [] : [der.context(tag, ...bases.map((base) => der.sequence(base)))],
  )
  return extension('2.5.29.30', der.sequence(...lists), critical)
}

export const permit = (...permitted: Uint8Array[]) => nameConstraints({ permitted })
export const exclude = (...excluded: Uint8Array[]) => nameConstraints({ excluded })

export const ANY_POLICY = '2.5.29.32.0'

export const policies = (...oids: string[]) =>
  extension('2.5.29.32', der.sequence(...oids.map((oid) => der.sequence(der.oid(oid)))))

export function mapPolicies(...pairs: (readonly [from: string, to: string])[]): Uint8Array {
  const mappings = pairs.map((pair) => der.sequence(...pair.map(der.oid)))
  return extension('2.5.29.33', der.sequence(...mappings), true)
}

/** Each number says how many certificates may follow before its constraint takes effect. */
export function policyConstraints(
  {
    require,
    inhibitMapping,
  }: { require?: number | undefined; inhibitMapping?: number | undefined },
  critical = true,
): Uint8Array {
  const fields = [require, inhibitMapping].flatMap((count, tag) =>
    count === undefined ? [] : [der.contextPrimitive(tag, Uint8Array.of(count))],
  )
  return extension('2.5.29.36', der.sequence(...fields), critical)
}

export const requirePolicy = (after: number) => policyConstraints({ require: after })

export const inhibitAnyPolicy = (after: number) =>
  extension('2.5.29.54', der.integer(Uint8Array.of(after)), true)

/** A name that is short in messages. */
export const commonName = (name: string): Attributes => [['2.5.4.3', name]]

/** A certificate's options, or only its further extensions. */
export type Level = CertificateOptions | Uint8Array[]

/** Drops the version and the extensions from a certificate. */
export const VERSION_1: Level = { change: (members) => members.slice(1, -1) }

/** A chain from its levels, root first. The names are `root`, `ca 1`, `ca 2` and so on, and `leaf`. */
export function mintChain(...levels: readonly Level[]) {
  const all: Minted[] = []
  for (const [at, level] of levels.entries()) {
    const isLeaf = at === levels.length - 1
    const name = at === 0 ? 'root' : isLeaf ? 'leaf' : `ca ${at}`
    const own = Array.isArray(level) ? { extra: level } : level
    const options = { subject: commonName(name), keyName: name, ...own }
    const issuer = all.at(-1)
    if (issuer === undefined) all.push(mintRoot(options))
    else all.push(isLeaf ? mint({ issuer, ...options }) : mintIntermediate(issuer, options))
  }
  return { root: all[0]!, intermediates: all.slice(1, -1), leaf: all.at(-1)! }
}
