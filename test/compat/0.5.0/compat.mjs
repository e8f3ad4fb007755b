#!/usr/bin/env node
// Checks what release 0.5.0 added: `node compat.mjs CHECKOUT`. See docs/development/testing.md.
import { finish } from '../harness/checks.mjs'
import { checkFlags } from '../harness/flags.mjs'
import { data, read } from '../harness/workspace.mjs'
import { checkBundle } from './bundle.mjs'
import { checkCommands } from './commands.mjs'
import { checkConditions } from './conditions.mjs'
import { checkDeploy } from './deploy.mjs'
import { checkDeployments } from './deployments.mjs'
import { checkFunctions } from './functions.mjs'
import { checkList } from './list.mjs'

const earlierCommands = ['0.2.0', '0.3.0', '0.4.0'].map((release) =>
  JSON.parse(read(data, '../..', release, 'data/out/commands.json')),
)

// The checks of the first line share a cluster, which each of them fills anew.
await Promise.all([
  checkList().then(checkConditions).then(checkFunctions).then(checkBundle).then(checkDeploy),
  checkFlags(...earlierCommands)
    .then(checkCommands)
    .then(checkDeployments),
])
finish()
