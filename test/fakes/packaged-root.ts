import { onTestFinished, vi } from 'vitest'
import { parseRoleState } from '#cli/config/trust/metadata.ts'
import { loadPublicGoodSeed } from '#cli/config/trust/seed.ts'

/** When the metadata of the packaged trusted root expires, epoch milliseconds. */
export const PACKAGED_ROOT_ENDS = Date.parse(
  parseRoleState(loadPublicGoodSeed().root, 'root')!.expires,
)

/** Sets the date to a day before or after that, until the test ends. */
export function setDateAroundPackagedRoot(when: 'valid' | 'expired'): void {
  const now = PACKAGED_ROOT_ENDS + (when === 'valid' ? -1 : 1) * 86_400_000
  vi.useFakeTimers({ toFake: ['Date'], now })
  onTestFinished(() => void vi.useRealTimers())
}
