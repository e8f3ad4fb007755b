#!/usr/bin/env node
// Checks what release 0.4.0 added: `node compat.mjs CHECKOUT`. See docs/development/testing.md.
import { finish } from '../harness/checks.mjs'
import { checkFlags } from '../harness/flags.mjs'
import { data, read } from '../harness/workspace.mjs'
import { checkBundle } from './bundle.mjs'
import { checkClusters } from './clusters.mjs'
import { checkCommands } from './commands.mjs'
import { checkDeploy } from './deploy.mjs'
import { checkDeployments } from './deployments.mjs'
import { checkFleet } from './fleet.mjs'
import { checkScan } from './scan.mjs'

const earlierCommands = ['0.2.0', '0.3.0'].map((release) =>
  JSON.parse(read(data, '../..', release, 'data/out/commands.json')),
)

await Promise.all([
  checkFleet().then(checkBundle).then(checkClusters),
  checkFlags(...earlierCommands)
    .then(checkCommands)
    .then(checkScan)
    .then(checkDeploy)
    .then(checkDeployments),
])
finish()
