# Where cosign or @sigstore/verify ("library") answers differently from our verifier, and why that is intended.
# `ours` is our verdict. If it is `verified`, the others refuse the signature. Otherwise they accept it.
# A test is named by its file below test/shared/signature/ and its full name, as the failure of ../verifiers.test.ts prints it.

# We verify, and they refuse.

- reason: cosign 3.1.3 and later put a company's chain into a bundle of version 0.3. cosign 3.0.4 and the library cannot read such a bundle.
  ours: verified
  both:
    - "sigstore/trust/bundled-chain: the chain in a bundle of version 0.3 verifies if it has only the leaf, which the root has issued"
    - "sigstore/trust/bundled-chain: the chain in a bundle of version 0.3 verifies through a root's new key that its old key has signed"
    - "sigstore/trust/bundled-chain: the chain in a bundle of version 0.3 verifies under a policy that has only the root"
    - "sigstore/trust/bundled-chain: the chain in a bundle of version 0.3 verifies under a policy that has the whole chain"
    - "sigstore/trust/bundled-chain: the chain in a bundle of version 0.3 verifies under a policy that pins the leaf"

- reason: The others ignore intermediate certificates that come with a signature. We use them to reach a trusted root, and never as a root.
  ours: verified
  both:
    - "sigstore/authority: a chain is verified > through an intermediate that the bundle brings"
  library:
    - "layouts/layouts: bundles of every version > 0.1, by key, identity and certificate"
    - "layouts/layouts: bundles of every version > 0.2, by key, identity and certificate"

- reason: The trusted root lacks the timestamp authority's own certificate or its intermediate, and the timestamp brings it. The library uses no certificate from a timestamp, and cosign only the signer's.
  ours: verified
  both:
    - "sigstore/tsa: a timestamp counts > by an authority that is in it with its intermediate"
  library:
    - "sigstore/tsa: a timestamp counts > by an authority that is in it alone, under a root"
    - "sigstore/tsa: a timestamp counts > by an authority that is in it alone, under an intermediate of the root"

- reason: cosign demands an identity, so it refuses a certificate without an alternative name. A policy that trusts a company's CA names no identity.
  ours: verified
  cosign:
    - "layouts/layouts: bundles of every version > 0.1, by key, identity and certificate"
    - "layouts/layouts: bundles of every version > 0.2, by key, identity and certificate"
    - "layouts/layouts: bundles of every version > 0.3, by key, identity and certificate"
    - "layouts/layouts: in the layout dsse > a certificate that a log has to have seen is verified, and another signer is rejected"
    - "layouts/layouts: in the layout dsse > a certificate with its chain is verified, and another signer is rejected"
    - "layouts/layouts: in the layout dsse > any certificate of an authority is verified, and another signer is rejected"
    - "layouts/layouts: in the layout message > a certificate that a log has to have seen is verified, and another signer is rejected"
    - "layouts/layouts: in the layout message > a certificate with its chain is verified, and another signer is rejected"
    - "layouts/layouts: in the layout message > any certificate of an authority is verified, and another signer is rejected"
    - "layouts/layouts: in the layout oci11 > a certificate that a log has to have seen is verified, and another signer is rejected"
    - "layouts/layouts: in the layout oci11 > a certificate with its chain is verified, and another signer is rejected"
    - "layouts/layouts: in the layout oci11 > any certificate of an authority is verified, and another signer is rejected"
    - "layouts/layouts: in the layout tag > a certificate that a log has to have seen is verified, and another signer is rejected"
    - "layouts/layouts: in the layout tag > a certificate with its chain is verified, and another signer is rejected"
    - "layouts/layouts: in the layout tag > any certificate of an authority is verified, and another signer is rejected"

- reason: The policy pins a certificate, which the others can take only as a key. They then refuse a log entry that names the certificate.
  ours: verified
  both:
    - "sigstore/trust/own-certificates: own certificates are verified > one pinned certificate, seen by a log"

- reason: The policy has only the log's key. The others need the log's name and ID too, and the comparison gives them the usual ones.
  ours: verified
  both:
    - "sigstore/trust/trusted-root: a signature is verified > with the key of Rekor v2 alone, if the log id is the hash of that key"
  library:
    - "sigstore/trust/trusted-root: a signature is verified > with the key of its log alone, whatever the checkpoints are called"

