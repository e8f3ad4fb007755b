import { register } from 'node:module'
import '../../runner/register.mjs'

register('./hooks.mjs', import.meta.url)
