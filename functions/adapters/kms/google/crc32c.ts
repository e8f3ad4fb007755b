/** The Castagnoli polynomial, with its bits reversed (RFC 3720, B.4). */
const POLYNOMIAL = 0x82f63b78

/** CRC-32C as a decimal string, as Cloud KMS writes it. Inputs are too short to need a table. */
export function computeCrc32c(bytes: Uint8Array): string {
  let crc = -1
  for (const byte of bytes) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0)
  }
  return String(~crc >>> 0)
}
