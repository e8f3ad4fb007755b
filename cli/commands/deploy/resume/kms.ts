import type { AliasListEntry, KMS, ListAliasesRequest, ListKeysRequest } from '@aws-sdk/client-kms'
import { CommandError } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { getAwsClient } from '#functions/adapters/aws/client.ts'
import { describeAwsError, loadCredentials } from '#functions/adapters/aws/errors.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { withTimeout } from '#shared/timeout.ts'

/** The timeout of one call, milliseconds. It is short because a deployment can go on without it. */
const TIMEOUT_MS = 10_000
/** The most entries that KMS puts on a page. */
const PAGE_LIMITS = { keys: 1000, aliases: 100 }
/** A full page of keys has about 150 KB. */
const MAX_RESPONSE_BYTES = 1024 * 1024

/** The calls that read an account's keys, with the user's own credentials. They throw `CommandError`. */
export function openKms({ env, signal }: Io, region: string) {
  const platform = { env, fetch: nodeFetch }

  async function call<Result>(
    action: string,
    send: (kms: KMS, options: { abortSignal: AbortSignal }) => Promise<Result>,
  ): Promise<Result> {
    // The SDK's client is imported lazily, so that other targets do not load it.
    const sdk = await import('@aws-sdk/client-kms')
    const kms = getAwsClient(
      platform,
      { id: 'KMS', maxResponseBytes: MAX_RESPONSE_BYTES, create: (config) => new sdk.KMS(config) },
      { region },
    )
    return withTimeout(signal, TIMEOUT_MS, 'KMS', async (abortSignal) => {
      await loadCredentials(kms)
      return send(kms, { abortSignal })
    }).catch((cause: unknown) => {
      throw new CommandError(`kms:${action} failed: ${describeAwsError(cause).reason}`, { cause })
    })
  }

  return {
    /** Lists the aliases of one key, or else of all keys. */
    async listAliases(KeyId?: string): Promise<AliasListEntry[]> {
      const aliases: AliasListEntry[] = []
      let Marker: string | undefined
      do {
        const input: ListAliasesRequest = { KeyId, Marker, Limit: PAGE_LIMITS.aliases }
        const page = await call('ListAliases', (kms, options) => kms.listAliases(input, options))
        aliases.push(...(page.Aliases ?? []))
        Marker = page.NextMarker
      } while (Marker)
      return aliases
    },

    async listKeyIds(): Promise<string[]> {
      const ids: string[] = []
      let Marker: string | undefined
      do {
        const input: ListKeysRequest = { Marker, Limit: PAGE_LIMITS.keys }
        const page = await call('ListKeys', (kms, options) => kms.listKeys(input, options))
        ids.push(...(page.Keys ?? []).flatMap(({ KeyId }) => KeyId ?? []))
        Marker = page.NextMarker
      } while (Marker)
      return ids
    },

    async describeKey(KeyId: string) {
      const found = await call('DescribeKey', (kms, options) => kms.describeKey({ KeyId }, options))
      return found.KeyMetadata
    },
  }
}
