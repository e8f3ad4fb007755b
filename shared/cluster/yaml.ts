import { withDoubles } from '../cel/doubles.ts'
import type { JsonValue } from '../json.ts'
import { MAX_POLICY_BYTES } from '../limits/inputs.ts'
import { parseYaml } from '../yaml.ts'

/**
 * The first document of a YAML string. Every number is a double, as in Go, which decodes it into an
 * `any` through JSON. Throws `YAML_INVALID`.
 */
export function parseText(text: string): JsonValue {
  if (text.length > MAX_POLICY_BYTES) {
    throw new RangeError(`the text has more than ${MAX_POLICY_BYTES} characters`)
  }
  return withDoubles(parseYaml(text)[0] ?? null)
}
