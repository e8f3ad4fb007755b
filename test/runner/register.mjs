import { register } from 'node:module'

// From 22.18 on, Node strips types itself, and keeps every position, so it needs no source maps.
if (!process.features.typescript) {
  process.setSourceMapsEnabled(true)
  register('./strip-types.mjs', import.meta.url)
}
