#!/usr/bin/env node
// Checks what release 0.9.0 added: `node compat.mjs CHECKOUT`. See docs/development/testing.md.
import { checkDeployments } from '../0.5.0/deployments.mjs'
import { check, finish, shorten } from '../harness/checks.mjs'
import { checkFlags } from '../harness/flags.mjs'
import { data, read } from '../harness/workspace.mjs'
import { checkConfigs } from './configs.mjs'
import { checkExample } from './example.mjs'
import { checkFunctions } from './functions.mjs'
import { checkList } from './list.mjs'
import { checkPrinting, checkVerdicts } from './printed.mjs'
import { AUDITED, checkReports } from './reports.mjs'
import { cluster } from './setup.mjs'
import { listRunning } from './workloads.mjs'

const earlierCommands = ['0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0'].map(
  (release) => JSON.parse(read(data, '../..', release, 'data/out/commands.json')),
)

const failAs = (name) => (thrown) => check(name, () => [shorten(thrown.message)])

async function checkCluster() {
  await checkList().catch(failAs('list: its setup'))
  await checkFunctions().catch(failAs('functions: their setup'))
}

async function checkFiles() {
  await checkFlags(...earlierCommands)
  await checkConfigs()
  await checkVerdicts()
  await checkReports()
  await checkExample()
  await checkDeployments()
}

cluster.objects = listRunning(AUDITED)
await checkPrinting()
await Promise.all([checkCluster(), checkFiles()])
finish()
