// The osls plugin that turns the output of `countersign build` into functions, roles and alarms.
const { readFileSync, writeFileSync } = require('node:fs')
const path = require('node:path')
const { parseDocument } = require('../../dist/templates/yaml.cjs')
const { readBuild } = require('./build.cjs')
const { orderChanges } = require('./order.cjs')
const { readGiven } = require('./parameters.cjs')
const { describeService } = require('./service.cjs')
const {
  findMovedAlias,
  isHeldBack,
  keepServing,
  listFunctions,
  pinAliases,
  readDeployedTemplate,
  retainVersions,
} = require('./serving.cjs')
const { checkUrls } = require('./urls.cjs')

const PROVIDER = {
  runtime: 'nodejs24.x',
  architecture: 'arm64',
  deploymentBucket: { blockPublicAccess: true, serverSideEncryption: 'AES256' },
  // Custom domains only: the default endpoint would bypass mutual TLS.
  httpApi: { disableDefaultEndpoint: true, metrics: true },
  // The API has no access log, because paths contain the clusters' tokens.
  logs: { httpApi: false },
}

const CONTROLLER_ENVIRONMENT = `\${file(\${param:controllerEnvironment, 'infra/serverless/controller-environment.yml'}), null}`

/** Each is a map of versions by function, or undefined. */
function readVersions() {
  const read = (name) => (process.env[name] ? JSON.parse(process.env[name]) : undefined)
  return {
    serving: read('COUNTERSIGN_SERVING_VERSIONS'),
    checked: read('COUNTERSIGN_CHECKED_VERSIONS'),
  }
}

