import { expect, test } from 'vitest'
import { parseReference } from '#shared/image/reference.ts'
import { Fallback } from '#shared/registry/mirrors/fallback.ts'
import { createRouteFinder } from '#shared/registry/mirrors/rules.ts'
import { toRepository } from '#shared/registry/resolve.ts'
import { formatRepository } from '#shared/registry/types.ts'

const findRoute = createRouteFinder([
  { origin: 'docker.io', endpoints: ['harbor.example.com/hub', 'cache:5000'] },
  { origin: 'ghcr.io', endpoints: ['harbor.example.com/ghcr'] },
  { origin: 'ghcr.io/shop', endpoints: ['docker.io/shop-copy'] },
  { origin: 'localhost:05000', endpoints: ['cache:05001'] },
])

test.each([
  ['nginx', ['harbor.example.com/hub/library/nginx', 'cache:5000/library/nginx']],
  ['index.docker.io/shop/api', ['harbor.example.com/hub/shop/api', 'cache:5000/shop/api']],
  ['GHCR.io:443/other/api', ['harbor.example.com/ghcr/other/api']],
  ['ghcr.io:0443/other/api', ['harbor.example.com/ghcr/other/api']],
  ['localhost:5000/api', ['cache:5001/api']],
  ['ghcr.io/shop/api', ['registry-1.docker.io/shop-copy/api']],
  ['ghcr.io/shopping/api', ['harbor.example.com/ghcr/shopping/api']],
  ['ghcr.io.example.com/shop/api', undefined],
  ['ghcr.io:5000/shop/api', undefined],
])('%s has the mirrors %j', (image, mirrors) => {
  const route = findRoute(toRepository(parseReference(image)))
  expect(route?.mirrors.map(formatRepository)).toEqual(mirrors)
})

test('with askOrigin: false, the origin is not asked for what the mirror fails to give', async () => {
  const route = { ...findRoute({ host: 'ghcr.io', repository: 'app' })!, askOrigin: false }
  const answer = new Fallback({ onFailure: () => undefined }).ask(route, {
    atMirror: () => Promise.reject(new Error('down')),
    atOrigin: async () => 'asked',
  })
  await expect(answer).rejects.toThrow('was not asked')
})
