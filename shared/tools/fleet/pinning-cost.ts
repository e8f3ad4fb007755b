/** Every advice to pin workloads says this, because its reader is preparing for an outage. */
export const PINNING_COST =
  'while the functions are down, Argo CD and Flux cannot apply a pinned workload whose manifest names a tag'
