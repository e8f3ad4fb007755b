import { type Arrival, DRAIN, ONE_POD, ROLLOUT, SMALL_ROLLOUT } from './arrivals.ts'

/** How the Pods name their images, and whether the same Pods came a moment ago. */
export const IMAGES = {
  'new tag': { isPinned: false, isRepeated: false },
  'new digest': { isPinned: true, isRepeated: false },
  'repeated tag': { isPinned: false, isRepeated: true },
  'repeated digest': { isPinned: true, isRepeated: true },
}

export interface Row {
  arrival: Arrival
  /** Their state when the Pods arrive. */
  instances: 'idle' | 'unused' | 'cold' | 'warm' | 'provisioned'
  /** How many instances of each function are provisioned. */
  count?: number
  images: keyof typeof IMAGES
}

/** Pings have kept these instances. That is the best case, because AWS does not promise to reuse one. */
export function isPinged({ instances }: Row): boolean {
  return instances === 'idle' || instances === 'unused'
}

/** A lone Pod in a quiet fleet. */
export const LONE_POD: Row = { arrival: ONE_POD, instances: 'idle', images: 'new tag' }

/** Most rows have tags, because `init` leaves those in workloads. Ratify does best with digests. */
export const ROWS: readonly Row[] = [
  LONE_POD,
  { arrival: ONE_POD, instances: 'unused', images: 'new tag' },
  { arrival: ONE_POD, instances: 'cold', images: 'new tag' },
  { arrival: ONE_POD, instances: 'warm', images: 'new tag' },
  { arrival: ONE_POD, instances: 'warm', images: 'repeated tag' },
  { arrival: ONE_POD, instances: 'warm', images: 'repeated digest' },
  { arrival: SMALL_ROLLOUT, instances: 'idle', images: 'new tag' },
  { arrival: SMALL_ROLLOUT, instances: 'provisioned', count: 5, images: 'new tag' },
  { arrival: ROLLOUT, instances: 'idle', images: 'new tag' },
  { arrival: ROLLOUT, instances: 'provisioned', count: 20, images: 'new tag' },
  { arrival: ROLLOUT, instances: 'warm', images: 'new tag' },
  { arrival: ROLLOUT, instances: 'warm', images: 'new digest' },
  { arrival: DRAIN, instances: 'idle', images: 'new tag' },
  { arrival: DRAIN, instances: 'provisioned', count: 20, images: 'new tag' },
  { arrival: DRAIN, instances: 'warm', images: 'new tag' },
  { arrival: DRAIN, instances: 'warm', images: 'repeated digest' },
]
