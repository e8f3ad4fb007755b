/** Unknown fields reported for one built-in object: the API server's decoder stops listing here. */
export const MAX_UNKNOWN_FIELDS = 100

/**
 * Values that a CRD's defaults add to one object. Defaults inside defaulted lists multiply, and etcd
 * would not take an object with this many.
 */
export const MAX_DEFAULTED_VALUES = 500_000
