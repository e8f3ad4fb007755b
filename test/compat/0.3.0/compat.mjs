#!/usr/bin/env node
// Checks what release 0.3.0 added: `node compat.mjs CHECKOUT`. See docs/development/testing.md.
import { finish } from '../harness/checks.mjs'
import { checkFlags } from '../harness/flags.mjs'
import { data, read } from '../harness/workspace.mjs'
import { checkAudit } from './audit.mjs'
import { checkBundle } from './bundle.mjs'
import { checkCommands } from './commands.mjs'
import { checkDeployments } from './deployments.mjs'
import { checkFleet } from './fleet.mjs'

const earlierCommands = JSON.parse(read(data, '../../0.2.0/data/out/commands.json'))

await Promise.all([
  checkFleet(),
  checkAudit().then(checkBundle),
  checkFlags(earlierCommands).then(checkCommands).then(checkDeployments),
])
finish()