module.exports = class Countersign {
  #serverless
  #options
  #log
  #service

  constructor(serverless, options, { log }) {
    this.#serverless = serverless
    this.#options = options
    this.#log = log
    const { provider } = serverless.service
    for (const [name, value] of Object.entries(structuredClone(PROVIDER))) {
      provider[name] =
        typeof value === 'object' ? { ...value, ...provider[name] } : (provider[name] ?? value)
    }
    // Only a function with an alias needs versions.
    provider.versionFunctions = false
    // osls needs the region before it resolves variables such as `ssm:`.
    if (!this.#namesRegion()) {
      const { AWS_REGION, AWS_DEFAULT_REGION } = process.env
      provider.region =
        options.region ||
        this.#read().build?.region ||
        AWS_REGION ||
        AWS_DEFAULT_REGION ||
        provider.region
    }
    serverless.extendConfiguration(['custom', 'controllerEnvironment'], CONTROLLER_ENVIRONMENT)
    this.commands = {
      'countersign-functions': {
        usage: 'Tell countersign deploy which functions the stack has',
        lifecycleEvents: ['list'],
        serviceDependencyMode: 'required',
        hasAwsExtension: true,
      },
    }
    this.hooks = {
      initialize: () => this.#addService(),
      'before:package:initialize': () => this.#refuseHeldBack(),
      'after:package:compileFunctions': () => this.#coolAliases(),
      'before:aws:package:finalize:saveServiceState': async () => {
        await this.#keepVersions()
        orderChanges(serverless.service.provider.compiledCloudFormationTemplate)
      },
      'countersign-functions:list': () => this.#saveFunctions(),
      'before:aws:deploy:deploy:createStack': () => this.#checkUrls(),
      'before:aws:deploy:deploy:updateStack': () => this.#refuseMovedAliases(),
      'after:aws:info:gatherData': () => this.#saveOutputs(),
      'before:deploy:function:initialize': () => this.#checkSingleDeployment(),
    }
  }

  /** osls has already filled in its default region, so only the file can tell. */
  #namesRegion() {
    const { serviceDir, configurationFilename } = this.#serverless
    const text = readFileSync(path.join(serviceDir, configurationFilename), 'utf8')
    return parseDocument(text).hasIn(['provider', 'region'])
  }

  #read() {
    const { serviceDir, configurationInput, service } = this.#serverless
    const stage = this.#options.stage ?? service.provider.stage
    const given = readGiven({
      params: configurationInput.params,
      stage,
      flags: this.#options.param,
      listsDefaults: serviceDir === path.resolve(__dirname, '../..'),
    })
    return { given, stage, ...readBuild(serviceDir, given) }
  }

  #addService() {
    const { service } = this.#serverless
    const { provider } = service
    const { error, ...inputs } = this.#read()
    if (error !== undefined) this.#fail(error)
    this.#service = describeService({
      ...inputs,
      region: this.#serverless.getProvider('aws').getRegion(),
      own: service,
    })
    const { errors, warnings, functions, resources } = this.#service
    if (errors.length > 0) this.#fail(`parameters:\n  ${errors.join('\n  ')}`)
    for (const warning of warnings) this.#log.warning(warning)
    // Each function has the variables that it may see.
    delete provider.environment
    // The bundles are self-contained, so node_modules need not be scanned.
    Object.assign(service.package, { individually: true, excludeDevDependencies: false })
    service.package.patterns ??= ['!**']
    service.functions = { ...service.functions, ...functions }
    service.resources = [...resources, service.resources]
    service.mergeArrays()
    service.setFunctionNames(this.#options)
  }

  /** osls makes an alias only for provisioned concurrency, so without any it was told of one instance. */
  #coolAliases() {
    const { Resources } = this.#serverless.service.provider.compiledCloudFormationTemplate
    for (const id of this.#service.coldAliases) {
      delete Resources[id].Properties.ProvisionedConcurrencyConfig
    }
  }

  #refuseHeldBack() {
    if (!isHeldBack(this.#serverless.serviceDir, this.#read().build)) return
    this.#fail(
      'this build has not passed the check of `countersign deploy`: run `npm run deploy`, or run `npm run build` first to deploy without a check',
    )
  }

  /** `countersign deploy` names the versions for the aliases: first the serving, then the checked ones. */
  async #keepVersions() {
    const template = this.#serverless.service.provider.compiledCloudFormationTemplate
    retainVersions(template)
    const { serving, checked } = readVersions()
    if (checked) pinAliases(template, checked)
    else if (serving) keepServing(template, await readDeployedTemplate(this.#serverless), serving)
  }

  /** This is the last step before the update. CloudFormation refuses one while another is in progress. */
  async #refuseMovedAliases() {
    const { serving, checked } = readVersions()
    const moved = serving && (await findMovedAlias(this.#serverless, serving, checked))
    if (!moved) return
    this.#fail(
      `another deployment has given the traffic to ${moved} since this one began. Wait until it has ended, merge its changes, and deploy again`,
    )
  }

  async #saveFunctions() {
    const file = process.env.COUNTERSIGN_OUTPUTS_FILE
    if (!file) this.#fail('this command is for `countersign deploy`: run `osls info`')
    const functions = await listFunctions(this.#serverless.getProvider('aws'))
    const reserved = Object.values(this.#serverless.service.functions).reduce(
      (sum, { reservedConcurrency = 0 }) => sum + Number(reservedConcurrency),
      0,
    )
    const listed = { functions, bundles: this.#read().build.onDisk }
    // A reservation that CloudFormation resolves is no number here.
    writeFileSync(file, JSON.stringify({ ...listed, ...(reserved >= 0 && { reserved }) }))
  }

  async #checkUrls() {
    const error = await checkUrls(
      this.#serverless.getProvider('aws'),
      this.#serverless.service.provider.compiledCloudFormationTemplate,
      // A confirmation in serverless.yml would also hold for every later deployment.
      readGiven({ flags: this.#options.param }).replaceUrls === 'true',
    )
    if (error !== undefined) this.#fail(error)
  }

  /** `countersign deploy` takes the URLs from this file. osls reads the outputs after every deployment. */
  #saveOutputs() {
    const file = process.env.COUNTERSIGN_OUTPUTS_FILE
    if (!file) return
    const { outputs } = this.#serverless.pluginManager.plugins.find(
      (plugin) => plugin.gatheredData,
    ).gatheredData
    const entries = outputs.map(({ OutputKey, OutputValue }) => [OutputKey, OutputValue])
    writeFileSync(file, JSON.stringify(Object.fromEntries(entries)))
  }

  #checkSingleDeployment() {
    this.#refuseHeldBack()
    if (!this.#service.functions[this.#options.function]?.provisionedConcurrency) return
    this.#fail('`deploy function` does not update the alias that clusters call: run `osls deploy`')
  }

  #fail(message) {
    throw new this.#serverless.classes.Error(message, 'COUNTERSIGN')
  }
}
