#!/usr/bin/env bash
# Builds the command from the sources around this action, which are those of the ref that the
# workflow names. Once per job and ref, and in a copy, because they may be part of the workspace.
set -euo pipefail

if ! node -e 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)'; then
  echo '::error title=Countersign::Node 26 or newer is needed: run actions/setup-node first'
  exit 2
fi

cd "$GITHUB_ACTION_PATH/../.."
copy=$RUNNER_TEMP/countersign-$(pwd | cksum | cut -d ' ' -f 1)
if [ ! -f "$copy/built" ]; then
  mkdir -p "$copy/infra"
  cp -R package.json package-lock.json tsconfig.json cli functions shared "$copy"
  cp -R infra/scripts infra/countersign.schema.json "$copy/infra"
  cd "$copy"
  node "$GITHUB_ACTION_PATH/drop-test-tools.mjs"
  # The libraries are devDependencies, which npm leaves out under NODE_ENV=production.
  npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error
  node infra/scripts/build.ts --cli
  touch built
fi
echo "program=$copy/dist/cli/countersign.mjs" >>"$GITHUB_OUTPUT"
