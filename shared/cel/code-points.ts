const SURROGATE = /[\ud800-\udfff]/

/** Up to this many code units, a loop is faster than the `SURROGATE` test. */
const SHORT = 8

/** Number of code points. */
export function runeCount(text: string): number {
  let count = text.length
  // JavaScript engines answer this test for Latin-1 strings without scanning them.
  if (count > SHORT && !SURROGATE.test(text)) return count
  for (let i = 0; i < text.length - 1; i++) {
    if ((text.charCodeAt(i) & 0xfc00) === 0xd800 && (text.charCodeAt(i + 1) & 0xfc00) === 0xdc00) {
      count--
      i++
    }
  }
  return count
}

/** Number of UTF-8 bytes; a lone surrogate counts as the three bytes of U+FFFD. */
export function utf8Length(text: string): number {
  let bytes = text.length
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    if (unit < 0x80) continue
    if (unit < 0x800) bytes += 1
    else if ((unit & 0xfc00) === 0xd800 && (text.charCodeAt(i + 1) & 0xfc00) === 0xdc00) {
      bytes += 2
      i++
    } else bytes += 2
  }
  return bytes
}

/** Compares by code point, which differs from UTF-16 order for surrogates and U+E000…U+FFFF. */
export function compareStrings(a: string, b: string): number {
  if (a === b) return 0
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i)
    const y = b.charCodeAt(i)
    if (x !== y) return orderKey(x) < orderKey(y) ? -1 : 1
  }
  return a.length < b.length ? -1 : 1
}

/** Puts surrogates after every other code unit, which is where their code points are. */
function orderKey(unit: number): number {
  if (unit < 0xd800) return unit
  return unit >= 0xe000 ? unit - 0x800 : unit + 0x2000
}
