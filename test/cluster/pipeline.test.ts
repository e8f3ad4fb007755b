// @module-tag full
import { readFileSync, symlinkSync } from 'node:fs'
import { createServer } from 'node:http'
import path from 'node:path'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { renderIgnored } from '#cli/commands/init/files.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { blocksOf, blockUnder, patternOf, readPage } from '#test/docs/pages.ts'
import { type LambdaAccount, startLambdaAccount } from '#test/fakes/lambda/account.ts'
import { buildInProcess } from '#test/fakes/lambda/build.ts'
import { readBlocks } from './parts/guide.ts'
import { pod, workload } from './parts/objects.ts'
import { matching } from './parts/policies.ts'
import { CLI, SEARCH_PATH } from './parts/programs.ts'
import { type Job, runJob } from './parts/runner.ts'
import { describeCluster, images, stage } from './parts/suite.ts'
import { succeeded } from './parts/workspace.ts'

const GUIDE = readPage('docs/guides/pipeline.md')
const TO_DENY = 'sed -i s/Audit/Deny/ policies/all.yaml'

/** Stands in for GitHub's command. It keeps each environment's secret, and counts main's deployments. */
const GH = `#!/bin/sh
case $1 in
  secret) cat > "$HOME/$5.secret" ;;
  run) echo "$DEPLOYED" ;;
esac`

let account: LambdaAccount

const inside = (name: string) => path.join(stage.workspace.folder, name)
const read = (name: string) => readFileSync(inside(name), 'utf8')
const shownUnder = (heading: string) =>
  patternOf(`…${readBlocks('pipeline.md', heading, 'text')[0].trim()}…`)

/** Runs lines in the administrator's checkout. */
async function shell(script: string): Promise<string> {
  return succeeded(await stage.project.shell(`PATH=~/bin:$PATH\ncd repository\n${script}`)).stdout
}

/** Commits what the script changes to the pull request's branch. */
function propose(script: string, from = 'main'): Promise<string> {
  return shell(
    `git switch -C proposed ${from}\n${script}\ngit add -A\ngit commit -m change\ngit switch main`,
  )
}

async function run(name: 'lint' | 'what-if' | 'deploy' | 'refresh', { isDeployed = true } = {}) {
  const block = blocksOf(GUIDE).find(({ text }) => text.includes(`\nname: ${name}\n`))
  const { on, jobs } = parse(block!.text)
  const job: Job = jobs[name]
  if (name === 'deploy') {
    // The serving version has the files of the functions that the cluster calls.
    await account.tools.build(stage.workspace.folder)
    account.tools.apply(stage.workspace.folder)
  }
  const ended = await runJob(stage.workspace, job, {
    repository: inside('repository'),
    ref: on === 'pull_request' ? 'proposed' : 'main',
    context: {
      'github.token': 'unused',
      'github.event.pull_request.head.sha': (await shell('git rev-parse proposed')).trim(),
      ...(job.environment && { 'secrets.CLUSTER_LOGINS': read(`${job.environment}.secret`) }),
    },
    env: {
      ...account.env,
      PATH: `${inside('bin')}:${SEARCH_PATH}`,
      DEPLOYED: isDeployed ? '1' : '0',
    },
  })
  expect(ended.log).not.toContain(read('cluster.token'))
  return ended
}

