import { sha256, toHex, utf8 } from '../bytes.ts'
import { canonicalJson, type JsonValue } from '../json.ts'
import { compareTexts } from '../policy/types.ts'
import type { Deployment } from './deployment.ts'

/**
 * The SHA-256 hex of the canonical JSON of a deployment's content. That text is never made as a
 * whole: with a thousand policies it would take half of a Worker's memory.
 */
export async function hashContent({
  policies,
  ...rest
}: Omit<Deployment, 'hash'>): Promise<string> {
  const parts: Uint8Array[] = []
  // Policies share most of their members.
  const encoded = new Map<object | string, Uint8Array>()
  const add = (value: object | string) => {
    const bytes = encoded.get(value) ?? utf8(typeof value === 'string' ? value : toJson(value))
    encoded.set(value, bytes)
    parts.push(bytes)
  }
  // `policies` is the last member in canonical order.
  add(`${toJson(rest).slice(0, -1)},"policies":[`)
  for (const [at, policy] of policies.entries()) {
    const members = Object.entries(policy).sort(([a], [b]) => compareTexts(a, b))
    add(at === 0 ? '{' : ',{')
    for (const [index, [name, value]] of members.entries()) {
      add(`${index === 0 ? '' : ','}"${name}":`)
      add(typeof value === 'object' ? value : toJson(value))
    }
    add('}')
  }
  add(']}')
  const all = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0))
  let offset = 0
  for (const part of parts) {
    all.set(part, offset)
    offset += part.length
  }
  return toHex(await sha256(all))
}

function toJson(value: unknown): string {
  // JSON by construction; interfaces just have no index signature.
  return canonicalJson(value as JsonValue)
}