- reason: A private Rekor v1 signs its checkpoints with the name of its machine. The library demands the name in the trusted root, and cosign does not.
  ours: verified
  library:
    - "sigstore/private-rekor: an entry of a private Rekor v1 with its default name verifies"

- reason: Early versions of cosign logged attestations as intoto 0.0.1. cosign still accepts that in the tag layout only, and the library nowhere.
  ours: verified
  both:
    - "sigstore/verify/verified: a bundle is verified > with an intoto entry of 0.0.1"
  library:
    - "sigstore/layer: a layer is verified > with an attestation in an entry of the kind intoto 0.0.1"

- reason: A part that the policy does not use is malformed. The other verifier parses it all the same.
  ours: verified
  cosign:
    - "layouts/cosign: a signature under the .sig tag counts > whatever the other annotations say"
    - "sigstore/layer: a layer is verified > with a signature by a key in the log, whatever certificate is beside it"
    - "sigstore/layer: a layer is verified > with a signature by an identity, logs ignored, with a timestamp"
    - "sigstore/trust/trusted-root: a signature is verified > without logs, whatever entries say"
  library:
    - "sigstore/sct: a certificate is verified with these certificate timestamps > a malformed list, if none is required"

- reason: One entry of the trusted root is unusable. We skip that entry, and cosign refuses the whole root.
  ours: verified
  cosign:
    - "sigstore/trust/invalid-material: invalid trust material > in some entries of a root leaves the other entries usable"

- reason: The library refuses a signature that has any log entry, timestamp or SCT that it cannot verify. As cosign does, we count those that verify.
  ours: verified
  library:
    - "sigstore/sct: a certificate is verified with these certificate timestamps > one beside a forged one"
    - "sigstore/sct: a certificate is verified with these certificate timestamps > one beside an unknown one"
    - "sigstore/sct: a certificate is verified with these certificate timestamps > one beside one of an unknown version"
    - "sigstore/tsa: the required number of trusted times > ignores an untrusted timestamp beside a trusted one"
    - "sigstore/tsa: the required number of trusted times > with an unsupported timestamp of a trusted authority > is met by another timestamp"
    - "sigstore/tsa: the required number of trusted times > with an unsupported timestamp of a trusted authority > may be zero while the certificate is valid"
    - "sigstore/verify/verified: a bundle is verified > with an entry of an unknown log beside one of a known log"

- reason: The library takes a log's checkpointKeyId for its ID, so it does not find the log of the entry.
  ours: verified
  library:
    - "sigstore/trust/invalid-material: invalid trust material > such as a wrong checkpoint key id rejects a signature that the right id verifies"

- reason: Rekor v1 logs a plain signature by Ed25519 only in its prehashed form, and cosign checks that rule on the entry. We check that a trusted log has this signature, key and digest.
  ours: verified
  cosign:
    - "sigstore/layer: a layer is verified > with an Ed25519 signature"
    - "sigstore/verify/verified: a bundle is verified > with an Ed25519 message signature"

- reason: The other verifier does not support RSA-PSS in this place.
  ours: verified
  both:
    - "sigstore/layer: a layer is verified > with an RSA signature with PSS by a key for that"
    - "sigstore/tsa: a timestamp counts > by a pinned authority with an RSA key and PSS"
  library:
    - "sigstore/authority: a chain is verified > of RSA with PSS"

- reason: cosign verifies an SCT only under P-256 and RSA keys.
  ours: verified
  cosign:
    - "sigstore/sct: a certificate is verified with these certificate timestamps > one with a P-384 key, which signs SHA-256 as well"

