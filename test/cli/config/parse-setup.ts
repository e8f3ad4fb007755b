export const hash = (digit: string) => digit.repeat(64)

export const minimal = {
  policies: 'policies',
  endpoint: 'https://admission.example.com',
  outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
  clusters: [{ name: 'prod', tokens: [hash('a')] }],
}

/** The minimal config with one place set to another value, or removed with undefined. */
export function having(path: string, value: unknown): unknown {
  const copy = structuredClone<Record<string, unknown>>(minimal)
  const keys = path.split('.')
  let at = copy
  for (const key of keys.slice(0, -1)) {
    at[key] ??= {}
    at = at[key] as Record<string, unknown>
  }
  if (value === undefined) delete at[keys.at(-1)!]
  else at[keys.at(-1)!] = value
  return copy
}
