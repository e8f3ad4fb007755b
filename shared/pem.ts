import { type Bytes, fromBase64 } from './bytes.ts'

const BLOCK = /-----BEGIN ([A-Z0-9 ]{1,64})-----([^-]*)-----END ([A-Z0-9 ]{1,64})-----/g

/** A block of PEM (RFC 7468) without headers. */
export interface PemBlock {
  label: string
  /** The whole block as it is written. */
  text: string
  /** What stands between the BEGIN and END lines. It may not be base64. */
  body: string
  /** Whether the END line has the same label. */
  isClosed: boolean
  /** Go reads only such blocks, so it passes over one that is commented out. */
  startsLine: boolean
}

/** The blocks of a text in their order. The caller decides what may stand around them. */
export function findPemBlocks(text: string): PemBlock[] {
  return Array.from(text.matchAll(BLOCK), (found) => {
    const [whole, label = '', body = '', end] = found
    const startsLine = found.index === 0 || text[found.index - 1] === '\n'
    return { label, text: whole, body, isClosed: end === label, startsLine }
  })
}

/** The closed blocks with this label. */
export function findBlocksOf(label: string, text: string): PemBlock[] {
  return findPemBlocks(text).filter((block) => block.isClosed && block.label === label)
}

/** The bytes of a block, however its lines are broken, or undefined if it is not strict base64. */
export function decodePem({ body }: PemBlock): Bytes | undefined {
  return fromBase64(body.replace(/\s/g, ''))
}