- reason: The signature or its log entry uses SHA-384 or SHA-512, where the other verifier assumes SHA-256.
  ours: verified
  both:
    - "sigstore/layer: a layer is verified > with a P-384 signature over SHA-384"
    - "sigstore/layer: a layer is verified > with a P-521 signature over SHA-512"
  cosign:
    - "sigstore/verify/verified: a bundle is verified > with RSA with SHA-512"
  library:
    - "field: keys that hash by their curve > P-384 verifies with sha384 only"
    - "field: keys that hash by their curve > P-521 verifies with sha512 only"
    - "layouts/bundle/verified: a Sigstore bundle counts > with a message digest of SHA-384"
    - "sigstore/verify/verified: a bundle is verified > with P-384 with SHA-384 in a DSSE envelope in Rekor v2"
    - "verify: every kind of key verifies what it signed, in every layout > P-256 with sha384"
    - "verify: every kind of key verifies what it signed, in every layout > P-256 with sha512"
    - "verify: every kind of key verifies what it signed, in every layout > P-384 with sha384"
    - "verify: every kind of key verifies what it signed, in every layout > P-384 with sha512"
    - "verify: every kind of key verifies what it signed, in every layout > P-521 with sha384"
    - "verify: every kind of key verifies what it signed, in every layout > P-521 with sha512"
    - "verify: every kind of key verifies what it signed, in every layout > RSA 2048 with sha384"
    - "verify: every kind of key verifies what it signed, in every layout > RSA 2048 with sha512"
    - "verify: every kind of key verifies what it signed, in every layout > RSA 3072 with sha384"
    - "verify: every kind of key verifies what it signed, in every layout > RSA 3072 with sha512"

- reason: The other verifier does not evaluate this kind of name constraint, so it refuses the CA.
  ours: verified
  both:
    - "sigstore/tsa: a timestamp counts > by an authority within the name constraints of its root"
  library:
    - "sigstore/authority: a chain is verified > within name constraints"

- reason: RFC 3161 gives a token with the status grantedWithMods too. cosign accepts only granted.
  ours: verified
  cosign:
    - "sigstore/tsa: a timestamp counts > granted with modifications"

- reason: RFC 3161 allows fractions of a second, and the library cannot read this one.
  ours: verified
  library:
    - "sigstore/tsa: a timestamp counts > at a fraction of a second"

- reason: The library tells timestamp authorities apart by their URI, which this trusted root omits. We do so by their keys.
  ours: verified
  library:
    - "sigstore/tsa: the required number of trusted times > counts two authorities as two"

- reason: In the tag layout, cosign timestamps an attestation's envelope. The library knows only bundles, where a timestamp covers the signature.
  ours: verified
  library:
    - "sigstore/layer: a layer is verified > with an attestation with a timestamp alone"
    - "sigstore/layer: a layer is verified > with an attestation with a timestamp over its envelope"

- reason: "The library reads a log's RSA key as PKCS #1, though its keyDetails say PKIX."
  ours: verified
  library:
    - "sigstore/sct: a certificate is verified with these certificate timestamps > one with an RSA key"
    - "sigstore/sct: a certificate is verified with these certificate timestamps > two of two"

- reason: The library cannot read the otherName that Fulcio writes for a user name. cosign can.
  ours: verified
  library:
    - "sigstore/verify/verified: a bundle is verified > with an identity by its other name"

- reason: The policy trusts an intermediate CA. The library demands a self-signed root, and cosign does not.
  ours: verified
  library:
    - "sigstore/trust/own-certificates: own certificates are verified > by an authority that is no root"

- reason: A company's certificate may have no extended key usage, or the one for any purpose. The library demands code signing, and cosign does not.
  ours: verified
  library:
    - "company-signer: under a company's CA, the named signer, without an extended key usage gives its verdict"
    - "sigstore/trust/own-certificates: own certificates are verified > for every purpose"
    - "sigstore/trust/own-certificates: own certificates are verified > without a purpose"

- reason: A company's certificate has no OIDC issuer. Like cosign, we match the pattern against the empty text. The library throws a TypeError.
  ours: verified
  library:
    - "company-signer: under a company's CA, a pattern for no issuer gives its verdict"
    - "company-signer: under a company's CA, the named signer gives its verdict"

- reason: The signature is valid, and the statement's predicate is a text. cosign reads a bundle's statement only if its predicate is an object.
  ours: verified
  cosign:
    - "attestation/stated-time: an older attestation that is pushed last does not win > by the creation of SPDX 2 as text"

# We cannot tell, and they accept. Neither an allow list nor a block list admits such an image.

- reason: "WebCrypto verifies a signature only over the message itself. At admission we always have it: it is the image's manifest."
  ours: inconclusive
  cosign:
    - "sigstore/verify/inconclusive: inputs that allow no verdict > a message signature of which only the digest is known is inconclusive"

- reason: Sigstore's conformance suite demands that a bundle with a root certificate is not verified. The others ignore that certificate.
  ours: inconclusive
  both:
    - "sigstore/verify/unsupported: a bundle in a form that is not supported > is inconclusive with a root of its own"

