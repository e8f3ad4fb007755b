import { KIB, MIB } from './units.ts'

/** Types of attestations that a policy lets count as signatures: nobody makes that many. */
export const MAX_PREDICATE_TYPES = 20

/** Layers of one `.sig` or `.att` manifest that are looked at: cosign's own bound. */
export const MAX_SIGNATURE_LAYERS = 1000

/**
 * Referrers of one digest that are listed: cosign 3 adds one with each attestation, so this is years
 * of several nightly ones. An entry takes about 450 bytes.
 */
export const MAX_REFERRERS = 5000

/** Pages of one referrers listing: all of them, at fifty to a page. */
export const MAX_REFERRER_PAGES = 100

/** Signatures or attestations that are verified for one image and attestor before giving up. */
export const MAX_SIGNATURE_ATTEMPTS = 250

/**
 * Candidates of one layout that are read, each with a request or two. Referrers whose listing says
 * that they are of another type do not count.
 */
export const MAX_SIGNATURE_READS = 1000

/**
 * The beginning of a large Sigstore bundle that is fetched to learn its type, bytes: certificate, log
 * entry and timestamp come first and take about half of this.
 */
export const BUNDLE_START_BYTES = 24 * KIB

/**
 * How much later than its manifest was created an attestation may be dated, milliseconds: the
 * clocks of scanner, log and publisher differ.
 */
export const ATTESTATION_SKEW_MS = 300_000

/**
 * The last verified layers of an `.att` tag whose times are compared, and the bytes that they
 * may have together: the tag is in order unless jobs overtook each other.
 */
export const MAX_COMPARED_LAYERS = 10
export const MAX_COMPARED_LAYER_BYTES = 4 * MIB

/** Candidate signatures of one layout fetched at the same time: leaves room for the other layout below six connections. */
export const SIGNATURE_BATCH = 4

/** Candidate signatures kept with a cached verdict: enough to explain it, small times every cache entry. */
export const MAX_CACHED_CANDIDATES = 10

/**
 * The detail reported for one candidate signature, characters: a full identity and issuer, but not
 * all names of a hostile certificate.
 */
export const MAX_DETAIL_CHARS = 1000

/** Payloads of attestations that one isolate keeps with its verdicts, bytes: a Worker has 128 MiB for everything. */
export const MAX_CACHED_PAYLOAD_BYTES = 8 * MIB

/** Referrers of one artifact type whose own signatures are looked at, for one image and attestor. */
export const MAX_ATTESTED_REFERRERS = 128

/** One decoded signature, bytes: RSA 8192 takes 1,024, everything else less. */
export const MAX_SIGNATURE_BYTES = 2 * KIB

/** A PEM public key of a policy, characters: RSA 8192 takes 1,500. */
export const MAX_KEY_CHARS = 16 * KIB

/** Certificates of one chain, envelope or timestamp token: real ones hold two to four. */
export const MAX_CERTIFICATES = 10

/** One certificate, DER bytes: real ones take one to three thousand. */
export const MAX_CERTIFICATE_BYTES = 16 * KIB

/** Elements of one DER value that are read as a list: real ones have a dozen, entries of a CRL are gone through one by one. */
export const MAX_DER_ELEMENTS = 1000

/** Extensions of one certificate, and attributes of one name: real ones have a dozen. */
export const MAX_CERTIFICATE_PARTS = 64

/** Certificates of one trust store: the largest public lists have about 150. */
export const MAX_TRUSTED_CERTIFICATES = 200

/** PEM certificates of one trust store, characters. */
export const MAX_TRUST_STORE_CHARS = MIB

/**
 * One attestor field computed by an expression, characters: a trusted root takes 7 KiB, a
 * certificate 2.
 */
export const MAX_ATTESTOR_TEXT_CHARS = 64 * KIB

/**
 * Attestors built from expressions that one isolate caches: few, since each may hold fields of that
 * size.
 */
export const MAX_RESOLVED_ATTESTORS = 100

/**
 * Parsed trusted roots and certificates that one isolate caches: enough for a hundred attestors,
 * some of which requests may choose.
 */
export const MAX_LOADED_TRUSTS = 250

