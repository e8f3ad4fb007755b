import { describe } from 'vitest'
import { testRoutes } from './record-setup.ts'

const STORAGE = 'https://storage.example'

describe('what is recorded replays offline', () => {
  testRoutes([
    { name: 'forwards to another registry', hops: (path) => [`https://mirror.example${path}`] },
    { name: 'forwards to a storage service', hops: (path) => [`${STORAGE}/get?key=${path}`] },
    {
      name: 'forwards twice, the second time by a relative address',
      hops: (path) => [`${STORAGE}/find?key=${path}`, `/get?key=${path}`],
    },
    {
      name: 'forwards to a storage service that knows no media types',
      hops: (path) => [`${STORAGE}/get?key=${path}`],
      type: 'binary/octet-stream',
    },
  ])
})