- reason: We do not rely on SHA-1, or on RSA keys of less than 2048 bits.
  ours: inconclusive
  both:
    - "sigstore/tsa: a timestamp of a trusted authority is unsupported > by a pinned certificate under a root whose key is too short"
  cosign:
    - "sigstore/tsa: a timestamp of a trusted authority is unsupported > by a brought certificate whose key is too short"
    - "sigstore/tsa: a timestamp of a trusted authority is unsupported > if it names the certificate that it brings by SHA-1"
    - "sigstore/tsa: a timestamp of a trusted authority is unsupported > over SHA-1"
    - "sigstore/tsa: a timestamp of a trusted authority is unsupported > with SHA-1"
    - "sigstore/tsa: the required number of trusted times > with an unsupported timestamp of a trusted authority > is not known to be met"
    - "sigstore/tsa: the required number of trusted times > with an unsupported timestamp of a trusted authority > is unknown after that"
  library:
    - "sigstore/authority: a signer whose key is too short is not supported"

- reason: The signer's certificate is that of a CA, or is a keyless one that is not marked for code signing. Fulcio issues neither, and cosign does not check that.
  ours: inconclusive
  cosign:
    - "company-signer: under a company's CA, a certificate that cannot be checked gives its verdict"
    - "sigstore/authority: a signer whose only purpose is anyExtendedKeyUsage is not supported"
    - "sigstore/trust/own-certificates: a CA that signs images itself is not supported, unless it is a stranger"
    - "sigstore/verify/unsupported: a bundle in a form that is not supported > is inconclusive with a certificate of an authority"
    - "sigstore/verify/unsupported: a bundle in a form that is not supported > is inconclusive with a certificate without a purpose"

- reason: The timestamp has a critical extension that nobody here understands, and the others ignore it.
  ours: inconclusive
  both:
    - "sigstore/tsa: a timestamp of a trusted authority is unsupported > with an unknown critical extension"

- reason: The certificates exceed one of our limits.
  ours: inconclusive
  both:
    - "sigstore/layer: a layer is not supported > with a chain of too many certificates"
  library:
    - "unsupported/search: a certificate that Countersign's parser or algorithms do not cover > with a long serial number > counts by the CA that it names, as dsse"
    - "unsupported/search: a certificate that Countersign's parser or algorithms do not cover > with a long serial number > counts by the CA that it names, as tag"

- reason: The signature is in a form that cosign does not write, and that we do not guess at. The other verifier reads it leniently.
  ours: inconclusive
  both:
    - "sigstore/verify/unsupported: a bundle in a form that is not supported > is inconclusive with base64 with something in it that decoders skip"
    - "sigstore/layer: a layer is not supported > with two certificates"
  cosign:
    - "sigstore/verify/unsupported: a bundle in a form that is not supported > is inconclusive with a dsse entry with two signatures"
    - "sigstore/verify/unsupported: a bundle in a form that is not supported > is inconclusive with an unsupported hash algorithm"
    - "sigstore/verify/unsupported: a bundle in a form that is not supported > is inconclusive with log entries under their name in snake_case"
    - "unsupported/forms: for an attestor of a CA > a bundle with a signature that is not in ASN.1 is inconclusive until a valid one is added"
    - "unsupported/forms: for an attestor of a CA > a tag with a signature that is not in ASN.1 is inconclusive until a valid one is added"
    - "unsupported/forms: for an attestor of a key > a bundle with a signature that is not in ASN.1 is inconclusive until a valid one is added"
    - "unsupported/forms: for an attestor of a key > a tag with a signature that is not in ASN.1 is inconclusive until a valid one is added"
    - "unsupported/forms: for an attestor of an identity > a bundle with a signature that is not in ASN.1 is inconclusive until a valid one is added"
    - "unsupported/forms: for an attestor of an identity > a tag with a signature that is not in ASN.1 is inconclusive until a valid one is added"
    - "unsupported/forms: for an attestor of one certificate > a bundle with a signature that is not in ASN.1 is inconclusive until a valid one is added"
    - "unsupported/search: a signature in a form that is not supported > gives way to a failed call, which may hide a valid signature"
    - "unsupported/search: a signature in a form that is not supported > is rejected if its signed annotations are not the required ones"
  library:
    - "sigstore/verify/unsupported: a bundle in a form that is not supported > is inconclusive with another media type"

