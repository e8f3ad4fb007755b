import { utf8 } from '#shared/bytes.ts'
import { IN_TOTO, openEnvelope, readEnveloping } from '#shared/signature/dsse.ts'

export const payloadOf = (encoded: string) => {
  const text = `{"payload":"${encoded}","payloadType":"${IN_TOTO}","signatures":[{"sig":"AA=="}]}`
  const read = readEnveloping(utf8(text), 'envelope')
  return openEnvelope(read.json, undefined, IN_TOTO, read.encoded).payload
}
