import type { NodePlatform } from '../../cel/types.ts'
import { ANY_SYSTEM } from '../../policy/each-config.ts'
import type { IndexEntry } from '../../signature/attestation/platforms.ts'

/** Container runtimes read these names as Go's. */
const ARCHITECTURES: ReadonlyMap<string, string> = new Map([
  ['x86_64', 'amd64'],
  ['x86-64', 'amd64'],
  ['aarch64', 'arm64'],
  ['i386', '386'],
  ['armhf', 'arm'],
  ['armel', 'arm'],
])

/**
 * Selects the entries of an index that such a node may run. An entry that does not name its system or
 * its architecture fits every node. If the index has nothing for the node, no entry is ruled out.
 */
export function selectRunnable(all: readonly IndexEntry[], node: NodePlatform): IndexEntry[] {
  // Build tools list their attestations as images for the system `unknown`.
  const images = all.filter(({ os }) => os !== 'unknown')
  const fitsSystem = ({ os }: IndexEntry) => ['', node.os].includes(os.toLowerCase())
  const hasSystem = node.os !== ANY_SYSTEM && images.some((each) => each.os && fitsSystem(each))
  const ofSystem = hasSystem ? images.filter(fitsSystem) : images
  const own = ofSystem.filter((each) => ['', node.architecture].includes(getArchitecture(each)))
  // A node that lacks the variant of its image falls back to another architecture, as amd64 does to 386.
  const fitsEveryNode = (each: IndexEntry) =>
    each.architecture !== '' &&
    (each.variant === '' || `${getArchitecture(each)}/${each.variant}` === 'arm64/v8')
  return own.some(fitsEveryNode) ? own : ofSystem
}

function getArchitecture({ architecture }: IndexEntry): string {
  const name = architecture.toLowerCase()
  return ARCHITECTURES.get(name) ?? name
}
