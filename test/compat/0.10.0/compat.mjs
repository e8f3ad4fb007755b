#!/usr/bin/env node
// Checks what release 0.10.0 added: `node compat.mjs CHECKOUT`. See docs/development/testing.md.
import { checkDeployments } from '../0.5.0/deployments.mjs'
import { check, finish, shorten } from '../harness/checks.mjs'
import { checkFlags } from '../harness/flags.mjs'
import { data, read } from '../harness/workspace.mjs'
import { checkConfigs } from './configs.mjs'
import { checkFunctions } from './functions.mjs'
import { checkList } from './list.mjs'
import { checkPrinted } from './printed.mjs'
import { checkReports } from './reports.mjs'
import { cluster } from './setup.mjs'
import { listAudited } from './workloads.mjs'

const earlierCommands = [2, 3, 4, 5, 6, 7, 8, 9].map((minor) =>
  JSON.parse(read(data, `../../0.${minor}.0/data/out/commands.json`)),
)

const failAs = (name) => (thrown) => check(name, () => [shorten(thrown.message)])

async function checkCluster() {
  await checkList().catch(failAs('list: its setup'))
  await checkFunctions().catch(failAs('functions: their setup'))
}

async function checkFiles() {
  await checkFlags(...earlierCommands)
  await checkConfigs()
  await checkPrinted()
  await checkReports()
  await checkDeployments()
}

cluster.objects = listAudited()
await Promise.all([checkCluster(), checkFiles()])
finish()
