import { existsSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { init } from './init-images-setup.ts'

describe('init --images', () => {
  test.each([
    ['ghcr.io/shop', "write 'ghcr.io/shop/*' for every repository below it, or 'ghcr.io/shop:*'"],
    ['ghcr.io/shop/', "write 'ghcr.io/shop/*'"],
    ['ghcr.io', "write 'ghcr.io/*'"],
    ['localhost:5000', "write 'localhost:5000/*'"],
    ['ghcr.io/*/web', "'ghcr.io/*/web:*'"],
    ['https://ghcr.io/shop/*', 'has no scheme'],
    ['REGISTRY/shop/*', 'no capital letters'],
    ['ghcr.io/a/* ghcr.io/b/*', 'expected one glob'],
    ['ghcr.io/a/*,ghcr.io/b/*', 'expected one glob'],
    ['‘ghcr.io/a/*’', 'expected one glob'],
    ['ghcr.io/[a', 'glob'],
    ['', 'empty'],
  ])('refuses %j, which would not match what it seems to', async (glob, advice) => {
    const { code, err, file } = await init('aws', glob)
    expect([code, err, existsSync(file)]).toEqual([2, expect.stringContaining(advice), false])
  })
})
