// The osls plugin that turns the output of `countersign build` into functions, roles and alarms.
const { readFileSync, writeFileSync } = require('node:fs')
const path = require('node:path')
const { parseDocument } = require('yaml')
const { readBuild } = require('./build.cjs')
const { readGiven } = require('./parameters.cjs')
const { describeService } = require('./service.cjs')
const {
  keepServing,
  listFunctions,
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
      'after:package:compileFunctions': () => this.#coolAliases(),
      'before:aws:package:finalize:saveServiceState': () => this.#keepVersions(),
      'countersign-functions:list': () => this.#saveFunctions(),
      'before:aws:deploy:deploy:createStack': () => this.#checkUrls(),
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

  /** For one deployment, `countersign deploy` names the versions that the aliases have to stay on. */
  async #keepVersions() {
    const template = this.#serverless.service.provider.compiledCloudFormationTemplate
    retainVersions(template)
    const versions = process.env.COUNTERSIGN_SERVING_VERSIONS
    if (!versions) return
    keepServing(template, await readDeployedTemplate(this.#serverless), JSON.parse(versions))
  }

  async #saveFunctions() {
    const file = process.env.COUNTERSIGN_OUTPUTS_FILE
    if (!file) this.#fail('this command is for `countersign deploy`: run `osls info`')
    const functions = await listFunctions(this.#serverless.getProvider('aws'))
    writeFileSync(file, JSON.stringify({ functions }))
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
    if (!this.#service.functions[this.#options.function]?.provisionedConcurrency) return
    this.#fail('`deploy function` does not update the alias that clusters call: run `osls deploy`')
  }

  #fail(message) {
    throw new this.#serverless.classes.Error(message, 'COUNTERSIGN')
  }
}
