import { afterAll, beforeEach } from 'vitest'
import { attest } from '#cli/emulators/publish/sign.ts'
import { auditClusters } from '#functions/fleet/audit.ts'
import type { JsonObject } from '#shared/json.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { forecastOutage } from '#shared/tools/fleet/verified-list/forecast/count.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import type { PodOptions } from '#test/fakes/running.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { ownedPod } from '#test/fakes/workloads.ts'
import { createWorld, type KeyName } from '#test/fakes/world.ts'
import { createDocuments, exception, forEvery } from '#test/functions/default-deny/setup.ts'
import { Random } from '#test/generator/random.ts'
import { createChain, DOWN, drawCluster } from './invariant-cluster.ts'

// Default deny with the verified list: the real functions and refresh, and the model of the API server.

export type Outage = 'none' | 'functions' | 'mutate' | 'registry'

/** Starts a registry with images, and registers the cleanup for the tests of the calling file. */
export async function useProject() {
  const world = await createWorld()
  const { host } = world.registry
  const { signer, defaultDeny, blockList, byName } = createDocuments(world)

  useHeldTimers((ms) => ms > 1000)
  beforeEach(() => world.reset())
  afterAll(() => world.close())

  const SCAN = 'https://cosign.sigstore.dev/attestation/vuln/v1'

  async function pushScanned(name: string, by: KeyName[]) {
    const image = await world.push(name, by)
    const attestation = { predicateType: SCAN, predicate: {}, layout: 'tag' } as const
    await attest(image.target, image, world.signers.other, attestation)
    return image
  }

  const web = await pushScanned('shop/web', ['release'])
  const exporter = await pushScanned('acme/exporter', ['other'])
  const stranger = await pushScanned('stranger/miner', [])
  const unsigned = await world.push('shop/unsigned', [])
  const tools = await world.push('acme/exporter-init', [])
  const blocked = await world.push('acme/blocked', ['audit'])

  const matching = (...globs: string[]) => ({
    matchImageReferences: globs.map((glob) => ({ glob })),
  })
  const wholeRepository = (reference: string) => [`${reference}:*`, `${reference}@*`]

  const shop = (spec: object = {}) => signer('shop', 'release', spec)
  const acme = (spec: object = {}) =>
    signer('acme', 'other', { ...matching(...wholeRepository(exporter.reference)), ...spec })

  /** A policy that wants only an attestation, of any image that the globs match. */
  const scan = (globs = [`${host}/*`], spec: object = {}) =>
    signer('scan', 'other', {
      ...matching(...globs),
      attestations: [{ name: 'scan', intoto: { type: SCAN } }],
      ...forEvery('verifyAttestationSignatures(i, attestations.scan, [attestors.project]) > 0'),
      ...spec,
    })

  const blockedDigest = (spec: object = {}) =>
    byName(`image(i).digest() != '${blocked.digest}'`, spec)

  const timeout = (timeoutSeconds: number) => ({ webhookConfiguration: { timeoutSeconds } })

  const selecting = (selectors: object) => ({
    matchConstraints: { ...defaultDeny().spec.matchConstraints, ...selectors },
  })

  const inNamespaces = (...values: string[]) =>
    selecting({
      namespaceSelector: {
        matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'In', values }],
      },
    })

  const WEB_TIER = selecting({ objectSelector: { matchLabels: { tier: 'web' } } })

  const IN_SHOP = { matchConditions: [{ name: 'c', expression: "request.namespace == 'shop'" }] }

  const exempting = (images: string[], policies = ['default-deny'], spec: object = {}) =>
    exception(policies, { images, ...IN_SHOP, ...spec })

  const exemptingAllOf = (references: string[], policies?: string[], spec?: object) =>
    exempting(references.flatMap(wholeRepository), policies, spec)

  function pod(image: string, more: { namespace?: string; labels?: object } = {}) {
    const { namespace = 'shop', labels = {} } = more
    const name = `${image.replace(host, '').replace(/@.*|\W/g, '')}${Object.keys(labels).join('')}`
    return ownedPod(name, [image], { namespace, labels: { ...labels } })
  }

  /** A Pod of a StatefulSet, which mutate treats otherwise than an operator's. */
  const setPod = (name: string, images: string[], options: PodOptions = {}) =>
    ownedPod(name, images, { owner: ['apps/v1', 'StatefulSet', name], ...options })

  function stopRegistry(): void {
    world.registry.failures.add({ kind: 'status', status: 503, headers: { 'retry-after': '0' } })
  }

  /** A cluster that has these Pods, usually with the digest map. */
  function openCluster(pods: readonly JsonObject[], { hasMap = true, hosts = [host] } = {}) {
    const supply = { world, signed: [web], unsigned: [unsigned] }
    const registries = { allow: hosts, plainHttp: hosts }
    const config = { registries }
    const cluster = drawCluster(new Random(1), supply, { hasMap, mayAudit: false, config })
    const { namespaces, list, map, platform, signal } = cluster
    cluster.pods.splice(0, Number.POSITIVE_INFINITY, ...pods)

    /** Deploys the documents, refreshes, and generates the webhooks. */
    async function deploy(documents: readonly object[]) {
      const { files, target, webhooks, plain, startCold } = await cluster.deploy(documents)
      /** The images with which each Pod is stored. A refused Pod has none. */
      const store = async (
        objects: readonly JsonObject[],
        answer: WebhookClient,
        sent: readonly JsonObject[],
      ) => {
        const chain = await createChain([...namespaces, ...objects])
        const stored: string[][] = []
        for (const object of sent) {
          const result = await cluster.play(chain, { operation: 'CREATE', object }, answer)
          stored.push(result.verdict === 'admitted' ? listImages(result.object!) : [])
        }
        return stored
      }
      const admit = async (...inputs: Parameters<typeof store>) =>
        (await store(...inputs)).map((images) => images.length > 0)
      /** The images of each Pod behind these webhooks, with today's list and map. */
      async function send(outage: Outage, sent = pods) {
        const functions = startCold()
        const answer: WebhookClient = (call) =>
          outage === 'functions' || outage === call.phase ? DOWN(call) : functions(call)
        if (outage === 'registry') stopRegistry()
        const stored = await store([...webhooks, ...list, ...map], answer, sent)
        world.registry.failures.clear()
        return stored
      }
      async function forecast() {
        const { clusters } = await auditClusters(files.deployment, [target], {
          platform,
          signal,
          forecastOutage: (_, ...rest) => forecastOutage(files, ...rest),
        })
        const [report] = clusters
        if (!report || !('replacements' in report) || !report.replacements)
          throw new Error(JSON.stringify(report))
        return report.replacements
      }
      return {
        webhooks,
        forecast,
        send,
        /** The images of each Pod in a cluster without the list. */
        sendUnlisted: (sent = pods) => store(plain, startCold(), sent),
        /** Whether the functions admit each Pod, without the list. */
        run: (sent = pods) => admit(plain, startCold(), sent),
        /** Whether each Pod gets past these webhooks while the functions are down, with today's list. */
        comeBack: (sent = pods) => admit([...webhooks, ...list, ...map], DOWN, sent),
      }
    }

    return { ...cluster, deploy }
  }

  return {
    acme,
    blocked,
    blockedDigest,
    blockList,
    byName,
    defaultDeny,
    exempting,
    exemptingAllOf,
    exporter,
    host,
    inNamespaces,
    matching,
    openCluster,
    pod,
    scan,
    selecting,
    setPod,
    shop,
    signer,
    stopRegistry,
    stranger,
    timeout,
    tools,
    unsigned,
    web,
    WEB_TIER,
    world,
  }
}
