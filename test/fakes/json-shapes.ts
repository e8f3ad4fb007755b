const key = (at: number) => `k${at.toString(36)}`

/** Items of a JSON array, by their position: ordinary ones, and those that cost V8 most. */
export const JSON_SHAPES: Readonly<Record<string, (at: number) => string>> = {
  'environment variables': (at) => `{"name":"VARIABLE_${at}","value":"some value ${at}"}`,
  'managed fields': (at) => `{"k:{\\"name\\":\\"V${at}\\"}":{".":{},"f:name":{},"f:value":{}}}`,
  'long strings': (at) => `"€${'a'.repeat(1000)}${at}"`,
  'short strings': (at) => `"${key(at)}"`,
  'empty objects': () => '{}',
  'nested arrays': () => `${'['.repeat(50)}0${']'.repeat(50)}`,
  'keys that occur once': (at) => `{"${key(at)}":{"${key(at)}":{"${key(at)}":0}}}`,
  doubles: () => '1.0',
  'numeric keys': () => '{"999":0}',
  'rising numeric keys': () => '{"1000":0,"2500":0}',
  'escaped numeric keys': () => '{"\\u0039\\u00399" :0}',
}

/** A JSON array of about this many characters. `isExact` adds a number that `JSON.parse` would lose. */
export function arrayOf(item: (at: number) => string, chars: number, isExact: boolean): string {
  const items = isExact ? ['1.0'] : []
  for (let length = 0; length < chars;) {
    const text = item(items.length)
    items.push(text)
    length += text.length + 1
  }
  return `[${items.join(',')}]`
}
