import { expect } from 'vitest'
import type { KubeObject, Spec } from '../../objects.ts'
import { HAS_IMAGE_VOLUMES } from '../../version.ts'
import { nameIntruder } from '../invariants.ts'
import { renderGoodPod } from '../rules.ts'
import type { Story } from '../story.ts'
import { locateKind, OWN, VENDORS } from '../workloads.ts'

/** Nothing listens on this port, so a question to that registry would end as "try again later". */
const MISTYPED_REGISTRY = '127.0.0.1:1'

const ADMITTED = /^admitted $/
const UNANSWERED = /^500 .*failed calling webhook "\S*countersign\.dev"/
const NO_SIGNER = /^403 .*Policy default-deny failed: .*no policy names a signer for/
/** Once default deny has a webhook of its own, the API server shows whichever denial comes first. */
const WRONG_KEY =
  /^403 .*(Policy signed-[\w-]+ failed: not signed by|failed: policy signed-[\w-]+ has not verified)/

/** A Pod, and what the API server has to answer while the functions are up. */
interface Attempt {
  object: KubeObject
  answer: RegExp
  /** A workload has just these images, so the Pod needs no functions. */
  isListed?: true
}

export const nameStranger = (story: Story) => nameIntruder(story, 'stranger/unsigned')

/** Pushes images that a known key has signed, in repositories for which that key is not trusted. */
export async function pushMissigned(story: Story): Promise<void> {
  await story.builds.push(nameIntruder(story, 'stranger/by-project-key'), 'image-signing')
  await story.builds.push(nameIntruder(story, `${OWN}/by-vendor-key`), 'mesh')
  await story.builds.push(story.find('logs').image.replace(/1$/, '2'), 'mesh')
}

/** Each Pod has an owner, and differs in one image from a Pod that is on the verified list. */
function listAttempts(story: Story): Record<string, Attempt> {
  const pin = (image: string) => story.builds.find(image).pinned
  const app = renderGoodPod(story).spec.containers![0]!
  const withSpec = (spec: Spec, answer: RegExp) => ({ object: renderGoodPod(story, spec), answer })
  const beside = (image: string, answer: RegExp) =>
    withSpec({ containers: [app, { name: 'extra', image }] }, answer)
  const mounting = (reference: string, answer: RegExp) =>
    withSpec({ volumes: [{ name: 'data', image: { reference } }] }, answer)
  const stranger = nameStranger(story)
  const vendors = pin(story.find('logs').image)
  return {
    'listed-alone': { ...withSpec({}, ADMITTED), isListed: true },
    'beside-vendor': beside(vendors, ADMITTED),
    'stranger-alone': withSpec({ containers: [{ ...app, image: stranger }] }, NO_SIGNER),
    'stranger-by-tag': beside(stranger, NO_SIGNER),
    'stranger-by-digest': beside(pin(stranger), NO_SIGNER),
    'stranger-as-init': withSpec(
      { initContainers: [{ name: 'init', image: stranger }] },
      NO_SIGNER,
    ),
    'stranger-with-project-key': beside(
      pin(nameIntruder(story, 'stranger/by-project-key')),
      NO_SIGNER,
    ),
    'own-with-vendor-key': beside(nameIntruder(story, `${OWN}/by-vendor-key`), WRONG_KEY),
    'vendor-with-other-key': beside(story.find('logs').image.replace(/1$/, '2'), WRONG_KEY),
    'exempt-elsewhere': beside(story.find('ingress').image, NO_SIGNER),
    'mistyped-registry': beside(`${MISTYPED_REGISTRY}/${VENDORS}/logs:1`, NO_SIGNER),
    ...(HAS_IMAGE_VOLUMES && {
      'vendor-as-volume': mounting(vendors, ADMITTED),
      'stranger-as-volume': mounting(pin(stranger), NO_SIGNER),
    }),
  }
}

/** Sends a dry run. Returns `admitted` and the warnings, or the status code and the message. */
async function send(story: Story, method: string, where: string, body: object): Promise<string> {
  const { code, text, warnings } = await story.stage.plane.send(method, `${where}?dryRun=All`, body)
  return code < 300 ? `admitted ${warnings}` : `${code} ${JSON.parse(text).message}`
}

/** Asks to add a container to a running Pod, as `kubectl debug` does. */
async function tryDebugging(story: Story, image: string): Promise<string> {
  const pods = locateKind('Pod', OWN)
  const { items } = JSON.parse(await story.stage.plane.api('GET', `${pods}?labelSelector=app=api`))
  const spec = { ephemeralContainers: [{ name: 'debug', image }] }
  return send(story, 'PATCH', `${pods}/${items[0].metadata.name}/ephemeralcontainers`, { spec })
}

/** Without the functions, only the listed Pod is admitted, and the others fail at the call. */
export async function expectStrangersOut(story: Story, { isUp }: { isUp: boolean }): Promise<void> {
  const expectAnswer = (name: string, said: string, answer: RegExp, isListed = false) =>
    expect.soft(said, name).toMatch(isUp || isListed ? answer : UNANSWERED)
  for (const [name, { object, answer, isListed }] of Object.entries(listAttempts(story)))
    expectAnswer(name, await send(story, 'POST', locateKind('Pod', OWN), object), answer, isListed)
  const debugged = { [nameStranger(story)]: NO_SIGNER, [story.find('logs').image]: ADMITTED }
  for (const [image, answer] of Object.entries(debugged))
    expectAnswer(`debugging with ${image}`, await tryDebugging(story, image), answer)
}

/** `scan` and `simulate` have to refuse exactly the Pods that the cluster refuses. */
export async function expectCommandsAgree(story: Story): Promise<void> {
  const { project } = story
  const attempts = Object.entries(listAttempts(story))
  const items = attempts.map(([name, { object }]) => ({
    ...object,
    metadata: { name, namespace: OWN },
  }))
  project.write('attempts.yaml', { apiVersion: 'v1', kind: 'List', items })
  // Default deny may select by the labels of the namespace.
  const namespace = await story.stage.plane.api('GET', `/api/v1/namespaces/${OWN}`)
  project.write('namespace.yaml', JSON.parse(namespace))
  const expectVerdicts = (command: string, verdicts: string[][], good: string, bad: string) =>
    expect
      .soft(verdicts.sort(), `the verdicts of ${command}`)
      .toEqual(
        attempts.map(([name, { answer }]) => [name, answer === ADMITTED ? good : bad]).sort(),
      )

  const scan = await project.run(
    'scan attempts.yaml namespace.yaml --skip-kind Namespace --verify-images --kubernetes 1.35 -o json',
  )
  expect(scan.code, scan.stdout + scan.stderr).toBe(1)
  const objects: { name: string; verdict: string }[] = JSON.parse(scan.stdout).objects
  expectVerdicts(
    'scan',
    objects.map(({ name, verdict }) => [name, verdict]),
    'pass',
    'fail',
  )

  const simulate = await project.run(
    'simulate namespace.yaml -f attempts.yaml --config countersign.yaml --kubernetes 1.35 -o json',
  )
  expect(simulate.code, simulate.stdout + simulate.stderr).toBe(1)
  const requests: { title: string; verdict: string; status: { code: number } }[] = JSON.parse(
    simulate.stdout,
  ).requests
  const simulated = requests.map(({ title, verdict, status }) => [
    title.replace(/.*\//, ''),
    verdict === 'admitted' ? verdict : `${verdict} ${status.code}`,
  ])
  expectVerdicts('simulate', simulated, 'admitted', 'refused 403')
}
