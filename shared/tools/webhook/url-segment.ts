import { sha256, toHex, utf8 } from '../../bytes.ts'
import { selectorKey } from '../../policy/selector.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import { describeLabelWebhooks, formatUrlHashes, URL_HASH_CHARS } from '../../policy/url-hashes.ts'

/**
 * Makes the last segment of webhook URLs. The result takes a policy that the webhook names, or none
 * for a URL without names.
 */
export async function createUrlSegments(
  policySet: string,
  policies: readonly CompiledPolicy[],
): Promise<(named: CompiledPolicy | undefined) => Promise<string>> {
  const labelWebhooks = await digest(describeLabelWebhooks(policies))
  return async (named) => {
    // The webhook of a namespaced policy does not have the policy's selector.
    const own = named?.namespace === undefined ? named?.matchConstraints.namespaceSelector : {}
    return formatUrlHashes({ policySet, selector: await digest(selectorKey(own)), labelWebhooks })
  }
}

export async function digest(text: string): Promise<string> {
  return toHex(await sha256(utf8(text))).slice(0, URL_HASH_CHARS)
}
