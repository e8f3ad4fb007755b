import { registerHooks } from 'node:module'
import { load } from './hooks.mjs'

registerHooks({ load })