# We reject, and they accept.

- reason: The test demands two logs or two trusted times. cosign has no such setting, and demands one.
  ours: rejected
  cosign:
    - "sigstore/sct: a certificate is rejected with these certificate timestamps > two of one log, if two logs are required"
    - "sigstore/trust/trusted-root: a signature is rejected > with fewer trusted times than required"
    - "sigstore/tsa: the required number of trusted times > counts two timestamps of one authority as one"
    - "sigstore/tsa: the required number of trusted times > with an unsupported timestamp of a trusted authority > is not met if it would not suffice"
    - "sigstore/verify/rejected: a bundle is rejected > with fewer logs than the root asks for"
    - "sigstore/verify/rejected: a bundle is rejected > with fewer witnesses of the time than the root asks for"
    - "sigstore/verify/rejected: a bundle is rejected > with two entries of one log where two logs are asked for"

- reason: cosign has flags only for the five extensions of GitHub workflows, so it is not asked about these.
  ours: rejected
  cosign:
    - "sigstore/verify/rejected: a bundle is rejected > with the right subject with other extensions"

- reason: The log entry is not about the signed content. cosign 3.0.4 does not compare this digest, and the library does.
  ours: rejected
  cosign:
    - "sigstore/layer: a layer is rejected > with an attestation whose entry is for another payload"
    - "sigstore/verify/rejected: a bundle is rejected > with a dsse entry for a message signature"
    - "sigstore/verify/rejected: a bundle is rejected > with an entry of Rekor v2 over the payload instead of its PAE"

- reason: The trusted root names another key ID for the log's checkpoints. cosign ignores checkpointKeyId.
  ours: rejected
  cosign:
    - "sigstore/trust/invalid-material: invalid trust material > such as a wrong checkpoint key id rejects a signature that the right id verifies"

- reason: The checkpoint is that of another log with the same key. The library does not compare its origin, and cosign does.
  ours: rejected
  library:
    - "sigstore/private-rekor: an entry of a private Rekor v2 at another host is refused, with both names"
    - "sigstore/verify/rejected: a bundle is rejected > with a checkpoint of another log"

- reason: The trusted root says that the log's key was not yet valid. The others check that only for an entry with a time of its own.
  ours: rejected
  both:
    - "sigstore/verify/rejected: a bundle is rejected > with a log of Rekor v2 from after the signature"

- reason: The certificate's two issuer extensions contradict each other. Each of the others reads only one.
  ours: rejected
  both:
    - "sigstore/verify/rejected: a bundle is rejected > with two issuers that differ"

- reason: The timestamp or its authority's certificate breaks a rule of RFC 3161 or of key usage that the other verifier does not check.
  ours: rejected
  both:
    - "sigstore/tsa: a timestamp does not count > by an authority that is one for certificates"
    - "sigstore/tsa: a timestamp does not count > by an authority that may not sign"
    - "sigstore/tsa: a timestamp does not count > that names another certificate than the pinned one"
  cosign:
    - "sigstore/tsa: a timestamp does not count > without saying which certificate signed, where tokens bring it"
  library:
    - "sigstore/tsa: a timestamp does not count > that was not granted"

- reason: The policy names another hash than the one that was used. The library has no such setting.
  ours: rejected
  library:
    - "field: keys that hash by their curve > P-256 verifies with sha256 only"
    - "verify: an image is rejected > when the policy names another hash than the one it was signed with"

- reason: The statement is about another artifact. The library leaves that check to its caller.
  ours: rejected
  library:
    - "sigstore/verify/rejected: a bundle is rejected > with a subject with one right and one wrong digest"
    - "sigstore/verify/rejected: a bundle is rejected > with another artifact in a statement"

- reason: The evidence is malformed in a way that no signer writes. The other verifier skips or repairs that part.
  ours: rejected
  both:
    - "sigstore/layer: a layer is rejected > with a log id in upper case"
  cosign:
    - "sigstore/verify/rejected: a bundle is rejected > with one timestamp twice"
  library:
    - "sigstore/layer: a layer is rejected > with a public key in place of the chain"
    - "sigstore/layer: a layer is rejected > with an entry body that is not strict base64"
    - "sigstore/verify/rejected: a bundle is rejected > with both kinds of content"
