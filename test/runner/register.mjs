import { register } from 'node:module'

process.setSourceMapsEnabled(true)
register('./strip-types.mjs', import.meta.url)