/** Certificate signatures checked while one chain is looked for: cross-signed certificates would branch without end. */
export const MAX_CHAIN_CHECKS = 30

/** A Notary Project envelope, bytes: a full chain and a countersignature take 20 KiB. */
export const MAX_NOTARY_ENVELOPE_BYTES = MIB

/** An RFC 3161 timestamp token, DER bytes: real ones take four to eight thousand. */
export const MAX_TIMESTAMP_BYTES = 64 * KIB

/** Nesting of a CBOR value, levels: a COSE envelope needs four. */
export const MAX_CBOR_DEPTH = 8

/** Items of one CBOR value: a COSE envelope has about forty. */
export const MAX_CBOR_ITEMS = 500

/** Nesting of a JWS envelope and of what it carries, levels: four are needed. */
export const MAX_NOTARY_JSON_DEPTH = 16

/** Values in one JSON document of a JWS envelope. */
export const MAX_NOTARY_JSON_VALUES = 1000

/** Notary Project signatures tried for one image, Kyverno's own `MaxSignatureAttempts`. */
export const MAX_NOTARY_ATTEMPTS = 10

/** An OCSP response, bytes: real ones take one to five thousand. */
export const MAX_OCSP_BYTES = 64 * KIB

/** A CRL, bytes: a hundred thousand entries, gone through in 100 ms; those of code-signing authorities take less than half. */
export const MAX_CRL_BYTES = 4 * MIB

/** OCSP responders, and CRLs, asked about one certificate: real ones name one of each. */
export const MAX_REVOCATION_URLS = 2

/** One OCSP request, and one CRL, without an answer, milliseconds: the Notary Project's own thresholds. */
export const OCSP_TIMEOUT_MS = 2000
export const CRL_TIMEOUT_MS = 5000

/** How far the beginning of an OCSP response or a CRL may lie ahead, milliseconds: the difference between two clocks. */
export const REVOCATION_SKEW_MS = 5000

/**
 * Longest time a revocation status is cached, milliseconds, however long it is valid: a revocation
 * should take effect soon.
 */
export const MAX_REVOCATION_TTL_MS = 3_600_000

/** RSA modulus, bits: shorter is breakable, longer only costs time. */
export const MIN_RSA_BITS = 2048
export const MAX_RSA_BITS = 8192

/** Entries of transparency logs, and timestamps, of one Sigstore bundle: what sigstore-go reads at most. */
export const MAX_LOG_ENTRIES = 32

/** Certificates of one chain. */
export const MAX_CHAIN_CERTIFICATES = 10

/** Signed certificate timestamps of one certificate: real ones have one to three. */
export const MAX_CERTIFICATE_TIMESTAMPS = 32

/** Certificates of a timestamp authority in a policy, and intermediates among them: Kyverno's own bounds. */
export const MAX_TSA_CERTIFICATES = 12
export const MAX_TSA_INTERMEDIATES = 10

/** Certificates of a signer's chain in a policy: Kyverno's own bound. */
export const MAX_POLICY_CHAIN_CERTIFICATES = 11

/** Hashes of an inclusion proof: a log of 2^63 entries has 63. */
export const MAX_PROOF_HASHES = 64

/** A log's signed checkpoint, characters: a hundred witnesses take 20 KiB. */
export const MAX_CHECKPOINT_CHARS = 64 * KIB

/** A Sigstore trusted root, bytes: the public one takes 7 KiB. */
export const MAX_TRUSTED_ROOT_BYTES = MIB

/**
 * Download of one file of a TUF repository, milliseconds: the largest takes seconds on a slow line.
 */
export const TUF_DOWNLOAD_MS = 30_000

/** Warn this long before the last key of a kind expires, days: time for a refresh and a rollout. */
export const TRUST_ENDS_SOON_DAYS = 30

/**
 * A trusted root is stale once its TUF metadata has been expired this long, days: authorities
 * announce changes months ahead.
 */
export const TRUST_STALE_DAYS = 90

/**
 * How long the place of a signer's last signature is searched alone, milliseconds: enough for a
 * manifest and a blob from a nearby registry, and little to lose if the signer has changed tools.
 */
export const LAYOUT_HEAD_START_MS = 250
