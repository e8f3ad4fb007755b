import { succeeded } from '#test/cluster/parts/workspace.ts'
import { MIRROR, ORIGIN, REGISTRY } from './images.ts'
import { type Lab, podOf } from './lab.ts'

/** One way for an image to get onto the node. */
interface Form {
  name: string
  /** The registry that the Pod names, and where its images are pushed. */
  through?: [named: string, pushed: string]
  /** Pushes an image with the mark, and returns the `imageID` that the node will report. */
  prepare(lab: Lab, image: string, mark: string): Promise<string | RegExp>
  /** No registry has the reported digest, so nothing tells what runs. */
  isUnknown?: true
}

const CTR = 'ctr --namespace=k8s.io images'
const withDigest = (image: string, digest: string) => image.replace(/:\w+$/, `@${digest}`)

async function importArchive({ images, run }: Lab, image: string, mark: string, flags: string) {
  await images.push(image, mark)
  await run(`crane pull ${image} ${mark}.tar`)
  await run(`${CTR} import ${flags}${mark}.tar`)
}

/** Unlike a pull by the kubelet, `ctr` records only the tag, so the other digest is the only one. */
async function pullAfter(lab: Lab, other: string, image: string, mark: string) {
  succeeded(await lab.create(podOf(`before-${mark}`, other)))
  await lab.readMark(`before-${mark}`)
  await lab.run(`${CTR} pull --plain-http ${image}`)
}

export const FORMS: readonly Form[] = [
  {
    name: 'pulled',
    prepare: async ({ images }, image, mark) => withDigest(image, await images.push(image, mark)),
  },
  {
    name: 'multi-arch',
    prepare: async ({ images }, image, mark) =>
      withDigest(image, await images.pushIndex(image, mark)),
  },
  {
    name: 'mirrored',
    through: [ORIGIN, MIRROR],
    prepare: async ({ images }, image, mark) =>
      withDigest(image.replace(MIRROR, ORIGIN), await images.push(image, mark)),
  },
  {
    name: 'rebuilt',
    async prepare(lab, image, mark) {
      const other = `${image}0`
      const digest = await lab.images.pushIndex(other, mark)
      await lab.images.pushIndex(image, mark, ['amd64', 'arm64'])
      await pullAfter(lab, other, image, mark)
      return withDigest(other, digest)
    },
  },
  {
    name: 'promoted',
    async prepare(lab, image, mark) {
      const other = image.replace(REGISTRY, `${REGISTRY}/dev`)
      const digest = await lab.images.pushIndex(other, mark)
      await lab.run(`crane copy --platform=linux/amd64 ${other} ${image}`)
      await pullAfter(lab, other, image, mark)
      return withDigest(other, digest)
    },
  },
  {
    name: 'imported',
    async prepare(lab, image, mark) {
      await importArchive(lab, image, mark, '')
      return JSON.parse(await lab.run(`crane manifest ${image}`)).config.digest
    },
  },
  {
    name: 'imported-with-digests',
    isUnknown: true,
    async prepare(lab, image, mark) {
      await importArchive(lab, image, mark, '--digests ')
      return /^docker\.io\/library\/import-[\d-]+@sha256:/
    },
  },
]

/** What a Pod of `createEarlierPod` should show. */
export interface EarlierPod {
  imageID: string | RegExp
  /** The digest of its tag. */
  digest: string
}

/** Creates a Pod whose image prints the Pod's name. The webhooks must not be registered yet. */
export async function createEarlierPod(
  lab: Lab,
  { through: [named, pushed] = [REGISTRY, REGISTRY], prepare }: Form,
  name: string,
  isSigned: boolean,
): Promise<EarlierPod> {
  const image = `${pushed}/${name}:1`
  const imageID = await prepare(lab, image, name)
  if (isSigned) await lab.images.sign(image)
  succeeded(await lab.create(podOf(name, `${named}/${name}:1`)))
  return { imageID, digest: await lab.run(`crane digest ${image}`) }
}
