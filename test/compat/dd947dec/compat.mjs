#!/usr/bin/env node
// Checks what release dd947dec added: `node compat.mjs CHECKOUT`. See docs/development/testing.md.
import { checkDeployments } from '../6edcde8d/deployments.mjs'
import { finish } from '../harness/checks.mjs'
import { checkFlags } from '../harness/flags.mjs'
import { data, read } from '../harness/workspace.mjs'
import { checkCommands } from './commands.mjs'
import { checkFunctions } from './functions.mjs'
import { checkList } from './list.mjs'

const earlierCommands = ['8e7b51a8', 'a9155503', '445d737d', '6edcde8d'].map((release) =>
  JSON.parse(read(data, '../..', release, 'data/out/commands.json')),
)

// The checks of the first line share a cluster, which each of them fills anew.
await Promise.all([
  checkList().then(checkFunctions),
  checkFlags(...earlierCommands)
    .then(checkCommands)
    .then(checkDeployments),
])
finish()
