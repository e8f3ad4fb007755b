#!/usr/bin/env node
// Checks what the manual of the last release shows: `node compat.mjs CHECKOUT`. See docs/development/testing.md.
import { checkGroups, finish } from '../harness/checks.mjs'
import { checkFlags } from '../harness/flags.mjs'
import { checkClusters } from './clusters.mjs'
import { checkCommands } from './commands.mjs'
import { checkConfigs } from './configs.mjs'
import { checkDeploy } from './deploy.mjs'
import { checkDeployCheck } from './deploy-check.mjs'
import { checkDeployments } from './deployments.mjs'
import { checkFleet } from './fleet.mjs'
import { checkFunctions } from './functions.mjs'
import { checkList } from './list.mjs'
import { checkPackage } from './package.mjs'
import { checkPrinted } from './printed.mjs'
import { checkReports } from './reports.mjs'
import { checkScan } from './scan.mjs'

// The first groups share the functions and the configs' cluster.
await Promise.all([
  checkGroups(checkList, checkFleet, checkFunctions, checkReports, checkDeployCheck, checkClusters),
  checkGroups(
    checkFlags,
    checkCommands,
    checkScan,
    checkConfigs,
    checkPrinted,
    checkDeploy,
    checkDeployments,
    checkPackage,
  ),
])
finish()