describeCluster("the workflows of the pipeline's guide", () => {
  beforeAll(async () => {
    const { project, policy, workspace } = stage
    project.write({ policies: [policy('signed', { validationActions: ['Audit'] })] })
    await project.deploy()
    await (await stage.namespace('shop')).create(pod(images.unsigned.pinned))
    workspace.write('bin/gh', GH)
    workspace.write('.gitconfig', '[user]\nname = Test\nemail = test@shop.test\n')
    workspace.write('repository/.gitignore', renderIgnored(['node_modules/']))
    workspace.write('repository/.npmrc', 'offline=true\naudit=false\nupdate-notifier=false\n')
    workspace.write('repository/tokens/prod-eu.token', read('cluster.token'))
    workspace.write('repository/pinned/run', `#!/bin/sh\nexec '${process.execPath}' '${CLI}' "$@"`)
    workspace.write('repository/pinned/package.json', { name: 'countersign', bin: 'run' })
    // The functions that the cluster calls run already, so `deploy` makes its check in a fake account.
    account = await startLambdaAccount((folder) =>
      buildInProcess(path.join(folder, 'countersign.yaml'), stage.functions.env),
    )
    workspace.onClose(account.close)
    account.install(inside('fakes'))
    symlinkSync(inside('fakes/tofu'), inside('bin/tofu'))
    workspace.write('repository/package.json', {
      scripts: {
        build: `${inside('fakes/npm')} run build`,
        deploy: 'countersign deploy --target terraform --',
      },
      devDependencies: { countersign: 'file:pinned' },
    })
    await shell(`chmod +x ~/bin/gh pinned/run
      kubectl config rename-context test prod-eu
      cp -R ../countersign.yaml ../ca.pem ../policies .
      npm install
      git init -b main && git add -A && git commit -m first && git branch proposed`)
  })

  test("the what-if's login can only list, and neither Secrets nor webhooks", async () => {
    const blocks = [0, 1].map((at) => blockUnder(GUIDE, 'Create two logins in each cluster', at))
    const printed = await shell(blocks.map(({ text }) => text).join('echo ===\n'))
    expect(printed.split('===')).toEqual(blocks.map(({ output }) => expect.stringMatching(output!)))
    expect(await shell('git status --short')).toBe('')
    const rights = await shell(
      'kubectl --kubeconfig out/audit.kubeconfig --context prod-eu auth can-i --list',
    )
    expect(rights).toMatch(/^pods .*\[list\]/m)
    expect(rights.replace(/^selfsubject.*/gm, '')).not.toMatch(
      /secrets|webhook|create|patch|update|delete/,
    )
    await shell(blockUnder(GUIDE, 'Keep the credentials on main').text)
  })

  test('main is synced without tokens, once the first sync was made by hand', async () => {
    const first = await run('deploy')
    await shell(blockUnder(GUIDE, 'Add a cluster later').text)
    await shell(
      `kubectl patch validatingwebhookconfiguration validate.countersign.dev --type json -p '[{"op":"replace","path":"/webhooks/0/timeoutSeconds","value":29}]'`,
    )
    expect([first, await run('deploy')]).toEqual([
      { code: 2, log: expect.stringMatching(shownUnder('Add a cluster later')) },
      { code: 0, log: expect.stringMatching(shownUnder('Deploy each merge')) },
    ])
  })

  test('lint fails for a mistake in a policy', async () => {
    await propose('sed -i s/Audit/Enforce/ policies/all.yaml')
    const log = expect.stringMatching(shownUnder('Lint each pull request'))
    expect(await run('lint')).toEqual({ code: 1, log })
  })

  test("the what-if judges the pull request's policies with main's config and packages", async () => {
    await propose(`${TO_DENY}\nfor file in package.json pinned/run; do echo broken > $file; done`)
    expect(await run('what-if')).toMatchObject({
      code: 1,
      summary: expect.stringMatching(shownUnder('Show what a pull request would deny')),
    })
  })

  test("the what-if's summary has what the pull request's config lets in", async () => {
    await propose(`echo 'revocation: { mode: skip }' >> countersign.yaml`)
    expect(await run('what-if')).toMatchObject({
      code: 0,
      summary: expect.stringMatching(/^## What this change lets in\n\n.*revocation\.mode/),
    })
  })

  test.each([
    ['a file', 'ln -s ../../kubeconfig policies/login.yaml'],
    ['the folder', 'rm -r policies && ln -s .. policies'],
    ['the config', 'mv countersign.yaml other.yaml && ln -s other.yaml countersign.yaml'],
  ])('the what-if refuses a link in the place of %s', async (_, script) => {
    await propose(script)
    expect(await run('what-if')).toEqual({
      code: 1,
      log: expect.stringContaining('::error::A link'),
    })
  })

  test('a proposed policy gets no lookup, and no host that only its own config allows', async () => {
    let calls = 0
    const server = createServer((_, response) => response.end(`${++calls}`))
    const host = `127.0.0.1:${await listenLocally(server)}`
    onTestFinished(() => closeServer(server))
    const expressions = {
      lookup: 'resource.List("v1", "secrets", "countersign-system").size() > 0',
      call: `http.Get("http://${host}/") != null`,
    }
    for (const [name, expression] of Object.entries(expressions)) {
      stage.workspace.write(`repository/policies/${name}.json`, {
        apiVersion: 'policies.kyverno.io/v1',
        kind: 'ValidatingPolicy',
        metadata: { name },
        spec: { matchConstraints: matching(['pods']), validations: [{ expression }] },
      })
    }
    await propose(`echo 'http: { allow: ["${host}"], plainHttp: ["${host}"] }' >> countersign.yaml`)
    const { code, log } = await run('what-if')
    expect([code, calls]).toEqual([2, 0])
    expect(log).toMatch(/call.*http\.allow/s)
    expect(log).toMatch(/lookup.*api/s)
  })

  test("main's own denials count only while main is not deployed, also for an older branch", async () => {
    await shell(`${TO_DENY}\ngit commit -am deny`)
    await propose('touch notes', 'main~')
    expect((await run('what-if')).code).toBe(0)
    expect(await run('what-if', { isDeployed: false })).toMatchObject({
      code: 1,
      summary: expect.stringMatching(/^## Cannot tell .*1 newly failing/s),
    })
  })

  test("the deployment's login can read all that the check needs, which stops that change", async () => {
    const { code, log } = await run('deploy')
    expect(log).toMatch(
      patternOf(`…${readBlocks('pipeline.md', 'Deploy each merge', 'text')[1]!.trim()}…`),
    )
    expect(log).not.toMatch(/could not be read|may not|^warning/m)
    expect(code).toBe(1)
  })

  test('a deployment fills the verified list, and a login without rights on webhooks refreshes it', async () => {
    const heading = 'Refresh the verified list'
    await shell(`sed -i 's/^\\( *\\)- name: prod-eu$/&\\n\\1  replacements: {}/' countersign.yaml ../countersign.yaml
      git commit -am replacements
      cp policies/all.yaml ../policies`)
    await stage.project.deploy()
    const kubeconfig = blockUnder(GUIDE, 'Create two logins in each cluster', 1).text
    const [accounts, save] = [0, 1].map((at) => blockUnder(GUIDE, heading, at).text)
    await shell(`${accounts}${kubeconfig.replace('audit sync', 'refresh')}${save}`)
    const listed = await stage.namespace('listed')
    await listed.create(workload('Deployment', images.signed.pinned))
    const log = expect.stringMatching(shownUnder(heading))
    const deployed = await run('deploy')
    expect(deployed).toEqual({ code: 0, log })
    expect(deployed.log).toMatch(/^prod-eu +protected .* 1 until \S+$/m)
    await shell(`kubectl patch clusterrole countersign-verified -p '{"rules":null}'`)
    expect(await run('refresh')).toEqual({ code: 0, log })
  })
})
