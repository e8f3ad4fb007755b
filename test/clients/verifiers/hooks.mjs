/** The functions whose calls `record.ts` observes, by their modules below `shared/signature/`. */
const OBSERVED = {
  'check.ts': ['createSignatureCheck'],
  'sigstore/identity.ts': ['createIdentityMatcher'],
  'sigstore/trust.ts': ['createTrust'],
  'sigstore/trusted-root.ts': ['loadTrustedRoots'],
  'sigstore/verify.ts': ['verifyBundle', 'verifyLayer'],
}

const SOURCES = new URL('../../../shared/signature/', import.meta.url).href
const RECORDER = new URL('./record.ts', import.meta.url).href

/** The module hook that passes each of those calls through `record.ts`, so that no test needs to know of the comparison. */
export function load(url, context, nextLoad) {
  const names = url.startsWith(SOURCES) ? OBSERVED[url.slice(SOURCES.length)] : undefined
  if (names === undefined) return nextLoad(url, context)
  const real = JSON.stringify(`${url}?real`)
  const lines = [
    `import * as recorder from ${JSON.stringify(RECORDER)}`,
    `import * as real from ${real}`,
    `export * from ${real}`,
    ...names.map(
      (name) =>
        `export function ${name}(...args) { return recorder.${name}(real.${name}, ...args) }`,
    ),
  ]
  return { format: 'module', source: lines.join('\n'), shortCircuit: true }
}
