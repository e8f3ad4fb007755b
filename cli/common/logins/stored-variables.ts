import { SecretError } from '#functions/adapters/secrets/source.ts'
import { readVariable, type VariablePlatform } from '#functions/adapters/variables.ts'

export interface UnusableVariable {
  name: string
  error: SecretError
}

/** Reads those of these variables that the platform has stored, and lists the ones that fail. */
export async function findUnusableVariables(
  names: readonly string[],
  platform: VariablePlatform,
  signal: AbortSignal,
): Promise<UnusableVariable[]> {
  const stored = [...new Set(names)].filter((name) => platform.secrets?.has(name))
  const found = await Promise.all(
    stored.map(async (name) => {
      try {
        await readVariable(platform, name, signal)
        return []
      } catch (error) {
        if (error instanceof SecretError) return [{ name, error }]
        throw error
      }
    }),
  )
  return found.flat()
}
